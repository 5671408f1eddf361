/**
 * Deletes raw values some time after their expiry, in the regions that this store leads. The deletes go through the
 * Raft log, so all replicas stay equal. One pass over all regions is called a lap:
 *
 *   at each interval: for each led region with an expired value (KnownExpiries.ts)
 *     ─▶ search some entries ─▶ latch the keys with expired values ─▶ read them again ─▶ delete ─▶ pause ─▶ search on …
 *
 * A key can be written again at any time. The sweep is exclusive (SweepPlan), so no write comes between its read and
 * its delete.
 *
 * Each store judges by its own clock whether a value has expired. A value is deleted only `expiryMarginSeconds` after
 * its expiry, by both this store's clock and the scheduler's. By then no other store returns the value, unless its
 * clock is behind by more than that margin.
 */
import type { RouterService, WriteCommand } from "@reefkv/core"
import { type ReadView, rawFamilies } from "@reefkv/engine"
import {
  type ApiVersion,
  compareBytes,
  compareEnds,
  decodeRawValue,
  EMPTY,
  epochOf,
  isExpired,
  type KeyRange,
  type metapb,
  physicalMsOf
} from "@reefkv/wire"
import { Effect } from "effect"
import type { FoundKeys, SweepPlan } from "../command/Command.ts"
import type { TakeTimestamp } from "../command/CommitTimestamps.ts"
import type { RegionExpiries } from "../command/KnownExpiries.ts"
import type { StorageClocks, StorageConfig } from "../command/StorageConfig.ts"
import { sweepBytesMax } from "../command/sizeLimits.ts"
import type { DataFamily } from "../raw/checks.ts"
import type { Runner } from "../runner/Runner.ts"
import type { Progress } from "./Progress.ts"

/** The number of entries that one step searches. */
const entriesAtOnce = 2_048
/** Keys that are latched at once, and deleted in one proposal. */
const keysAtOnce = 512
/** The pause after each step and after each region, which leaves most of the time to requests. */
const pauseMs = 20
/** The delay of an embedded store's first lap. By then its regions have a leader. */
const firstLapMs = 50

/**
 * The column families and key ranges that hold raw values. In V2, transactions share the column family, so the range
 * covers only raw keys.
 */
const places: Readonly<Record<ApiVersion, { readonly families: ReadonlyArray<DataFamily>; readonly range: KeyRange }>> =
  {
    V1: { families: [], range: { start: EMPTY, end: EMPTY } },
    V1TTL: { families: ["default", "lock", "write"], range: { start: EMPTY, end: EMPTY } },
    DUAL: { families: rawFamilies, range: { start: EMPTY, end: EMPTY } },
    V2: { families: ["default"], range: { start: Uint8Array.of(0x72), end: Uint8Array.of(0x73) } }
  }

export class ExpiredKeys {
  /** The number of values that were deleted since the store's start. */
  deleted = 0
  private readonly router: RouterService
  private readonly runner: Runner
  private readonly clocks: StorageClocks
  private readonly progress: Progress
  private round = 0
  /** True if no lap is due or under way. */
  private isDone = false

  constructor(router: RouterService, runner: Runner, clocks: StorageClocks, progress: Progress) {
    this.router = router
    this.runner = runner
    this.clocks = clocks
    this.progress = progress
  }

  readonly run = Effect.fnUntraced({ self: this }, function* (timestamp: TakeTimestamp): Effect.fn.Return<never> {
    const { cleanAtCloseMs, ttlCheckPollIntervalMs } = this.runner.config
    const firstMs = cleanAtCloseMs > 0 ? Math.max(firstLapMs, this.progress.restMs) : ttlCheckPollIntervalMs
    for (let waitMs = firstMs; ; waitMs = ttlCheckPollIntervalMs) {
      yield* Effect.sleep(Math.min(waitMs, ttlCheckPollIntervalMs))
      // An embedded store skips the lap if nothing can have expired, because taking the lap's timestamp would write to
      // its disk.
      if (cleanAtCloseMs === 0 || !this.isDone || this.dueRegions() > 0) yield* this.lap(timestamp)
    }
  })

  /** Counts the led regions that may have expired values. */
  dueRegions(): number {
    const nowSeconds = this.clocks.nowSeconds()
    return this.router
      .regions()
      .filter(
        ({ region }) =>
          this.rawPartOf(region, EMPTY) !== undefined &&
          this.runner.expiries.due(region.id, Number.POSITIVE_INFINITY, nowSeconds) !== undefined
      ).length
  }

  /** Continues the current lap without pauses until `endMs`. A closing store calls this after `run` has ended. */
  hurry(timestamp: TakeTimestamp, endMs: number): Effect.Effect<void> {
    return this.isDone || this.progress.restMs > 0 ? Effect.void : this.lap(timestamp, endMs)
  }

