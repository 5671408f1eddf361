/**
 * For async commit and one-phase commit, this store calculates the commit timestamp itself. Other commits take a new
 * timestamp from the scheduler, which is above that of every read in progress. This file enforces the rules that give a
 * calculated commit timestamp the same guarantees:
 *
 * 1. It is above the timestamp of every read that was served (`TxnMemory.maxTs`), except for far-future reads (rule 6).
 * 2. From its calculation until its write is applied, reads of the same keys wait, because they would miss the write.
 *    Reads on other replicas wait too, because they send their timestamp when they ask this leader for a read index.
 * 3. A new leader does not know which reads the previous leader has served. It asks the scheduler for a timestamp,
 *    which is above the timestamps of those reads. Until the answer arrives, transactions of the region commit in two
 *    phases. The same holds after a merge, because another store may have led the source region.
 * 4. It is not in the future, where later readers would miss the commit. Rule 1 would put it there after a read in the
 *    future. So the client marks each read whose timestamp a program has passed in, and transactions that are not newer
 *    than such a read commit in two phases: `TxnMemory.givenTs`.
 * 5. A client that cannot fall back to two phases (`hasNoFallback` in txn/prewrite.ts) always gets a calculated
 *    timestamp or an error. Where rule 3 or 4 demands the fallback, that client's writes are held back until the
 *    scheduler has reached the calculated timestamp: `AtomicWrites.run` and SchedulerWaits.ts.
 * 6. A read timestamp that is over a minute beyond the scheduler's last timestamp is called pending, and this store
 *    asks the scheduler for a new timestamp. If the read is over a minute beyond that too, it is called far, and is
 *    ignored from then on: HighestTimestamp.ts. This store's own clock never decides that, because a slow clock would
 *    then break rule 1.
 * 7. In an embedded store, the commit timestamp is above every timestamp that was issued before the prewrite. A `get`
 *    takes no timestamp there, so rule 1 would let a delayed write commit after that `get`, but below the start of a
 *    watch or of a backup's log.
 *
 * Source: tikv `components/concurrency_manager`, and `update_max_timestamp` in `src/storage/txn`.
 */
import type { RegionChange, RegionObserver } from "@reefkv/core"
import { composeTimestamp, EMPTY, firstNotBelow, type KeyRange, mapKey, type RegionId } from "@reefkv/wire"
import { Effect, Exit, Schedule } from "effect"
import { farDistance } from "../mvcc/HighestTimestamp.ts"
import type { TxnMemory } from "../mvcc/TxnMemory.ts"
import type { Fork } from "../region/SlicedReads.ts"
import type { KeyNames } from "./KeyLatches.ts"
import type { StorageConfig } from "./StorageConfig.ts"

/** Obtains a new timestamp from the scheduler, which is above all that it has issued before. */
export type TakeTimestamp = Effect.Effect<bigint, unknown>

/**
 * How far a calculated timestamp may be ahead of this store's clock. Beyond that, transactions commit in two phases.
 * The limit is needed because a client that ignores rule 4 can read at any timestamp. After a read at a timestamp in
 * the next year, calculated commits would otherwise stay invisible until then.
 */
const aheadMsMax = 60_000
/**
 * How far the clock of an earlier leader may have been ahead of the scheduler's clock. `expiryMarginSeconds` assumes
 * the same skew.
 */
const clockSkewMsMax = 60_000

/** While the scheduler does not answer, it is asked again after 50 ms, doubled up to 1 s. */
const retries = Schedule.min([Schedule.exponential("50 millis", 2), Schedule.spaced("1 second")])

/** A write with a calculated commit timestamp that is proposed and not applied yet. */
export interface CommitUnderWay {
  readonly regionId: RegionId
  /** Returns the sorted `mapKey` of each written key, in stored form. The list is built when a read first needs it. */
  readonly names: () => ReadonlyArray<string>
  /** Reads after this timestamp may have to see the write. */
  readonly startTs: bigint
  readonly waiting: Array<() => void>
}

/** The timestamp of a read, and the keys and ranges that it reads, in stored form. */
export interface ReadAt {
  readonly ts: bigint
  readonly keys: ReadonlyArray<Uint8Array>
  readonly ranges: ReadonlyArray<KeyRange>
}
const wholeRegion: ReadonlyArray<KeyRange> = [{ start: EMPTY, end: EMPTY }]

const firstFrom = (ascending: ReadonlyArray<string>, start: string): string | undefined =>
  ascending[firstNotBelow(ascending.length, (at) => (ascending[at] as string) < start)]

