/**
 * Counts the messages of a queue, mostly by their keys. Only its value distinguishes a running message from a delayed
 * one, so those messages are read. No count is stored, because all senders would conflict on its key.
 */
import { nextKey } from "@reefkv/wire"
import type { MessageState } from "../../format/messages.ts"
import type { QueueReader } from "./QueueReader.ts"

/** The limit up to which the tools count rows. */
export const countMax = 10_000
/** The maximum bytes of values that one count of the tools reads. */
export const countedBytesMax = 8 * 2 ** 20
/**
 * At least this many delayed messages are read, whatever the longest lease is. Older releases do not store their
 * longest lease, and this finds their running jobs in most queues.
 */
const firstRows = 256

export interface Count {
  readonly count: number
  /** True if there are certainly more than `count`. */
  readonly hasMore: boolean
  /** True if not all messages were read, so that there may be more than `count`. */
  readonly isPartial: boolean
}

export type QueueCounts = Readonly<Record<MessageState, Count>>

/** Without `rows` and `bytes`, the counts are exact. */
interface CountBounds {
  /** The limit for the waiting messages, for the dead letters, and for the running and delayed messages together. */
  readonly rows?: number
  readonly bytes?: number
  /** The messages that are due later than this from now cannot be running, and are counted by their keys. */
  readonly longestLeaseMs?: number
}

export const boundsOfTools: CountBounds = { rows: countMax, bytes: countedBytesMax }

const countOf = (found: number, limit: number, isComplete = true): Count => ({
  count: Math.min(found, limit),
  hasMore: found > limit,
  isPartial: found > limit || !isComplete
})

export const countByKeys = async (queue: QueueReader, state: "waiting" | "dead", limit: number): Promise<Count> =>
  countOf(await queue.count(queue.rangeOf(state), limit + 1), limit)

export const countMessages = async (queue: QueueReader, given: CountBounds): Promise<QueueCounts> => {
  const none = Number.POSITIVE_INFINITY
  const bounds = { rows: none, bytes: none, longestLeaseMs: none, ...given }
  const [waiting, notDue, dead] = await Promise.all([
    countByKeys(queue, "waiting", bounds.rows),
    countNotDue(queue, bounds),
    countByKeys(queue, "dead", bounds.rows)
  ])
  return { waiting, ...notDue, dead }
}

const countNotDue = async (queue: QueueReader, { bytes, longestLeaseMs, rows }: Required<CountBounds>) => {
  const range = queue.rangeOf("delayed")
  let [running, delayed, bytesRead] = [0, 0, 0]
  let unread: Uint8Array | undefined
  const isWithinBounds = () => running + delayed <= rows && bytesRead <= bytes
  await queue.scan({ ...range, limit: rows + 1 }, (key, value) => {
    const { dueMs, state } = queue.messageOf(key, value)
    if (state === "running") running++
    else delayed++
    bytesRead += value.length
    if (dueMs > queue.nowMs + longestLeaseMs && delayed >= firstRows) unread = nextKey(key)
    return unread === undefined && isWithinBounds()
  })
  if (unread !== undefined) delayed += await queue.count({ ...range, start: unread }, rows + 1 - running - delayed)
  return { delayed: countOf(delayed, rows, isWithinBounds()), running: countOf(running, rows, isWithinBounds()) }
}
