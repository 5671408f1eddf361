/**
 * Deletes old versions that no read can see any more, in the regions that this store leads. The deletes go through the
 * Raft log, so all replicas stay equal.
 *
 * A search reads this store's local data, so it wakes a hibernating region only if it finds garbage. It also notes the
 * safe point at which the next record will become garbage. The region is searched again when the safe point reaches
 * that value. If the region was written after the search, it is also searched again once the safe point passes the time
 * of the search.
 *
 * Two loops, called lanes, search concurrently. Each takes its regions one after another, and one such pass is called a
 * lap. The `busy` lane has the regions whose last search found enough garbage to be worth its cost, and must keep up
 * with clients that overwrite keys. The `quiet` lane has all other regions, and leaves most of the time to requests.
 */

import type { RegionStatus, RouterService } from "@reefkv/core"
import type { EngineError } from "@reefkv/engine"
import { compareBytes, EMPTY, epochOf, type RegionId } from "@reefkv/wire"
import { Effect, Latch } from "effect"
import type { Runner } from "../command/Runner.ts"
import { GarbageWalk } from "../mvcc/garbage.ts"
import type { SafePoints } from "../mvcc/SafePoints.ts"
import { sweepBytesMax } from "../region/sizeLimits.ts"
import type { Progress } from "./Progress.ts"

/** A search is worth its cost if more than one in this many records is garbage. */
const worthwhileShare = 8
/** After each step, a lane pauses for the duration of the step multiplied by this factor. */
const pauseFactors = { busy: 0.5, quiet: 4 } as const
/** The additional pause for each record that was read without finding enough garbage. */
const pauseMsPerWasted = 0.01
const pauseMsMax = 200
/** The delay before a lap is repeated because a search failed, for example after a region split. */
const retryMs = 1_000

type Lane = keyof typeof pauseFactors

/** The result of a complete search of a region. It is only valid for the same peer and epoch version. */
interface Searched {
  readonly peerId: number
  readonly version: number
  readonly points: SafePoints
  readonly due: ReadonlyMap<number, bigint>
  /** The region's applied index when the search began. `ts` is the newest timestamp at that time. */
  readonly appliedIndex: number
  readonly ts: bigint
  readonly lane: Lane
}

export class GarbageCollector {
  /** Counters since the store's start: the versions that were deleted, and the records that were read to find them. */
  deleted = 0
  searchedRecords = 0
  /** True if no lap of the quiet lane is due or under way. */
  isDone = false
  private readonly router: RouterService
  private readonly runner: Runner
  private readonly progress: Progress
  private readonly nowMs: () => number
  private readonly searched = new Map<RegionId, Searched>()
  private readonly searching = new Set<RegionId>()
  private readonly wanted = { busy: Latch.makeUnsafe(), quiet: Latch.makeUnsafe() }
  private points: SafePoints

  constructor(router: RouterService, runner: Runner, progress: Progress, nowMs: () => number) {
    this.router = router
    this.runner = runner
    this.progress = progress
    this.nowMs = nowMs
    this.points = runner.txnMemory.noSafePoints
    // Search again when this store gains a region or its leadership, because the previous leader may have left garbage.
    router.observe({
      onRole: (_, { isLeader }) => {
        this.hasNewRegions ||= isLeader
      },
      onRegion: (regionId, region) => {
        if (region === undefined) this.searched.delete(regionId)
        else this.hasNewRegions = true
      }
    })
  }
  private hasNewRegions = false

  /**
   * Allows the deletion of versions below these safe points. Call this periodically, even if the safe points have not
   * changed.
   */
  allow(points: SafePoints): void {
    if (points === this.points && !this.hasNewRegions) return
    this.points = points
    this.hasNewRegions = false
    this.isDone = false
    this.wanted.busy.openUnsafe()
    this.wanted.quiet.openUnsafe()
  }

  readonly run = Effect.fnUntraced({ self: this }, function* (lane: Lane): Effect.fn.Return<never> {
    if (lane === "quiet" && this.progress.restMs > 0) yield* Effect.sleep(this.progress.restMs)
    for (;;) {
      yield* this.wanted[lane].await
      this.wanted[lane].closeUnsafe()
      if (yield* this.lap(lane)) continue
      yield* Effect.sleep(retryMs)
      this.wanted[lane].openUnsafe()
    }
  })