export class CommitTimestamps implements RegionObserver {
  private readonly memory: TxnMemory
  private readonly takeTimestamp: TakeTimestamp
  private readonly fork: Fork
  private readonly nowSeconds: () => number
  private readonly monotonicMs: () => number
  /** The scheduler's last answer, and when it arrived. */
  private answer: { readonly ts: bigint; readonly atMs: number } | undefined
  /** The margin that is added to the timestamp of rule 3 to get a region's floor (see `floorOf`). */
  private readonly floorMargin: bigint
  /** The regions that this store leads and for which rule 3 is fulfilled, each with its floor (see `floorOf`). */
  private readonly ready = new Map<RegionId, bigint>()
  /**
   * The regions that this store leads and that still need the timestamp of rule 3. They move to `asked` when it is
   * requested.
   */
  private unasked = new Set<RegionId>()
  private asked: Set<RegionId> | undefined
  /** The callers of `nextTimestamp` for which no timestamp was requested yet. */
  private unaskedCallers = new Set<(ts: bigint) => void>()
  /**
   * The unapplied commits of each region, in proposal order, which is usually the order in which they end. An empty
   * list is kept while its region is ready.
   */
  private readonly underWay = new Map<RegionId, Array<CommitUnderWay>>()
  /** The last result of `max`, which changes once a second. */
  private limit = { nowSeconds: -1, ts: 0n }

  constructor(
    memory: TxnMemory,
    takeTimestamp: TakeTimestamp,
    nowSeconds: () => number,
    fork: Fork,
    { trustsTimestamps }: Pick<StorageConfig, "trustsTimestamps"> = {},
    monotonicMs: () => number = () => 0
  ) {
    this.floorMargin = trustsTimestamps ? 0n : composeTimestamp(aheadMsMax + clockSkewMsMax, 0)
    this.memory = memory
    this.takeTimestamp = takeTimestamp
    this.fork = fork
    this.nowSeconds = nowSeconds
    this.monotonicMs = monotonicMs
    memory.onPending = () => {
      if (this.asked === undefined) this.ask()
    }
  }

  /** The number of regions that this store leads, but in which it cannot calculate commit timestamps yet (rule 3). */
  get unready(): number {
    return this.unasked.size + (this.asked?.size ?? 0)
  }

  /** True if this store leads the region, and rule 3 is fulfilled. */
  isReady(regionId: RegionId): boolean {
    return this.ready.has(regionId)
  }

  /**
   * Obtains a timestamp that is requested after this call. When it arrives, rule 3 is fulfilled for all regions that
   * were waiting at the time of the call.
   */
  readonly nextTimestamp: Effect.Effect<bigint> = Effect.callback((resume) => {
    const callers = this.unaskedCallers
    const caller = (ts: bigint): void => resume(Effect.succeed(ts))
    callers.add(caller)
    if (this.asked === undefined) this.ask()
    return Effect.sync(() => void callers.delete(caller))
  })

  /**
   * Returns true if `ts` may be far in the future (rule 6), so that no write may depend on it until the scheduler has
   * answered. The limit advances with the time since the scheduler's last answer, so that a store that was idle, or
   * cannot reach the scheduler, still accepts ordinary timestamps.
   */
  mayBeFar(ts: bigint): boolean {
    if (ts <= this.memory.nearMax) return false
    if (this.answer === undefined) return true
    const elapsedMs = Math.max(0, Math.floor(this.monotonicMs() - this.answer.atMs))
    return ts > this.answer.ts + composeTimestamp(elapsedMs, 0) + farDistance
  }

  /** The highest commit timestamp that can be calculated now; 0n if none can. */
  max(regionId: RegionId): bigint {
    if (!this.ready.has(regionId) || this.mayBeFar(this.memory.pendingTs)) return 0n
    const nowSeconds = this.nowSeconds()
    if (nowSeconds !== this.limit.nowSeconds)
      this.limit = { nowSeconds, ts: composeTimestamp(nowSeconds * 1_000 + aheadMsMax, 0) }
    return this.limit.ts
  }

  /**
   * Returns the region's floor: an upper bound for the timestamps of all versions written before this store became its
   * leader. Those timestamps were either issued by the scheduler before the timestamp of rule 3, or calculated from a
   * read, which can have been slightly in the future. Returns undefined if the floor is not known yet.
   */
  floorOf(regionId: RegionId): bigint | undefined {
    return this.ready.get(regionId)
  }

  /**
   * Returns true if this store already led the region at `ts`, which means that the timestamp it took as the new leader
   * (rule 3) is at or below `ts`. Returns false if that timestamp has not arrived yet, because it will be above `ts`.
   */
  ledAt(regionId: RegionId, ts: bigint): boolean {
    const floor = this.ready.get(regionId)
    return floor !== undefined && floor - this.floorMargin <= ts
  }

