/**
 * Deletes old versions that no read can see any more, in the regions that this store leads. The deletes go through the
 * Raft log, so all replicas stay equal.
 *
 * A search reads this store's local data, so it wakes a hibernating region only if it finds garbage. A region is first
 * searched as a whole. From then on, the store lists the keys that can get garbage (runner/DueKeys.ts), and searches
 * only those. So the work follows the writes, and not the size of the data.
 *
 * A region without a list is searched as a whole again. Each such search notes the safe point at which the next record
 * will become garbage, and the next search comes when the safe point reaches that value. If the region was written after
 * the search, the next one also comes once the safe point passes the time of the search.
 *
 * Two loops, called lanes, search concurrently. Each takes its regions one after another, and one such pass is called a
 * lap. The `busy` lane must keep up with clients that overwrite keys. It has the listed keys, and the regions whose last
 * search found enough garbage to be worth its cost. The `quiet` lane has all other regions, and leaves most of the time
 * to requests.
 */

import type { RegionStatus, RouterService } from "@reefkv/core"
import type { EngineError } from "@reefkv/engine"
import { compareBytes, EMPTY, epochOf, type metapb, type RegionId } from "@reefkv/wire"
import { Effect, Exit, Latch } from "effect"
import { sweepBytesMax } from "../command/sizeLimits.ts"
import { GarbageWalk } from "../mvcc/garbage.ts"
import type { SafePoints } from "../mvcc/SafePoints.ts"
import type { KeyList } from "../runner/DueKeys.ts"
import type { Runner } from "../runner/Runner.ts"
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
/** The number of listed keys that are searched in one step. */
const keysAtOnce = 256
/** A written region is searched as a whole after this time, which bounds the delay for a key that its list lacks. */
const listTrustMs = 24 * 3_600_000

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
  /** The number of records that the search read and kept. */
  readonly records: number
  readonly endedMs: number
}

