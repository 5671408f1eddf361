/**
 * Deletes old versions that no read can see any more, in the regions that this store leads. The deletes go through the log, so
 * all replicas stay equal.
 *
 *   ask the scheduler for the safe point ─▶ refuse reads below it ─▶ wait until the other stores know it too
 *     ─▶ search each led region, delete what is found ─▶ ask again
 *
 * A client moves the safe point: it resolves the locks of older transactions first (client-go and client-rust `GC`, TiDB, and the
 * TypeScript client's `collectGarbage`).
 */
import type { RegionStatus, RouterService } from "@reefkv/core"
import { compareBytes, EMPTY, epochOf, type metapb, type RegionId } from "@reefkv/wire"
import { Effect } from "effect"
import type { SweepPlan } from "../command/Command.ts"
import type { Runner } from "../command/Runner.ts"
import { deleteGarbage, findGarbage, keyOfStored } from "../mvcc/garbage.ts"
import { sweepBytesMax } from "../region/sizeLimits.ts"

/** After so many intervals every store that reaches the scheduler refuses reads below a new safe point. */
const graceIntervals = 2
/** Records that are searched at once, and the pause after them, which leaves most of the time to requests. */
const entriesAtOnce = 2_048
const pauseMs = 5
/** Versions of one key that are deleted in one proposal. */
const versionsAtOnce = 1_024

export class GarbageCollector {
  private readonly router: RouterService
  private readonly runner: Runner
  /** The safe point up to which a region was searched while this store led it. */
  private readonly searched = new Map<RegionId, bigint>()

  constructor(router: RouterService, runner: Runner) {
    this.router = router
    this.runner = runner
  }

  run(ask: Effect.Effect<bigint, unknown>): Effect.Effect<never> {
    const self = this
    const memory = this.runner.txnMemory
    const askMs = this.runner.config.gcAskMs
    return Effect.gen(function* () {
      for (;;) {
        // Without an answer the last safe point stays.
        const safePoint = yield* Effect.orElseSucceed(ask, () => memory.gcSafePoint)
        if (safePoint > memory.gcSafePoint) {
          memory.gcSafePoint = safePoint
          yield* Effect.sleep(graceIntervals * askMs)
        }
        if (memory.gcSafePoint > 0n) yield* self.collect(memory.gcSafePoint)
        yield* Effect.sleep(askMs)
      }
    })
  }

  /** Regions can split meanwhile: the next one begins where the last one ended. */
  private readonly collect = Effect.fnUntraced({ self: this }, function* (safePoint: bigint): Effect.fn.Return<void> {
    const led = new Set<RegionId>()
    for (let at: Uint8Array | undefined = EMPTY; at !== undefined; ) {
      const status: RegionStatus | undefined = this.router.regionByKey(at) ?? this.nextRegion(at)
      if (status === undefined) break
      const region: metapb.Region = status.region
      if (status.role === "leader") {
        led.add(region.id)
        if (this.searched.get(region.id) !== safePoint) {
          const header = { regionId: region.id, epoch: epochOf(region), peer: undefined, term: 0, deadlineMs: 0 }
          const isDone = yield* this.runner.sweepRegion(header, planFor(safePoint, sweepBytesMax(this.runner.config)))
          if (isDone) this.searched.set(region.id, safePoint)
        }
      }
      at = region.endKey.length === 0 ? undefined : region.endKey
    }
    for (const regionId of this.searched.keys()) if (!led.has(regionId)) this.searched.delete(regionId)
  })

  /** This store may have no region with `key`. */
  private nextRegion(key: Uint8Array): RegionStatus | undefined {
    return this.router
      .regions()
      .filter(({ region }) => compareBytes(region.startKey, key) > 0)
      .sort((a, b) => compareBytes(a.region.startKey, b.region.startKey))[0]
  }
}

/** The reply is false if some garbage was left. */
const planFor = (safePoint: bigint, bytesMax: number): SweepPlan<boolean> => {
  let isAll = true
  return {
    type: "sweep",
    pauseMs,
    find: (view, range) => findGarbage(view, range, safePoint, entriesAtOnce, bytesMax),
    run: (view, keys) => ({
      reply: undefined,
      writes: keys.flatMap((stored) => {
        const versions = Math.min(versionsAtOnce, Math.ceil(bytesMax / (2 * stored.length)))
        const writes = deleteGarbage(view, keyOfStored(stored), safePoint, versions)
        if (writes.length >= versions) isAll = false
        return writes
      })
    }),
    reply: () => isAll
  }
}