  private readonly lap = Effect.fnUntraced({ self: this }, function* (timestamp: TakeTimestamp, endMs?: number) {
    const { config, expiries } = this.runner
    // If the scheduler does not answer, use the time 0, at which nothing has expired.
    const schedulerMs = physicalMsOf(yield* Effect.orElseSucceed(timestamp, () => 0n))
    const nowSeconds = Math.min(this.clocks.nowSeconds(), Math.floor(schedulerMs / 1_000)) - config.expiryMarginSeconds
    if (nowSeconds <= 0) return
    this.isDone = false
    const round = ++this.round
    const from = config.cleanAtCloseMs > 0 ? this.progress.position : EMPTY
    for (const { region, role } of this.router.regions()) {
      const range = this.rawPartOf(region, from)
      const known = expiries.due(region.id, round, nowSeconds)
      if (role !== "leader" || range === undefined || known === undefined) continue
      known.onSearch()
      const interrupted = Effect.sync(() => known.onSearchFailed())
      const found = yield* Effect.onInterrupt(this.search(region, range, nowSeconds, known, endMs), () => interrupted)
      if (found === undefined || (from.length > 0 && range.start === from)) known.onSearchFailed()
      else known.onSearched(round, found.values, found.expired)
      if (endMs !== undefined && this.clocks.monotonicMs() >= endMs) return
      if (region.endKey.length === 0) break
      yield* this.progress.reach(region.endKey, 0)
      if (endMs === undefined) yield* Effect.sleep(pauseMs)
    }
    this.isDone = true
    yield* this.progress.endLap()
  })

  /**
   * Deletes the expired values in a range of a region, and returns how many values it found and deleted. Returns
   * undefined if it could not finish, for example because the region has split.
   */
  private readonly search = Effect.fnUntraced(
    { self: this },
    function* (
      region: metapb.Region,
      range: KeyRange,
      nowSeconds: number,
      known: RegionExpiries,
      endMs: number | undefined
    ): Effect.fn.Return<{ readonly values: number; readonly expired: number } | undefined> {
      const { config } = this.runner
      const header = { regionId: region.id, epoch: epochOf(region), peer: undefined, term: 0, deadlineMs: 0 }
      let values = 0
      let expired = 0
      const { families } = places[config.apiVersion]
      for (const cf of families) {
        const sweep = new FamilySweep(config, cf, range, nowSeconds, known)
        for (;;) {
          const before = { values: sweep.values, deleted: sweep.deleted }
          const isDone = yield* this.runner.sweepRegion(header, sweep)
          this.deleted += sweep.deleted - before.deleted
          if (!isDone) return undefined
          if (sweep.next === undefined) break
          // Save the progress only for the first column family, which holds nearly all values.
          const wasted = sweep.values - before.values - (sweep.deleted - before.deleted)
          if (cf === families[0]) yield* this.progress.reach(sweep.next, wasted)
          if (endMs === undefined) yield* Effect.sleep(pauseMs)
          else if (this.clocks.monotonicMs() >= endMs) return undefined
        }
        values += sweep.values
        expired += sweep.deleted
      }
      return { values, expired }
    }
  )

  private rawPartOf({ endKey, startKey }: metapb.Region, from: Uint8Array): KeyRange | undefined {
    const { end, start } = places[this.runner.config.apiVersion].range
    const range = {
      start: [start, from].reduce((a, b) => (compareBytes(b, a) > 0 ? b : a), startKey),
      end: compareEnds(end, endKey) < 0 ? end : endKey
    }
    return range.end.length > 0 && compareBytes(range.start, range.end) >= 0 ? undefined : range
  }
}

/** The sweep through one column family of a region. Each `sweepRegion` call with it performs one step. */
class FamilySweep implements SweepPlan<true> {
  readonly type = "sweep"
  readonly isExclusive = true
  /** Where the next step begins; undefined after the last one. */
  next: Uint8Array | undefined
  values = 0
  deleted = 0
  /** The number of deletes that are proposed but not yet applied. The sweep continues only after they are applied. */
  private proposed = 0
  private readonly api: ApiVersion
  private readonly bytesMax: number
  private readonly cf: DataFamily
  private readonly range: KeyRange
  private readonly nowSeconds: number
  private readonly known: RegionExpiries

  constructor(config: StorageConfig, cf: DataFamily, range: KeyRange, nowSeconds: number, known: RegionExpiries) {
    this.api = config.apiVersion
    this.bytesMax = sweepBytesMax(config)
    this.cf = cf
    this.range = range
    this.nowSeconds = nowSeconds
    this.known = known
  }

  find(view: ReadView): FoundKeys {
    const start = this.next ?? this.range.start
    const { end } = this.range
    const keys: Array<Uint8Array> = []
    this.next = undefined
    let entries = 0
    let bytes = 0
    view.scan(this.cf, { start, end, limit: entriesAtOnce + 1 }, (key, stored) => {
      if (entries === entriesAtOnce || keys.length === keysAtOnce || bytes >= this.bytesMax) {
        this.next = key
        return false
      }
      entries++
      const { expirySeconds } = decodeRawValue(this.api, stored)
      if (isExpired(expirySeconds, this.nowSeconds)) {
        keys.push(key)
        bytes += key.length
      } else if (expirySeconds !== 0) this.known.onFound(expirySeconds)
      return true
    })
    this.values += entries
    return { keys, rest: undefined }
  }

  run(view: ReadView, keys: ReadonlyArray<Uint8Array>) {
    const writes: Array<WriteCommand> = []
    for (const key of keys) {
      const stored = view.get(this.cf, key)
      if (stored === undefined || !isExpired(decodeRawValue(this.api, stored).expirySeconds, this.nowSeconds)) continue
      writes.push({ type: "delete", cf: this.cf, key })
    }
    this.proposed = writes.length
    return { writes, reply: undefined }
  }

  reply(): true {
    this.deleted += this.proposed
    this.proposed = 0
    return true
  }
}
