/**
 * Finds the oldest waiting message of a queue, by looking at the first messages of each lane. It scans only keys,
 * because the dashboard repeats this search often. A message's key says when it was sent, and the message cannot have
 * been due earlier, so most searches need to read at most one value.
 */
import type { KvError } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import { packKey } from "../../format/key.ts"
import { isInLane, laneStep, lanesEnd, queueMsOf } from "../../format/lanes.ts"
import { join, rowsOf } from "../../format/layout.ts"
import { rangeOfState } from "./counts.ts"
import { firstKeyIn, type Reads, valueAt } from "./ranges.ts"
import { queueKeyIn, storedMessage } from "./storedMessage.ts"

const pageKeysMin = 32
const pageKeysMax = 1_024
const keysMax = 16_384
/** The number of keys that the search of one queue may always read, even if other queues have used up the budget. */
const keysMin = 128
const valuesMax = 64
const valueBytesMax = 8 * 2 ** 20

/** The keys that the searches of several queues may read together. */
export interface KeyBudget {
  keys: number
}
export const makeKeyBudget = (): KeyBudget => ({ keys: 2 * keysMax })

export interface OldestWaiting {
  /** How long the oldest waiting message has been due, or 0 if no message is waiting. */
  readonly oldestWaitingMs: number
  /** True if the search has reached one of its limits, so that an older message may exist. */
  readonly isOldestPartial: boolean
}

const keyAt = (queue: string, timeMs: number): Uint8Array => join(rowsOf(queue), packKey(["waiting", timeMs]))

/** The first messages of the lanes from `start` on, in the order in which they were sent. */
const firstsOfLanes = Effect.fnUntraced(function* (reads: Reads, queue: string, start: Uint8Array, budget: KeyBudget) {
  const end = keyAt(queue, lanesEnd)
  const found: Array<{ readonly position: Uint8Array; readonly sentMs: number }> = []
  let from: Uint8Array | undefined = start
  for (let limit = pageKeysMin, read = 0; from && read < keysMax && (read < keysMin || budget.keys > 0);) {
    const page: ReadonlyArray<readonly [Uint8Array, Uint8Array]> = yield* Stream.runCollect(
      reads.scan({ start: from, end, limit, keysOnly: true })
    )
    read += page.length
    budget.keys -= page.length
    const lanes: Array<number> = []
    for (const [position] of page) {
      const key = queueKeyIn(queue, position)
      if (key === undefined) continue
      found.push({ position, sentMs: queueMsOf(key[2]) })
      if (lanes.at(-1) !== key[1]) lanes.push(key[1])
    }
    const next = (lanes.at(-1) ?? lanesEnd) + laneStep
    from = page.length < limit || next >= lanesEnd ? undefined : keyAt(queue, next)
    // Adapt the page size to the number of lanes per page. A long lane is skipped by the next seek, but many short
    // lanes are cheaper to read in a larger page.
    limit = Math.min(pageKeysMax, Math.max(pageKeysMin, lanes.length * 4))
  }
  return { firsts: found.sort((a, b) => a.sentMs - b.sentMs), isWhole: from === undefined }
})

export const oldestWaiting = Effect.fnUntraced(function* (
  reads: Reads,
  queue: string,
  nowMs: number,
  budget: KeyBudget
): Effect.fn.Return<OldestWaiting, KvError> {
  const waiting = rangeOfState(queue, "waiting", nowMs)
  const first = yield* firstKeyIn(reads, waiting)
  const firstKey = first && queueKeyIn(queue, first)
  if (first === undefined || firstKey === undefined || !isInLane(firstKey)) {
    return { oldestWaitingMs: nowMs - (firstKey?.[1] ?? nowMs), isOldestPartial: false }
  }
  const plain = yield* firstKeyIn(reads, { ...waiting, start: keyAt(queue, lanesEnd) })
  let oldestMs = (plain && queueKeyIn(queue, plain))?.[1] ?? nowMs
  const { firsts, isWhole } = yield* firstsOfLanes(reads, queue, first, budget)
  let bytesRead = 0
  for (const [at, { position, sentMs }] of firsts.entries()) {
    if (sentMs >= oldestMs) break
    if (at === valuesMax || bytesRead > valueBytesMax)
      return { oldestWaitingMs: nowMs - oldestMs, isOldestPartial: true }
    const bytes = (yield* valueAt(reads, position)) ?? new Uint8Array()
    bytesRead += bytes.length
    oldestMs = Math.min(oldestMs, storedMessage(queue, position, bytes, nowMs).dueMs)
  }
  return { oldestWaitingMs: nowMs - oldestMs, isOldestPartial: !isWhole }
})
