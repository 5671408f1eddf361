/** For the first page: the queues with their dead letters and oldest messages, the most urgent first. Without queues it is empty. */
import type { QueueFailures, QueueRow } from "@reefkv/server"
import { counted } from "../parts/format.ts"
import { api } from "../state/api.ts"
import { useAnswer } from "../state/useAnswer.ts"
import { type Loaded, usePolled } from "../state/useLive.ts"
import { countText, waitText } from "./parts.tsx"
import { hasFailures, retriesText } from "./QueueFailures.tsx"
import { listLink } from "./route.ts"

/** A failed read is repeated sooner, so that its error ends with its cause. */
const intervalMs = (queues: unknown): number => (queues === undefined ? 2_000 : 10_000)
/** More would push the map off the screen. */
const queuesFirst = 3
/** A shorter wait is ordinary, and counts for less than dead letters. */
const longWaitMs = 60_000

const longWaitOf = ({ oldestWaitingMs }: QueueRow): number => (oldestWaitingMs < longWaitMs ? 0 : oldestWaitingMs)
const hasHung = ({ holders = [] }: Pick<QueueRow, "holders">): boolean => holders.some(({ isHung }) => isHung)
const signsOf = (queue: QueueRow): number =>
  [queue.dead.count, longWaitOf(queue), queue.paused, hasHung(queue), hasFailures(queue)].filter(Boolean).length

export const needsLook = (queue: QueueRow): boolean => signsOf(queue) > 0

const byUrgency = (a: QueueRow, b: QueueRow): number =>
  Number(hasFailures(b)) - Number(hasFailures(a)) ||
  signsOf(b) - signsOf(a) ||
  longWaitOf(b) - longWaitOf(a) ||
  b.dead.count - a.dead.count ||
  b.oldestWaitingMs - a.oldestWaitingMs

const Held = ({ heldGroupCount: all, heldGroups: [first] = [] }: QueueFailures) =>
  all !== undefined &&
  first !== undefined && (
    <b className="bad">
      the group <bdi>{first.group}</bdi> is held by the message <bdi>{first.id}</bdi>
      {all.count > 1 && ` (${countText(all)} groups are held)`},{" "}
    </b>
  )

const Lines = ({ queues }: { readonly queues: ReadonlyArray<QueueRow> }) => (
  <ul>
    {queues.map(({ dead, holders = [], isOldestPartial, name, oldestWaitingMs, paused, ...failures }) => (
      <li key={name}>
        <a href={listLink(name)}>
          <bdi>{name}</bdi>
        </a>
        {dead.count === 0 ? (
          <span>no dead letters</span>
        ) : (
          <a className="bad" href={listLink(name, { state: "dead" })}>
            {dead.hasMore ? `${countText(dead)} dead letters` : counted(dead.count, "dead letter")}
          </a>
        )}
        <span>
          {hasHung({ holders }) && <b className="bad">a handler hangs, </b>}
          {paused && <b className="late">paused, </b>}
          <Held {...failures} />
          {failures.retryError !== undefined && (
            <span className={failures.isFailing ? "bad" : "late"} title={failures.retryError}>
              {retriesText(failures)},{" "}
            </span>
          )}
          <span className={oldestWaitingMs < longWaitMs ? undefined : "late"}>
            {oldestWaitingMs === 0 ? "no message waits" : waitText({ isOldestPartial, oldestWaitingMs })}
          </span>
        </span>
      </li>
    ))}
  </ul>
)

export const Summary = ({
  error = "",
  value
}: {
  readonly value?: ReadonlyArray<QueueRow> | undefined
  readonly error?: string
}) => {
  const queues = value?.toSorted(byUrgency) ?? []
  const rest = queues.slice(queuesFirst)
  if (queues.length === 0 && error === "") return null
  const withLetters = rest.filter(({ dead }) => dead.count > 0).length
  return (
    <section className="queue-summary" aria-label="State of the queues">
      {error !== "" && <p>The queues cannot be read now: {error}</p>}
      <Lines queues={queues.slice(0, queuesFirst)} />
      {rest.length > 0 && (
        <details>
          <summary>
            {counted(rest.length, "more queue")}
            {withLetters > 0 && <span className="bad">, {withLetters} with dead letters</span>}
          </summary>
          <Lines queues={rest} />
        </details>
      )}
    </section>
  )
}

export const useQueues = (): Loaded<ReadonlyArray<QueueRow>> => usePolled("queues", api.queues, intervalMs)

/** It reads again only after a refresh. Each request opens the directory, which a forgotten page must not do again and again. */
export const QueueSummary = () => <Summary {...useAnswer(api.queues)} />
