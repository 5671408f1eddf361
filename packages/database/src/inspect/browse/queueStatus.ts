/**
 * Summarizes the status of queues for an operator. Each read has a limit, so the cost does not depend on a queue's
 * length.
 */
import type { Snapshot } from "@reefkv/client"
import type { KvError } from "@reefkv/wire"
import { Effect } from "effect"
import { queueMsOf } from "../../format/lanes.ts"
import { queueKeys } from "../../format/messages.ts"
import { findShapes, isStoredQueue, readsAtOnce } from "./collections.ts"
import { type Count, countByKeys, countMax } from "./counts.ts"
import { makeKeyBudget, type OldestWaiting, oldestWaiting } from "./oldestWaiting.ts"
import type { QueueReader } from "./QueueReader.ts"
import { findFailures, type QueueFailures } from "./queueFailures.ts"
import type { Reads } from "./ranges.ts"
import { readQueue } from "./readQueue.ts"
import { type SlotHolder, slowHolders } from "./slotHolders.ts"

/**
 * In an overview, all queues share the limit `countMax` for counting dead letters, but each queue is counted at least
 * up to this number.
 */
const deadCountedMin = 100
const holdersMax = 10

export interface QueueProgress extends OldestWaiting {
  readonly paused: boolean
  /**
   * The handlers that occupy a slot of their group: first the hung ones, and then those that have run longest. Absent if
   * there are none.
   */
  readonly holders?: ReadonlyArray<SlotHolder>
}

export interface QueueOverview extends QueueProgress, QueueFailures {
  readonly name: string
  readonly dead: Count
}

export const progressOf = async (queue: QueueReader, budget = makeKeyBudget()): Promise<QueueProgress> => {
  const pause = await queue.get(queue.keyOf(queueKeys.paused()))
  const holders = (await slowHolders(queue, countMax))
    .filter(({ process }) => process !== "")
    .sort((a, b) => Number(b.isHung) - Number(a.isHung) || b.runningMs - a.runningMs)
    .slice(0, holdersMax)
  return {
    paused: pause !== undefined,
    ...(await oldestWaiting(queue, budget)),
    ...(holders.length > 0 && { holders })
  }
}

/** Returns the names of all queues in ascending order. */
export const queueNames = Effect.fnUntraced(function* (reads: Reads): Effect.fn.Return<ReadonlyArray<string>, KvError> {
  const queues = yield* Effect.filter(yield* findShapes(reads), ([name, shape]) => isStoredQueue(reads, name, shape), {
    concurrency: readsAtOnce
  })
  return queues.map(([name]) => name)
})

export const overviewOfQueues = Effect.fnUntraced(function* (
  reads: Snapshot
): Effect.fn.Return<ReadonlyArray<QueueOverview>, KvError> {
  const names = yield* queueNames(reads)
  const nowMs = queueMsOf(yield* reads.timestamp)
  const limit = Math.max(deadCountedMin, Math.floor(countMax / names.length))
  const budget = makeKeyBudget()
  const overviewOf = async (queue: QueueReader): Promise<QueueOverview> => {
    const dead = await countByKeys(queue, "dead", limit)
    const progress = await progressOf(queue, budget)
    // A paused queue runs no jobs, so its backlog does not show whether they fail.
    const search = { readsWaiting: progress.oldestWaitingMs > 0 && !progress.paused, queues: names.length }
    return { name: queue.name, dead, ...progress, ...(await findFailures(queue, search)) }
  }
  return yield* Effect.forEach(names, (name) => readQueue(reads, name, nowMs, overviewOf), { concurrency: readsAtOnce })
})