/** A search of the due keys in `list`, or else of the whole region. */
interface Search {
  readonly lane: Lane
  readonly list?: KeyList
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
  private readonly searching = new Map<RegionId, "keys" | "region">()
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
    this.wantLaps()
  }

  private wantLaps(): void {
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
      // A region whose search has failed has lost its list, and so may belong to the other lane now.
      this.wantLaps()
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
      const search = status === undefined || this.searching.has(region.id) ? undefined : this.searchOf(status)
      if (status === undefined || search?.lane !== lane) continue
      const start = compareBytes(from, status.region.startKey) > 0 ? from : status.region.startKey
      this.searching.set(region.id, search.list ? "keys" : "region")
      const before = this.points
      const { list } = search
      const work = list ? this.searchKeys(status.region, list) : this.searchRange(status, start, lane, endMs)
      const release = (exit: Exit.Exit<boolean>) =>
        Effect.sync(() => {
          this.searching.delete(region.id)
          // After an unfinished search, the list lacks keys that can have garbage.
          if (!Exit.isSuccess(exit) || !exit.value) this.runner.dueKeys.drop(region.id)
        })
      if (!(yield* Effect.onExit(work, release))) isWhole = false
      // If the safe points advanced during this search, the laps that they triggered may have skipped this region.
      else if (before !== this.points) this.wantLaps()
      if (endMs !== undefined && this.nowMs() >= endMs) return false
    }
    if (lane === "quiet") {
      this.isDone = points === this.points
      if (points.highest > 0n) yield* this.progress.endLap()
    }
    return isWhole
  })

  /** Counts the listed keys and the whole regions that will be searched, now or when the safe point has advanced. */
  pending(): { readonly gcKeys: number; readonly gcRegions: number } {
    let [gcKeys, gcRegions] = [0, 0]
    for (const status of this.router.regions()) {
      if (status.role !== "leader") continue
      const last = this.lastSearchOf(status)
      const list = this.runner.dueKeys.of(status.region.id)
      if (last === undefined || this.searching.get(status.region.id) === "region") gcRegions++
      else if (list !== undefined) gcKeys += list.entries
      else if (status.lastWriteIndex > last.appliedIndex || last.due.size > 0) gcRegions++
    }
    return { gcKeys, gcRegions }
  }

  private lastSearchOf({ peerId, region }: RegionStatus): Searched | undefined {
    const last = this.searched.get(region.id)
    return last?.peerId === peerId && last.version === epochOf(region).version ? last : undefined
  }

  /** Returns the search that the region needs now, if any. */
  private searchOf(status: RegionStatus): Search | undefined {
    const { region, role } = status
    if (role !== "leader") return undefined
    const last = this.lastSearchOf(status)
    if (last === undefined) return { lane: "quiet" }
    const list = this.runner.dueKeys.of(region.id)
    if (list === undefined) return this.mayHaveGarbage(status, last) ? { lane: last.lane } : undefined
    if (this.nowMs() - last.endedMs >= listTrustMs && this.mayHaveGarbage(status, last)) return { lane: last.lane }
    // With many due keys, one scan of the region is cheaper than a seek for each key.
    const seeksMax = last.records / worthwhileShare
    const due = list.countDue(this.points, seeksMax)
    if (due === 0) return undefined
    return due > seeksMax ? { lane: last.lane } : { lane: "busy", list }
  }

  /** Judges a region by its last whole search alone. */
  private mayHaveGarbage({ lastWriteIndex }: RegionStatus, last: Searched): boolean {
    const { points } = this
    if (last.points === points) return false
    if (lastWriteIndex > last.appliedIndex && points.highest >= last.ts) return true
    for (const [scope, ts] of last.due) if (points.at(scope) >= ts) return true
    return false
  }

  /** Searches the listed keys that are due. Returns false if it could not finish. */
  private readonly searchKeys = Effect.fnUntraced({ self: this }, function* (region: metapb.Region, list: KeyList) {
    const { points } = this
    for (let keys = list.takeDue(points, keysAtOnce); keys.length > 0; keys = list.takeDue(points, keysAtOnce)) {
      const walk = GarbageWalk.ofKeys(keys, points, (key, ts) => list.keep(key, ts))
      while (!walk.over) {
        const beganMs = this.nowMs()
        if ((yield* this.step(region, walk)) === undefined) return false
        yield* this.pause("busy", beganMs, 0)
      }
    }
    return true
  })

  /** Searches a region from `start` to its end. Returns false if it could not finish. */
  private readonly searchRange = Effect.fnUntraced(
    { self: this },
    function* (status: RegionStatus, start: Uint8Array, lane: Lane, endMs: number | undefined) {
      const { points, runner } = this
      const { appliedIndex, peerId, region } = status
      const ts = runner.txnMemory.nearTs
      const list = start === region.startKey ? runner.dueKeys.begin(region.id) : undefined
      const walk = new GarbageWalk({ start, end: region.endKey }, points, (key, at) => list?.add(key, key.length, at))
      let allWasted = 0
      let records = 0
      while (!walk.over) {
        const beganMs = this.nowMs()
        if (endMs !== undefined && beganMs >= endMs) return false
        const batch = yield* this.step(region, walk)
        if (batch === undefined) return false
        const wasted = batch.records - worthwhileShare * batch.garbage
        allWasted += wasted
        records += batch.records - batch.garbage
        const isLast = walk.over && region.endKey.length === 0
        if (lane === "quiet" && !isLast) {
          yield* this.progress.reach(walk.over ? region.endKey : walk.position, Math.max(0, wasted))
        }
        if (endMs === undefined && !isLast) yield* this.pause(lane, beganMs, Math.max(0, wasted))
      }
      if (list === undefined) return true
      list.unlistedUntilTs = walk.newestTs + 1n
      const { version } = epochOf(region)
      const next = allWasted < 0 ? "busy" : "quiet"
      const found = { due: walk.due, records, endedMs: this.nowMs() }
      this.searched.set(region.id, { peerId, version, points, appliedIndex, ts, lane: next, ...found })
      return true
    }
  )

  /** Finds and deletes the next garbage of a walk. Returns undefined if the region cannot be read or written now. */
  private readonly step = Effect.fnUntraced({ self: this }, function* (region: metapb.Region, walk: GarbageWalk) {
    const { router, runner } = this
    const onDamage = router.isOnlyCopy?.(region.id)
      ? (error: EngineError) => router.onDamage(error, region.id)
      : undefined
    const batch = yield* runner.readLocal(region, (view) =>
      walk.step(view, runner.config.scanSliceEntries, sweepBytesMax(runner.config), onDamage)
    )
    if (batch === undefined) return undefined
    // Hold the keys' latches, because a concurrent rollback can read a record and write it back.
    if (batch.garbage > 0 && !(yield* runner.writeLatched(region, batch.keys, batch.writes))) return undefined
    this.deleted += batch.garbage
    this.searchedRecords += batch.records
    return batch
  })

  private pause(lane: Lane, beganMs: number, wasted: number): Effect.Effect<void> {
    const pauseMs = (this.nowMs() - beganMs) * pauseFactors[lane] + wasted * pauseMsPerWasted
    return Effect.sleep(Math.max(1, Math.min(pauseMs, pauseMsMax)))
  }
}
