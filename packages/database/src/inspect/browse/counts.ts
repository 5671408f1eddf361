/** Counts rows and messages up to a limit. The store keeps no counts, so counting requires a scan. */
import type { KvError } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import { packKey } from "../../format/key.ts"
import { join, type Range, rowsOf, tuplesWith } from "../../format/layout.ts"
import type { MessageState } from "../../format/messages.ts"
import type { Reads } from "./ranges.ts"
import { storedMessage } from "./storedMessage.ts"

/** The limit up to which rows are counted. */
export const countMax = 10_000
/**
 * The maximum bytes of values that one count reads. Values must be read because only a message's value shows whether it
 * is running or delayed.
 */
export const countedBytesMax = 8 * 2 ** 20

export interface Count {
  readonly count: number
  /** True if there are certainly more than `count`. */
  readonly hasMore: boolean
  /** True if not all messages were read, so that there may be more than `count`. */
  readonly isPartial: boolean
}

export type QueueCounts = Readonly<Record<MessageState, Count>>

export const countKeys = (reads: Reads, range: Range, limit = countMax): Effect.Effect<number, KvError> =>
  Stream.runCount(reads.scan({ ...range, limit, keysOnly: true }))

/**
 * Returns the key range of the messages in a state. Running and delayed messages share one range, because both have a
 * future time in their key: the end of the lease, or the due time.
 */
export const rangeOfState = (queue: string, state: MessageState, nowMs: number): Range => {
  const keyOf = (...parts: ReadonlyArray<string | number>) => join(rowsOf(queue), packKey(parts))
  if (state === "dead") return tuplesWith(keyOf("dead"))
  const { end, start } = tuplesWith(keyOf("waiting"))
  const now = tuplesWith(keyOf("waiting", nowMs)).end
  return state === "waiting" ? { start, end: now } : { start: now, end }
}

const countOf = (found: number, isComplete: boolean): Count => ({
  count: Math.min(found, countMax),
  hasMore: found > countMax,
  isPartial: found > countMax || !isComplete
})

export const countMessages = Effect.fnUntraced(function* (
  reads: Reads,
  queue: string,
  nowMs: number
): Effect.fn.Return<QueueCounts, KvError> {
  const byKeys = (state: MessageState) =>
    Effect.map(countKeys(reads, rangeOfState(queue, state, nowMs), countMax + 1), (found) => countOf(found, true))
  let [running, delayed, bytesRead] = [0, 0, 0]
  const isWithinBounds = () => running + delayed <= countMax && bytesRead <= countedBytesMax
  yield* Stream.runForEachWhile(reads.scan(rangeOfState(queue, "delayed", nowMs)), ([key, bytes]) =>
    Effect.sync(() => {
      if (storedMessage(queue, key, bytes, nowMs).state === "running") running++
      else delayed++
      bytesRead += bytes.length
      return isWithinBounds()
    })
  )
  return {
    waiting: yield* byKeys("waiting"),
    delayed: countOf(delayed, isWithinBounds()),
    running: countOf(running, isWithinBounds()),
    dead: yield* byKeys("dead")
  }
})
