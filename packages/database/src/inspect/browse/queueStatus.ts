/**
 * Summarizes the status of queues for an operator. Each read has a limit, so the cost does not depend on a queue's
 * length.
 */
import type { KvError } from "@reefkv/wire"
import { Effect } from "effect"
import { packKey } from "../../format/key.ts"
import { queueMsOf } from "../../format/lanes.ts"
import { join, rowsOf } from "../../format/layout.ts"
import { queueKeys } from "../../format/messages.ts"
import { findShapes, isStoredQueue, readsAtOnce } from "./collections.ts"
import { type Count, countKeys, countMax, rangeOfState } from "./counts.ts"
import { makeKeyBudget, type OldestWaiting, oldestWaiting } from "./oldestWaiting.ts"
import { findFailures, type QueueFailures } from "./queueFailures.ts"
import { runPlan } from "./ReadPlan.ts"
import { type Reads, valueAt } from "./ranges.ts"
import { type SlotHolder, slowHolders } from "./slotHolders.ts"

/**
 * In an overview, all queues share the limit `countMax` for counting dead letters, but each queue is counted at least
 * up to this number.
 */
const deadCountedMin = 100

export interface QueueProgress extends OldestWaiting {
  readonly paused: boolean
  /** The hung or long-running handlers that occupy a slot of their group. Absent if there are none. */
  readonly holders?: ReadonlyArray<SlotHolder>
}

export interface QueueOverview extends QueueProgress, QueueFailures {
  readonly name: string
  readonly dead: Count
}

export const progressOf = Effect.fnUntraced(function* (
  reads: Reads,
  queue: string,
  nowMs: number,
  budget = makeKeyBudget()
): Effect.fn.Return<QueueProgress, KvError> {
  const pause = yield* valueAt(reads, join(rowsOf(queue), packKey(queueKeys.paused())))
  const holders = yield* slowHolders(reads, queue, nowMs)
  return {
    paused: pause !== undefined,
    ...(yield* oldestWaiting(reads, queue, nowMs, budget)),
    ...(holders.length > 0 && { holders })
  }
})

/** Returns the names of all queues in ascending order. */
export const queueNames = Effect.fnUntraced(function* (reads: Reads): Effect.fn.Return<ReadonlyArray<string>, KvError> {
  const queues = yield* Effect.filter(yield* findShapes(reads), ([name, shape]) => isStoredQueue(reads, name, shape), {
    concurrency: readsAtOnce
  })
  return queues.map(([name]) => name)
})

export const overviewOfQueues = Effect.fnUntraced(function* (
  reads: Reads
): Effect.fn.Return<ReadonlyArray<QueueOverview>, KvError> {
  const names = yield* queueNames(reads)
  const nowMs = queueMsOf(yield* reads.timestamp)
  const limit = Math.max(deadCountedMin, Math.floor(countMax / names.length))
  const budget = makeKeyBudget()
  const overviewOf = Effect.fnUntraced(function* (name: string) {
    const found = yield* countKeys(reads, rangeOfState(name, "dead", nowMs), limit + 1)
    const dead = { count: Math.min(found, limit), hasMore: found > limit, isPartial: found > limit }
    const progress = yield* progressOf(reads, name, nowMs, budget)
    // A paused queue runs no jobs, so its backlog does not show whether they fail.
    const search = { readsWaiting: progress.oldestWaitingMs > 0 && !progress.paused, queues: names.length }
    return { name, dead, ...progress, ...(yield* runPlan(reads, findFailures(name, nowMs, search))) }
  })
  return yield* Effect.forEach(names, overviewOf, { concurrency: readsAtOnce })
})
