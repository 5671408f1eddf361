/**
 * The metrics of queues. The queues are read only when the metrics are scraped, and nothing is written, so these
 * metrics cause no background work.
 */
import type { Effect } from "effect"
import type { QueueRow } from "../../contract/collections.ts"
import { byLabel, type Family, gauge } from "../../monitoring/prometheus.ts"
import { metricsOnScrape } from "./metricsOnScrape.ts"

/**
 * The most queues that get their own series. The remaining queues are reported together under the empty name, so that
 * alerts cover them too.
 */
const namedQueuesMax = 100
/** How long the result of a read is reused by later scrapes. */
const keptMs = 10_000

const hungIn = ({ holders = [] }: QueueRow): number => holders.filter(({ isHung }) => isHung).length

const failingIn = ({ isFailing }: QueueRow): number => Number(isFailing === true)
const heldIn = ({ heldGroupCount }: QueueRow): number => heldGroupCount?.count ?? 0

/**
 * The age of the oldest waiting message, for ranking the queues. It is rounded to whole minutes, so that ordinary waits
 * do not change which queues have a series.
 */
const minutesOf = ({ oldestWaitingMs }: QueueRow): number => Math.floor(oldestWaitingMs / 60_000)

const familiesOf = (queues: ReadonlyArray<QueueRow>, isRead: boolean): ReadonlyArray<Family> => {
  const ranked = queues.toSorted(
    (a, b) =>
      hungIn(b) - hungIn(a) ||
      failingIn(b) - failingIn(a) ||
      minutesOf(b) - minutesOf(a) ||
      b.dead.count - a.dead.count ||
      heldIn(b) - heldIn(a)
  )
  const values = (of: (queue: QueueRow) => number): ReadonlyArray<readonly [string, number]> => [
    ...ranked.slice(0, namedQueuesMax).map((queue) => [queue.name, of(queue)] as const),
    ["", Math.max(0, ...ranked.slice(namedQueuesMax).map(of))]
  ]
  return [
    gauge(
      "reefkv_queue_oldest_waiting_seconds",
      "How long the oldest waiting message has been due. The 100 most urgent queues are named, and the empty name has the highest value of the others.",
      byLabel(
        "queue",
        values(({ oldestWaitingMs }) => oldestWaitingMs / 1_000)
      )
    ),
    gauge(
      "reefkv_queue_dead_letters",
      "Dead letters. The count ends at 10,000 divided by the number of queues, but not below 100.",
      byLabel(
        "queue",
        values(({ dead }) => dead.count)
      )
    ),
    gauge(
      "reefkv_queue_hung_handlers",
      "Handlers that hold a slot of their group after a timeout or a stop, counted up to 10.",
      byLabel("queue", values(hungIn))
    ),
    gauge(
      "reefkv_queue_retrying_messages",
      "Delayed messages that wait for a retry. It counts among the next 10,000 delayed messages divided by the number of queues, but at least 128.",
      byLabel(
        "queue",
        values(({ retrying }) => retrying?.count ?? 0)
      )
    ),
    gauge(
      "reefkv_queue_due_retries",
      "Waiting messages whose retry is due. It counts among up to 1,000 messages at both ends of the backlog, and is 0 during a pause.",
      byLabel(
        "queue",
        values(({ retriesDue }) => retriesDue?.count ?? 0)
      )
    ),
    gauge(
      "reefkv_queue_failing",
      "1 if a tenth of the failed messages have failed three times, or if a tenth of the backlog, and at least ten messages, are due retries.",
      byLabel("queue", values(failingIn))
    ),
    gauge(
      "reefkv_queue_held_groups",
      "Groups that keepOrder holds back behind a failed or postponed message. The count ends between 128 and 1,000, depending on the number of queues.",
      byLabel("queue", values(heldIn))
    ),
    gauge(
      "reefkv_queue_paused",
      "1 while the queue is paused.",
      byLabel(
        "queue",
        values(({ paused }) => Number(paused))
      )
    ),
    gauge(
      "reefkv_queues_readable",
      "1 if the last read of the queues has succeeded. Otherwise their metrics keep the values of an earlier read.",
      Number(isRead)
    )
  ]
}

export const makeQueueMetrics = (read: Effect.Effect<ReadonlyArray<QueueRow>, unknown>) =>
  metricsOnScrape(read, keptMs, (queues, isRead) => familiesOf(queues ?? [], isRead))
