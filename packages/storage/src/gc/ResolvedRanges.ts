/**
 * Computes, for each region that this store leads, the resolved timestamp and the transactions that have locks there.
 * The region has every commit up to its resolved timestamp, by the rule in command/ResolvedTimestamps.ts.
 *
 * If a region has applied an entry since the last round, it is read as a client would read it, and its locks are
 * scanned. For any other region the last scan is still valid, provided that this store still leads it (checkLeader.ts).
 * So idle regions stay hibernated, and their data is not read.
 */
import type { RegionStatus, RouterService } from "@reefkv/core"
import type { ReadView } from "@reefkv/engine"
import {
  decodeMemcomparable,
  epochOf,
  equalBytes,
  isInJointState,
  KEYSPACE_ID_NONE,
  mapKey,
  type metapb,
  nextKey,
  type pdpb,
  type RegionId
} from "@reefkv/wire"
import { Effect } from "effect"
import { orUndefined } from "../mvcc/garbage.ts"
import type { LockRecord } from "../mvcc/LockRecord.ts"
import type { SafePoints } from "../mvcc/SafePoints.ts"
import { decodeStoredLock, locksIn } from "../mvcc/SharedLocks.ts"
import type { OtherStores } from "../runner/OtherStores.ts"
import type { Runner } from "../runner/Runner.ts"
import { confirmLeaders } from "./checkLeader.ts"

const regionsAtOnce = 16
const locksAtOnce = 2_048
/** The number of transactions that are remembered for a region. The oldest transactions are kept. */
const transactionsMax = 256

/**
 * One lock that represents its transaction. A transaction has one sample for its prewritten locks, and one for each
 * primary key that its pessimistic locks name.
 */
export type LockSample = Pick<LockRecord, "startTs" | "type" | "primary" | "ttlMs">

class RegionLocks {
  /** The start timestamp of the oldest transaction that has prewritten a key. */
  writerTs: bigint | undefined
  /** The transactions with locks, oldest first. Locks in keyspaces with their own safe points are left out. */
  transactions: Array<LockSample> = []
  count = 0
  readonly status: RegionStatus
  /** The key at which the scan continues, or undefined once it is complete. */
  start: Uint8Array | undefined

  constructor(status: RegionStatus) {
    this.status = status
    this.start = status.region.startKey
  }

  /**
   * Scans the next batch of locks. The steps may see different states of the region, but together they find every lock
   * that existed before the first step and still exists.
   */
  step(view: ReadView, start: Uint8Array, points: SafePoints): true {
    const found = new Map(this.transactions.map((lock) => [nameOf(lock), lock]))
    let last = start
    let seen = 0
    view.scan("lock", { start, end: this.status.region.endKey, limit: locksAtOnce }, (key, bytes) => {
      seen++
      last = key
      const stored = orUndefined(decodeMemcomparable, key) && orUndefined(decodeStoredLock, bytes)
      for (const lock of stored === undefined ? [] : locksIn(stored)) {
        const { primary, startTs, ttlMs, type } = lock
        if (type !== "pessimistic" && (this.writerTs === undefined || startTs < this.writerTs)) this.writerTs = startTs
        if (points.scopeOf(key) !== KEYSPACE_ID_NONE || found.has(nameOf(lock))) continue
        found.set(nameOf(lock), { primary: primary.slice(), startTs, ttlMs, type })
      }
      return true
    })
    this.count += seen
    this.start = seen < locksAtOnce ? undefined : nextKey(last)
    this.transactions = [...found.values()].sort((a, b) => Number(a.startTs - b.startTs)).slice(0, transactionsMax)
    return true
  }
}

const nameOf = ({ primary, startTs, type }: LockSample): bigint | string =>
  type === "pessimistic" ? `${startTs} ${mapKey(primary)}` : startTs

interface Known {
  readonly locks: RegionLocks
  /** The timestamp of the last round in which `locks` was known to be current. */
  ts: bigint
  /** The number of rounds since the last scan. A region with many locks is not scanned in every round. */
  skippedRounds: number
}

export interface Resolved {
  /** The resolved ranges, in key order. */
  readonly ranges: ReadonlyArray<pdpb.ResolvedRange>
  /** The lowest resolved timestamp of the regions that this store leads, or 0n if one of them has none yet. */
  readonly lowest: bigint
  /** The number of regions on this store. */
  readonly regions: number
}

