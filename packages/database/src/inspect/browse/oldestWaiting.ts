/**
 * Finds the oldest waiting message of a queue, by looking at the first messages of each lane. It scans only keys,
 * because the dashboard repeats this search often. A message's key says when it was sent, and the message cannot have
 * been due earlier, so most searches need to read at most one value.
 */
import { isInLane, laneStep, lanesEnd, queueMsOf } from "../../format/lanes.ts"
import { PageSize } from "../../store/PageSize.ts"
import type { QueueReader } from "./QueueReader.ts"
import { queueKeyIn } from "./storedMessage.ts"

const pageKeysMin = 32
const pageKeysMax = 1_024
/** If the lanes need more keys than this, the search finds the oldest message of a sample. */
const keysMax = 16_384
/** The number of keys that the search of one queue may always read, even if other queues have used up the budget. */
const keysMin = 128
/** The values that a search with a budget may read. It reads them one by one. */
const valuesMax = 64
const valueBytesMax = 8 * 2 ** 20
/** The most values that a search without a budget reads at once. */
const pageValuesMax = 32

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

/** The first messages of the lanes from `start` on, in the order in which they were sent. */
const firstsOfLanes = async (queue: QueueReader, start: Uint8Array, budget: KeyBudget) => {
  const end = queue.keyOf(["waiting", lanesEnd])
  const found: Array<{ readonly position: Uint8Array; readonly sentMs: number }> = []
  let from: Uint8Array | undefined = start
  for (let limit = pageKeysMin, read = 0; from && read < keysMax && (read < keysMin || budget.keys > 0);) {
    const page = await queue.keys({ start: from, end }, limit)
    read += page.length
    budget.keys -= page.length
    const lanes: Array<number> = []
    for (const position of page) {
      const key = queueKeyIn(queue.name, position)
      if (key === undefined) continue
      found.push({ position, sentMs: queueMsOf(key[2]) })
      if (lanes.at(-1) !== key[1]) lanes.push(key[1])
    }
    const next = (lanes.at(-1) ?? lanesEnd) + laneStep
    from = page.length < limit || next >= lanesEnd ? undefined : queue.keyOf(["waiting", next])
    // Adapt the page size to the number of lanes per page. A long lane is skipped by the next seek, but many short
    // lanes are cheaper to read in a larger page.
    limit = Math.min(pageKeysMax, Math.max(pageKeysMin, lanes.length * 4))
  }
  return { firsts: found.sort((a, b) => a.sentMs - b.sentMs), isWhole: from === undefined }
}

export const oldestWaiting = async (queue: QueueReader, budget?: KeyBudget): Promise<OldestWaiting> => {
  const { name, nowMs } = queue
  const waiting = queue.rangeOf("waiting")
  const [first] = await queue.keys(waiting, 1)
  const firstKey = first && queueKeyIn(name, first)
  if (first === undefined || firstKey === undefined || !isInLane(firstKey)) {
    return { oldestWaitingMs: nowMs - (firstKey?.[1] ?? nowMs), isOldestPartial: false }
  }
  const [plain] = await queue.keys({ ...waiting, start: queue.keyOf(["waiting", lanesEnd]) }, 1)
  let oldestMs = (plain && queueKeyIn(name, plain))?.[1] ?? nowMs
  const { firsts, isWhole } = await firstsOfLanes(queue, first, budget ?? makeKeyBudget())
  const mayBeOlder = (one?: { readonly sentMs: number }): boolean => one !== undefined && one.sentMs < oldestMs
  const size = new PageSize(budget === undefined ? pageValuesMax : 1)
  for (let read = 0, bytesRead = 0; mayBeOlder(firsts[read]);) {
    if (budget !== undefined && (read === valuesMax || bytesRead > valueBytesMax))
      return { oldestWaitingMs: nowMs - oldestMs, isOldestPartial: true }
    const positions = firsts.slice(read, read + (read === 0 ? 1 : size.rows)).map(({ position }) => position)
    const values = await queue.getMany(positions)
    size.cut(values, (bytes) => bytes?.length ?? 0)
    read += positions.length
    for (const [at, position] of positions.entries()) {
      const bytes = values[at] ?? new Uint8Array()
      bytesRead += bytes.length
      oldestMs = Math.min(oldestMs, queue.messageOf(position, bytes).dueMs)
    }
  }
  return { oldestWaitingMs: nowMs - oldestMs, isOldestPartial: !isWhole }
}