  /**
   * Registers a commit for which reads of its keys must wait (rule 2). `names` are the `mapKey` of the keys, which the
   * caller keeps latched until it calls `end`.
   */
  begin(regionId: RegionId, names: KeyNames, startTs: bigint): CommitUnderWay {
    let sorted: ReadonlyArray<string> | undefined
    const commit: CommitUnderWay = {
      regionId,
      names: () => (sorted ??= (typeof names === "function" ? names() : names).toSorted()),
      startTs,
      waiting: []
    }
    const all = this.underWay.get(regionId)
    if (all === undefined) this.underWay.set(regionId, [commit])
    else all.push(commit)
    return commit
  }

  /** Wakes the reads that wait for the commit. Call this once the write is applied, or never will be. */
  end(commit: CommitUnderWay): void {
    const all = this.underWay.get(commit.regionId) ?? []
    if (all[0] === commit) all.shift()
    else if (all.includes(commit)) all.splice(all.indexOf(commit), 1)
    if (all.length === 0 && !this.ready.has(commit.regionId)) this.underWay.delete(commit.regionId)
    for (const resume of commit.waiting) resume()
  }

  /** Returns an unapplied commit that the read must wait for, if there is one. */
  blocking(regionId: RegionId, { keys, ranges, ts }: ReadAt): CommitUnderWay | undefined {
    const all = this.underWay.get(regionId)
    if (all === undefined || all.length === 0) return undefined
    const read = keys.map(mapKey)
    const scanned = ranges.map(({ end, start }) => [mapKey(start), mapKey(end)] as const)
    // Use binary search, because both a one-phase commit and a read can have thousands of keys.
    const isRead = (names: ReadonlyArray<string>): boolean =>
      read.some((name) => firstFrom(names, name) === name) ||
      scanned.some(([start, end]) => {
        const first = firstFrom(names, start)
        return first !== undefined && (end === "" || first < end)
      })
    return all.find(({ names, startTs }) => startTs < ts && isRead(names()))
  }

  // ---- as an observer of regions

  readonly onRole = (regionId: RegionId, { isLeader }: { readonly isLeader: boolean }): void => {
    this.forget(regionId)
    if (!isLeader) return
    this.unasked.add(regionId)
    if (this.asked === undefined) this.ask()
  }

  readonly onChange = (change: RegionChange): void => {
    switch (change.type) {
      // These changes give a leader no keys that another store may have served reads for. `onRole` handles a new
      // leader.
      case "created":
      case "members":
      case "shrunk":
      case "replaced":
      case "epoch":
        return
      case "grown": {
        const { regionId } = change
        const isLeader = this.ready.has(regionId) || this.unasked.has(regionId) || this.asked?.has(regionId) === true
        this.onRole(regionId, { isLeader })
        return
      }
      case "removed":
        this.forget(change.regionId)
        return
      default:
        change satisfies never
    }
  }

  readonly onReplicaRead = (regionId: RegionId, ts: bigint, askAgain: () => void, isGiven = false): boolean => {
    this.memory.onRead(ts, isGiven)
    const commit = this.blocking(regionId, { ts, keys: [], ranges: wholeRegion })
    commit?.waiting.push(askAgain)
    return commit === undefined
  }

  private forget(regionId: RegionId): void {
    this.ready.delete(regionId)
    if (this.underWay.get(regionId)?.length === 0) this.underWay.delete(regionId)
    this.unasked.delete(regionId)
    // Do not count a request in flight, because a timestamp that was requested during an earlier leadership may be too
    // low.
    this.asked?.delete(regionId)
  }

  /**
   * Requests one timestamp for all regions and callers that are waiting now. Any that arrive later need another
   * request.
   */
  private ask(): void {
    const regions = this.unasked
    this.unasked = new Set()
    this.asked = regions
    const callers = this.unaskedCallers
    this.unaskedCallers = new Set()
    this.memory.onSchedulerAsked()
    const answered = (exit: Exit.Exit<bigint, unknown>) =>
      Effect.sync(() => {
        this.asked = undefined
        if (!Exit.isSuccess(exit)) return
        this.answer = { ts: exit.value, atMs: this.monotonicMs() }
        this.memory.onSchedulerAnswer(exit.value)
        for (const regionId of regions) this.ready.set(regionId, exit.value + this.floorMargin)
        if (this.unasked.size > 0 || this.unaskedCallers.size > 0 || this.memory.hasPending) this.ask()
        for (const caller of callers) caller(exit.value)
      })
    const request = Effect.andThen(Effect.yieldNow, Effect.retry(this.takeTimestamp, retries))
    this.fork(request.pipe(Effect.onExit(answered), Effect.ignore))
  }
}
