/**
 * Allocates ids that are unique in the cluster; stores, regions and peers share one sequence. A window of ids is
 * reserved on disk before its first id is used. After a restart the sequence continues after that window, whose
 * remaining ids are never used.
 */
import type { metapb, pdpb } from "@reefkv/wire"
import { Effect, Semaphore } from "effect"
import { type SchedulerError, schedulerError } from "../common/SchedulerError.ts"
import type { CommandLog } from "./persist.ts"

/** The maximum number of ids per request. */
const idBatchMax = 100_000
/** The highest id that `skipPast` accepts. Ids must stay below 2^53, so this leaves enough for later allocations. */
const skippedIdMax = 2 ** 52

export interface IdAllocator {
  /** Allocates `count` consecutive ids and returns the largest. */
  alloc(count: number): Effect.Effect<number, SchedulerError>
  /** The next id, or undefined if the reserved window is used up. */
  takeUnsafe(): number | undefined
  /** Reserves ids, so that `takeUnsafe` can return `count` of them. */
  ensure(count: number): Effect.Effect<void, SchedulerError>
  /** True if the id was allocated or skipped. */
  isPast(id: number): boolean
  /**
   * Skips all ids up to `id`. Used when a store knows an id that was not allocated here. Refuses an id above
   * `skippedIdMax`.
   */
  skipPast(id: number): Effect.Effect<void, SchedulerError>
}

/**
 * Makes the allocator. `windowEnd` is the end of the last window on disk, or 0 if no window was reserved yet. Ids start
 * at 1.
 */
export const makeIdAllocator = (log: CommandLog, windowEnd: number, step: () => number): IdAllocator => {
  let next = Math.max(1, windowEnd)
  let end = next
  const saving = Semaphore.makeUnsafe(1)

  const reserve = Effect.fnUntraced(function* (count: number) {
    // Another caller may have reserved enough ids while this caller waited for the semaphore.
    if (end - next >= count) return
    const newEnd = end + Math.max(step(), count)
    yield* log.write([{ type: "idWindow", end: newEnd }], { sync: true })
    end = newEnd
  })
  const ensure = (count: number): Effect.Effect<void, SchedulerError> =>
    end - next >= count ? Effect.void : saving.withPermit(reserve(count))

  return {
    ensure: (count) => Effect.suspend(() => ensure(count)),
    skipPast: Effect.fnUntraced(function* (id: number) {
      if (id >= next && id > skippedIdMax) {
        return yield* schedulerError("refused", `id ${id} is too high: ask the scheduler for an id`)
      }
      while (next <= id) {
        if (id >= end) yield* ensure(id + 1 - next)
        else next = id + 1
      }
    }),
    isPast: (id) => id < next,
    takeUnsafe: () => (next < end ? next++ : undefined),
    alloc: Effect.fnUntraced(function* (count: number) {
      if (!Number.isSafeInteger(count) || count < 1 || count > idBatchMax) {
        return yield* schedulerError("refused", `the number of ids must be between 1 and ${idBatchMax}, got ${count}`)
      }
      // Another caller may have taken ids between the reservation and this check.
      while (end - next < count) yield* ensure(count)
      next += count
      return next - 1
    })
  }
}

/** Allocates the ids for `count` new regions of a split: for each a region id, and one peer id per peer of `region`. */
export const allocSplitIds = (ids: IdAllocator, { peers }: metapb.Region, count: number) => {
  const each = 1 + peers.length
  return Effect.map(ids.alloc(count * each), (last) =>
    Array.from({ length: count }, (_, at): pdpb.SplitID => {
      const newRegionId = last + 1 - (count - at) * each
      return { newRegionId, newPeerIds: peers.map((_, index) => newRegionId + 1 + index) }
    })
  )
}