  /** Continues the quiet lane without pauses until `endMs`. A closing store calls this after `run` has ended. */
  hurry(endMs: number): Effect.Effect<void> {
    return this.progress.restMs > 0 ? Effect.void : Effect.asVoid(this.lap("quiet", endMs))
  }

  /** Searches each region that is due in this lane. Returns false if some part could not be searched. */
  private readonly lap = Effect.fnUntraced({ self: this }, function* (lane: Lane, endMs?: number) {
    const { points } = this
    const from = lane === "quiet" ? this.progress.position : EMPTY
    let isWhole = from.length === 0
    for (const { region } of points.highest === 0n ? [] : this.router.regions()) {
      if (region.endKey.length > 0 && compareBytes(region.endKey, from) <= 0) continue
      const status = this.router.region(region.id)
      if (status === undefined || this.laneOf(status) !== lane) continue
      const start = compareBytes(from, status.region.startKey) > 0 ? from : status.region.startKey
      this.searching.add(region.id)
      const release = Effect.sync(() => this.searching.delete(region.id))
      if (!(yield* Effect.ensuring(this.search(status, start, lane, endMs), release))) isWhole = false
      if (endMs !== undefined && this.nowMs() >= endMs) return false
    }
    if (lane === "quiet") {
      this.isDone = points === this.points
      if (points.highest > 0n) yield* this.progress.endLap()
    }
    return isWhole
  })

  /** Returns the lane that should search the region, or undefined if the region needs no search now. */
  private laneOf({ lastWriteIndex, peerId, region, role }: RegionStatus): Lane | undefined {
    if (role !== "leader" || this.searching.has(region.id)) return undefined
    const last = this.searched.get(region.id)
    if (last?.peerId !== peerId || last.version !== epochOf(region).version) return "quiet"
    const { points } = this
    if (last.points === points) return undefined
    if (lastWriteIndex > last.appliedIndex && points.highest >= last.ts) return last.lane
    for (const [scope, ts] of last.due) if (points.at(scope) >= ts) return last.lane
    return undefined
  }

  private readonly search = Effect.fnUntraced(
    { self: this },
    function* (status: RegionStatus, start: Uint8Array, lane: Lane, endMs: number | undefined) {
      const { points, router, runner } = this
      const { appliedIndex, peerId, region } = status
      const ts = runner.txnMemory.nearTs
      const walk = new GarbageWalk({ start, end: region.endKey }, points)
      const onDamage = router.isOnlyCopy?.(region.id)
        ? (error: EngineError) => router.onDamage(error, region.id)
        : undefined
      let allWasted = 0
      while (!walk.over) {
        const beganMs = this.nowMs()
        if (endMs !== undefined && beganMs >= endMs) return false
        const batch = yield* runner.readLocal(region, (view) =>
          walk.step(view, runner.config.scanSliceEntries, sweepBytesMax(runner.config), onDamage)
        )
        if (batch === undefined) return false
        // Hold the keys' latches, because a concurrent rollback can read a record and write it back.
        if (batch.garbage > 0 && !(yield* runner.writeLatched(region, batch.keys, batch.writes))) return false
        this.deleted += batch.garbage
        this.searchedRecords += batch.records
        const wasted = batch.records - worthwhileShare * batch.garbage
        allWasted += wasted
        const isLast = walk.over && region.endKey.length === 0
        if (lane === "quiet" && !isLast) {
          yield* this.progress.reach(walk.over ? region.endKey : walk.position, Math.max(0, wasted))
        }
        if (endMs !== undefined || isLast) continue
        const pauseMs = (this.nowMs() - beganMs) * pauseFactors[lane] + Math.max(0, wasted) * pauseMsPerWasted
        yield* Effect.sleep(Math.max(1, Math.min(pauseMs, pauseMsMax)))
      }
      if (start !== region.startKey) return true
      const { version } = epochOf(region)
      const next = allWasted < 0 ? "busy" : "quiet"
      this.searched.set(region.id, { peerId, version, points, due: walk.due, appliedIndex, ts, lane: next })
      // If the safe points advanced during this search, request another lap. The lap that they triggered may have
      // skipped this region.
      if (points !== this.points) this.wanted[next].openUnsafe()
      return true
    }
  )
}