export class ResolvedRanges {
  private readonly router: RouterService
  private readonly runner: Runner
  private readonly others: OtherStores
  private known = new Map<RegionId, Known>()

  constructor(router: RouterService, runner: Runner, others: OtherStores) {
    this.router = router
    this.runner = runner
    this.others = others
  }

  /** The transactions that began at or before `ts` and had locks in the last round. */
  locked(ts: bigint): ReadonlyArray<{ readonly region: metapb.Region; readonly lock: LockSample }> {
    return [...this.known.values()].flatMap(({ locks: { status, transactions } }) =>
      transactions.filter(({ startTs }) => startTs <= ts).map((lock) => ({ region: status.region, lock }))
    )
  }

  /** Runs one round at `ts`, which must have been issued by the scheduler. */
  readonly resolve = Effect.fnUntraced({ self: this }, function* (ts: bigint): Effect.fn.Return<Resolved> {
    // Make sure that all commit timestamps that this store calculates from now on are above `ts`.
    this.runner.txnMemory.onSchedulerTs(ts)
    const all = this.router.regions()
    const led = all.filter(({ role }) => role === "leader")
    const known = new Map<RegionId, Known>()
    const unchanged: Array<RegionStatus> = []
    const changed: Array<RegionStatus> = []
    for (const status of led) {
      const last = this.known.get(status.region.id)
      const hasRange =
        last !== undefined && epochOf(last.locks.status.region).version === epochOf(status.region).version
      if (hasRange) known.set(status.region.id, last)
      if (hasRange && this.isUnchanged(status, last.locks.status)) unchanged.push(status)
      else if (!hasRange || ++last.skippedRounds > last.locks.count / locksAtOnce) changed.push(status)
    }
    this.known = known
    const confirm = Effect.map(confirmLeaders(this.others, unchanged, ts), (confirmed) => {
      for (const { region } of confirmed) (known.get(region.id) as Known).ts = ts
    })
    const search = Effect.forEach(changed, (status) => this.search(status, ts), { concurrency: regionsAtOnce })
    yield* Effect.all([confirm, search], { concurrency: 2, discard: true })
    return { ...this.rangesOf(led, ts), regions: all.length }
  })

  /**
   * Returns true if the last scan of the region's locks is still valid: it ran in the same term, and the log has not
   * grown since.
   */
  private isUnchanged(now: RegionStatus, then: RegionStatus): boolean {
    return (
      now.term === then.term &&
      now.peerId === then.peerId &&
      now.lastIndex === then.appliedIndex &&
      !isInJointState(now.region) &&
      !this.runner.isCommitting(now.region.id)
    )
  }

  private readonly search = Effect.fnUntraced({ self: this }, function* (before: RegionStatus, ts: bigint) {
    const { runner } = this
    const { region } = before
    if ((yield* runner.readRegion(region.id, ts, () => true)) === undefined) return
    const status = this.router.region(region.id)
    if (status?.term !== before.term || epochOf(status.region).version !== epochOf(region).version) return
    const locks = new RegionLocks(status)
    for (let start = locks.start; start !== undefined; start = locks.start) {
      const from = start
      if (locks.count > 0) yield* Effect.sleep(1)
      if (!(yield* runner.readLocal(region, (view) => locks.step(view, from, runner.txnMemory.safePoints)))) return
    }
    this.known.set(region.id, { locks, ts, skippedRounds: 0 })
  })

  private rangesOf(led: ReadonlyArray<RegionStatus>, roundTs: bigint): Pick<Resolved, "ranges" | "lowest"> {
    const ranges: Array<pdpb.ResolvedRange> = []
    let lowest = roundTs
    for (const { region } of led) {
      const known = this.known.get(region.id)
      if (known === undefined) {
        lowest = 0n
        continue
      }
      const { locks, ts } = known
      const oldestTs = locks.transactions[0]?.startTs
      const resolvedTs = locks.writerTs !== undefined && locks.writerTs < ts ? locks.writerTs : ts
      const safeTs = oldestTs === undefined || oldestTs > ts ? ts : oldestTs > 0n ? oldestTs - 1n : 0n
      if (resolvedTs < lowest) lowest = resolvedTs
      const { endKey, startKey } = region
      const last = ranges.at(-1)
      if (last?.resolvedTs === resolvedTs && last.safeTs === safeTs && equalBytes(last.endKey, startKey)) {
        last.endKey = endKey
      } else ranges.push({ startKey, endKey, resolvedTs, safeTs })
    }
    return { ranges, lowest }
  }
}
