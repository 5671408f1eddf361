/**
 * A store's part in advancing the GC safe point (docs/internals/decisions/0031-garbage-collection.md). One round:
 *
 *   take a timestamp ─▶ resolve the led regions ─▶ report them, and the timestamps that clients use
 *     ─▶ the scheduler's orders: refuse reads below the safe points, delete versions, resolve old locks
 *
 * PD and the schedulers of earlier releases send no orders. The store then polls their safe point, which a client
 * advances.
 */
import type { SafePoint } from "@reefkv/core"
import { KEYSPACE_ID_NONE, type pdpb, TIMESTAMP_MAX } from "@reefkv/wire"
import { type Clock, Effect, Latch } from "effect"
import type { SafePoints } from "../mvcc/SafePoints.ts"
import type { Runner, StorageScheduler } from "../runner/Runner.ts"
import { expiryTimestamp } from "./endExpired.ts"
import type { GarbageCollector } from "./GarbageCollector.ts"
import type { OldLocks } from "./OldLocks.ts"
import { RecentUses } from "./RecentUses.ts"
import type { ResolvedRanges } from "./ResolvedRanges.ts"

/**
 * Versions below a new safe point are deleted only after this many intervals of `gcAskMs`. By then, stores of earlier
 * releases refuse reads below it too.
 */
const graceIntervals = 2
/** The interval between rounds grows by this much per region, because each region adds to the cost of a round. */
const intervalMsPerRegion = 1
/**
 * A timestamp that a client has read at is reported in at least this many rounds, however short the GC life time is.
 */
const useRoundsMin = 3
/** The GC life time that is assumed until the scheduler has sent the real one. */
const assumedLifeMs = 600_000
/** The first pause between rounds after a start. It doubles until the regions have leaders. */
const firstPauseMs = 10
const reportBytesMax = 1_048_576
const transactionsAtOnce = 8

export interface RoundParts {
  readonly storeId: () => number
  readonly runner: Runner
  readonly scheduler: StorageScheduler
  readonly ranges: ResolvedRanges
  readonly locks: OldLocks
  readonly collector: GarbageCollector
  readonly clock: Clock.Clock
}

export class SafePointRounds {
  private readonly parts: RoundParts
  private readonly uses = new RecentUses()
  private readonly hasOldLocks = Latch.makeUnsafe()
  /** The safe points that are in their grace period, each with the time from which its versions may be deleted. */
  private readonly waiting: Array<{ readonly points: SafePoints; readonly fromMs: number }> = []
  /**
   * The safe points that the scheduler has sent. Unlike the safe points from the Raft log, they include every keyspace
   * that has its own.
   */
  private named: SafePoints
  private allowed: SafePoints
  private orders: pdpb.GcOrders | undefined
  private ts = 0n
  private askedMs = Number.NEGATIVE_INFINITY
  private intervalMs: number

  constructor(parts: RoundParts) {
    this.parts = parts
    this.named = parts.runner.txnMemory.noSafePoints
    this.allowed = this.named
    this.intervalMs = parts.runner.config.resolveEveryMs
  }

  readonly run = Effect.fnUntraced({ self: this }, function* (): Effect.fn.Return<never> {
    const { config } = this.parts.runner
    const hasRounds = this.parts.scheduler.reportResolved !== undefined
    for (let pauseMs = firstPauseMs; ; pauseMs = Math.min(2 * pauseMs, this.intervalMs)) {
      if (yield* this.round()) pauseMs = this.intervalMs
      yield* Effect.sleep(hasRounds ? pauseMs : config.gcAskMs)
    }
  })

  /** The loop that resolves old locks. It runs separately from the rounds, because other stores may answer slowly. */
  readonly resolveLocks = Effect.fnUntraced({ self: this }, function* (): Effect.fn.Return<never> {
    for (;;) {
      yield* this.hasOldLocks.await
      this.hasOldLocks.closeUnsafe()
      const { orders } = this
      if (orders === undefined) continue
      const ts = yield* expiryTimestamp(Effect.succeed(this.ts))
      yield* Effect.forEach(
        this.parts.ranges.locked(orders.lockTs),
        ({ lock, region }) =>
          this.parts.locks.resolve(region, lock, lock.startTs <= orders.rollbackTs ? TIMESTAMP_MAX : ts),
        { concurrency: transactionsAtOnce, discard: true }
      )
    }
  })

  /**
   * Runs one round. Returns false if no resolved timestamp could be reported. If the scheduler does not answer, the
   * last safe points stay in effect.
   */
  readonly round = Effect.fnUntraced({ self: this }, function* (): Effect.fn.Return<boolean> {
    const { collector } = this.parts
    const isResolved = yield* Effect.orElseSucceed(this.exchange(), () => false)
    while (this.waiting[0] !== undefined && this.waiting[0].fromMs <= this.nowMs()) {
      this.allowed = this.waiting[0].points
      this.waiting.shift()
    }
    collector.allow(this.allowed)
    return isResolved
  })

  private readonly exchange = Effect.fnUntraced({ self: this }, function* () {
    const { ranges, runner, scheduler, storeId } = this.parts
    const { reportResolved } = scheduler
    if (reportResolved === undefined) return yield* Effect.as(this.ask(), true)
    // Reuse the saved timestamp if there are no locks, so that an idle store writes nothing for its rounds. Locks need
    // a fresh timestamp to show whether they have expired.
    const saved = scheduler.savedTimestamp?.()
    this.ts = saved !== undefined && ranges.locked(TIMESTAMP_MAX).length === 0 ? saved : yield* scheduler.timestamp
    const resolved = yield* ranges.resolve(this.ts)
    const ownMs = Math.max(runner.config.resolveEveryMs, resolved.regions * intervalMsPerRegion)
    const intervalMs = Math.ceil(Math.max(ownMs, this.orders?.intervalMs ?? 0))
    const lifeMs = Math.max(this.orders?.lifeTimeMs ?? assumedLifeMs, useRoundsMin * intervalMs)
    const uses = this.uses.note(runner.takeOldestUse(), this.nowMs(), lifeMs)
    for (const part of inParts(resolved.ranges)) {
      this.orders = yield* reportResolved(storeId(), resolved.lowest, { ranges: part, uses, intervalMs })
    }
    this.intervalMs = Math.max(ownMs, this.orders?.intervalMs ?? 0)
    if (this.orders !== undefined) {
      this.learn(this.orders.safePoints, this.orders.isImmediate)
      runner.rawWrites.onBackupKnown(this.orders.hasBackup)
      if (this.orders.lockTs > 0n) this.hasOldLocks.openUnsafe()
    } else if (this.nowMs() - this.askedMs >= runner.config.gcAskMs) yield* this.ask()
    return resolved.lowest > 0n && resolved.ranges.length > 0
  })

  private nowMs(): number {
    return Number(this.parts.clock.monotonicTimeNanosUnsafe()) / 1e6
  }

  private ask(): Effect.Effect<void, unknown> {
    this.askedMs = this.nowMs()
    return Effect.map(this.parts.scheduler.gcSafePoint, (ts) =>
      this.learn([{ keyspaceId: KEYSPACE_ID_NONE, ts }], false)
    )
  }

  private learn(points: ReadonlyArray<SafePoint>, isImmediate: boolean): void {
    const { runner } = this.parts
    runner.txnMemory.onSafePoints(points)
    const named = this.named.raised(points)
    if (isImmediate) {
      this.waiting.length = 0
      this.allowed = named
    } else if (named !== this.named) {
      this.waiting.push({ points: named, fromMs: this.nowMs() + graceIntervals * runner.config.gcAskMs })
    }
    this.named = named
  }
}

/** Splits the ranges into reports of about `reportBytesMax` bytes. Always returns at least one part. */
const inParts = (ranges: ReadonlyArray<pdpb.ResolvedRange>): ReadonlyArray<Array<pdpb.ResolvedRange>> => {
  const parts: Array<Array<pdpb.ResolvedRange>> = []
  let part: Array<pdpb.ResolvedRange> = []
  let bytes = 0
  for (const range of ranges) {
    if (bytes >= reportBytesMax) {
      parts.push(part)
      part = []
      bytes = 0
    }
    part.push(range)
    bytes += range.startKey.length + range.endKey.length
  }
  return [...parts, part]
}
