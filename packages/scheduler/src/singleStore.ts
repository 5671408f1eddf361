/**
 * The scheduler for a cluster that only ever has one store, as in an embedded database. It provides ids, timestamps and
 * safe points, and keeps them in the records of records/persist.ts. It has no timers, because there is nothing to place
 * or to balance. It does not track the regions either, because the store itself knows them.
 *
 * Its safe points follow the same rules as a cluster's (gc/SafePoints.ts, gc/Holders.ts), with these differences:
 *
 * - The GC life time is the length of history that the program asks for. The only barriers are the holds of continuous
 *   backups.
 * - GC is always automatic, even after a program has moved the safe point, and in a directory of an earlier release.
 * - A target for the GC safe point that is above the txn safe point is lowered to it. A cluster refuses such a target.
 */

import { Engine } from "@reefkv/engine"
import {
  type ClusterId,
  composeTimestamp,
  KEYSPACE_ID_NONE,
  metapb,
  type pdpb,
  physicalMsOf,
  type RegionId
} from "@reefkv/wire"
import { Clock, Effect, Semaphore, Stream } from "effect"
import { earlier, later } from "./common/later.ts"
import { type SchedulerError, schedulerError } from "./common/SchedulerError.ts"
import { defaultSchedulerConfig } from "./config/SchedulerConfig.ts"
import type { LocalSchedulerClient } from "./contract/localClient.ts"
import { isBinding, isLogHold, makeBackupState, type UpdateBackupState } from "./gc/backupState.ts"
import { automaticCommand, clusterCommands, loadGcRecords } from "./gc/gcRecords.ts"
import { Holders, hasOldVersions, isStep, lockOrders, stepMsOf } from "./gc/Holders.ts"
import { refuseFuture, SafePoints, type SafePointTarget } from "./gc/SafePoints.ts"
import { trackRestore } from "./gc/trackRestore.ts"
import { allocSplitIds, makeIdAllocator } from "./records/IdAllocator.ts"
import { identify } from "./records/identity.ts"
import { type Command, makeCommandLog } from "./records/persist.ts"
import { verifiedIds } from "./records/verifyRecords.ts"
import { makeTso, type Timestamp, type Tso } from "./time/Tso.ts"

/** Ids that are reserved with one write. */
const idStep = 1_000
/**
 * How far the persisted timestamp limit can be ahead of the clock, in milliseconds. After a crash, `ready` waits until
 * the clock has reached that limit.
 */
const timestampStepMs = 1_000

/** A transaction that began in this process can read for this long, however short the history is. */
const historyMsMin = 1_000

export interface SingleStoreScheduler {
  readonly clusterId: ClusterId
  /** The client for the store. */
  readonly client: LocalSchedulerClient
  /**
   * Returns a timestamp synchronously, or undefined if that would have to wait. The caller then uses
   * `client.timestamp`.
   */
  readonly timestampUnsafe: () => bigint | undefined
  /**
   * Returns a timestamp above which a prewrite's commit must lie, without ever writing to the disk. It is the highest
   * timestamp issued since the start. If the previous prewrite already got that timestamp, a new timestamp is issued,
   * because a watch cannot resume between two commits with the same timestamp.
   */
  readonly prewriteTimestamp: () => bigint
  /** The clock of the timestamps. The owner calls `ready` first, `checkClock` at intervals, and `close` last. */
  readonly time: Pick<
    Tso,
    "nowMs" | "aheadMs" | "ready" | "checkClock" | "close" | "raise" | "startLimitMs" | "limitMs"
  >
  /**
   * These two functions raise the safe points, and return the resulting value. No transaction may read below the txn
   * safe point, and versions that are only visible below the GC safe point may be deleted. Neither safe point ever
   * decreases.
   */
  readonly advanceTxnSafePoint: (target: bigint) => Effect.Effect<bigint, SchedulerError>
  readonly advanceGcSafePoint: (target: bigint) => Effect.Effect<bigint, SchedulerError>
  readonly updateBackupState: UpdateBackupState
  readonly isRestoring: () => boolean
  /**
   * Makes the client's `reportResolved` callback, which turns automatic GC on: both safe points then stay `historyMs`
   * behind the current time.
   */
  readonly collecting: (historyMs: () => number) => NonNullable<LocalSchedulerClient["reportResolved"]>
}

export const makeSingleStoreScheduler: Effect.Effect<SingleStoreScheduler, SchedulerError, Engine> = Effect.gen(
  function* () {
    const engine = yield* Engine
    const log = makeCommandLog(engine)
    const clock = yield* Clock.Clock
    const persisted = yield* log.load
    const { clusterId } = yield* identify(log, persisted)
    const storedIds = makeIdAllocator(log, persisted.idWindowEnd, () => idStep)
    // Skip the check of the id limit for a new store, which has used no id and whose start must not wait for a check.
    const ids = persisted.bootstrapped
      ? verifiedIds(storedIds, engine, () => clock.currentTimeMillisUnsafe())
      : storedIds
    /**
     * The commands for safe points that have only been raised in memory so far. They are written together with the next
     * timestamp limit, at the latest by `close`.
     */
    let unsaved: ReadonlyArray<Command> = []
    const writeWithUnsaved: typeof log.write = (commands, options) =>
      Effect.suspend(() => {
        const all = [...unsaved, ...commands]
        unsaved = []
        return log.write(all, options)
      })
    const tso = yield* makeTso({ ...log, write: writeWithUnsaved }, clock, persisted, () => timestampStepMs)
    const changing = Semaphore.makeUnsafe(1)
    const points = new SafePoints(persisted)
    let { bootstrapped } = persisted
    let { foundedMs = 0 } = yield* loadGcRecords(log)
    let store = persisted.stores[0]
    /** The region of the bootstrap. Later regions are not recorded. */
    let first = persisted.regions[0]

    const bootstrap = Effect.fnUntraced(function* (
      joining: metapb.Store,
      region: metapb.Region
    ): Effect.fn.Return<void, SchedulerError> {
      if (bootstrapped) return yield* schedulerError("alreadyBootstrapped", "the cluster is already bootstrapped")
      const cluster = metapb.Cluster.create({ id: clusterId, maxPeerCount: 1 })
      foundedMs = tso.nowMs()
      yield* log.write([{ type: "bootstrap", cluster, store: joining, region }, automaticCommand(foundedMs)], {
        sync: true
      })
      bootstrapped = true
      first = region
      store = joining
    })
    const firstIf = (matches: boolean) =>
      matches && first !== undefined ? { region: first, leader: first.peers[0] } : undefined

    const commandsOf = ({ gc, txn }: Pick<SafePoints, "gc" | "txn">) => [
      clusterCommands.txnSafePoint(txn),
      clusterCommands.gcSafePoint(gc)
    ]
    const raise = (target: SafePointTarget) =>
      points.raise(target, (next) => writeWithUnsaved(commandsOf(next), { sync: true }))

    const openedMs = tso.nowMs()
    const barriers = new Map(persisted.gcHolds["global-barrier"].filter(isLogHold).map((hold) => [hold.id, hold]))
    const belowBarriers = (target: bigint): bigint =>
      [...barriers.values()]
        .filter((hold) => isBinding(hold, tso.settledMs(), openedMs))
        .reduce((lowest, { ts }) => earlier(lowest, ts), target)
    const setBarrier = Effect.fnUntraced(function* (id: string, ts: bigint, ttlSeconds: bigint) {
      const hold = { id, ts: later(ts, points.txn), expiresUnixMs: tso.nowMs() + Number(ttlSeconds) * 1_000 }
      const kind = "global-barrier"
      const command = ttlSeconds > 0n ? clusterCommands.hold(kind, hold) : clusterCommands.holdGone(kind, id)
      yield* log.write([command], { sync: true })
      if (ttlSeconds > 0n) barriers.set(id, hold)
      else barriers.delete(id)
    }, Effect.uninterruptible)

    const advanceTxnSafePoint = Effect.fnUntraced(function* (target: bigint) {
      if (target <= points.txn) return points.txn
      yield* refuseFuture(target, tso.physicalMs())
      const txn = belowBarriers(target)
      if (txn <= points.txn) return points.txn
      yield* raise({ txn })
      return txn
    })
    const advanceGcSafePoint = Effect.fnUntraced(function* (target: bigint) {
      const gc = earlier(target, points.txn)
      if (gc > points.gc) yield* raise({ gc })
      return points.gc
    })

    const holders = new Holders()
    const onReport = Effect.fnUntraced(function* (
      resolvedTs: bigint,
      report: pdpb.GcReport,
      historyMs: number
    ): Effect.fn.Return<pdpb.GcOrders, SchedulerError> {
      const nowMs = tso.settledMs()
      const gcLifeTimeMs = Math.ceil(Math.min(nowMs, Math.max(historyMs, Math.min(historyMsMin, nowMs - openedMs + 1))))
      const lives = { gcLifeTimeMs, gcHoldMaxMs: defaultSchedulerConfig.gcHoldMaxMs }
      holders.note(report, tso.nowMs(), lives, nowMs)
      const ts = belowBarriers(holders.limit(nowMs, lives).ts)
      // An idle store's resolved timestamp stops at the persisted timestamp limit. Advance the safe point to that limit
      // even if this is less than a full step.
      const isLastStep = physicalMsOf(ts) === physicalMsOf(resolvedTs) && physicalMsOf(ts) > physicalMsOf(points.gc)
      if (hasOldVersions(nowMs, foundedMs, lives) && (isLastStep || isStep(points.gc, ts, lives))) {
        // The new safe point need not be written now, because the store's Raft log records the safe point of each
        // delete. The record that turns automatic GC on is needed if the directory later becomes the first node of a
        // cluster.
        yield* points.raise({ gc: ts }, (next) =>
          Effect.sync(() => {
            unsaved = [...commandsOf(next), automaticCommand(foundedMs)]
          })
        )
      }
      const safePoints = [{ keyspaceId: KEYSPACE_ID_NONE, ts: points.gc }]
      const intervalMs = Math.floor(stepMsOf(historyMs))
      // The only store has no followers, and its backup asks it directly.
      return { safePoints, isImmediate: true, intervalMs, hasBackup: false, ...lockOrders(nowMs, lives) }
    })

    let lastTs = 0n
    const issue = ({ logical, physical }: Timestamp): bigint => {
      const ts = composeTimestamp(physical, logical)
      if (ts > lastTs) lastTs = ts
      return ts
    }
    const savedTimestamp = (): bigint | undefined => {
      const ts = tso.nextSaved()
      return ts && issue(ts)
    }
    let prewriteTs = 0n
    const restore = yield* trackRestore(makeBackupState(log, (...hold) => changing.withPermit(setBarrier(...hold))))

    return {
      clusterId,
      time: tso,
      updateBackupState: restore.update,
      isRestoring: restore.isUnfinished,
      collecting: (historyMs) => (_storeId, ts, report) => changing.withPermit(onReport(ts, report, historyMs())),
      timestampUnsafe: () => {
        const ts = tso.nextUnsafe(1)
        return ts && issue(ts)
      },
      prewriteTimestamp: () => {
        prewriteTs = lastTs > prewriteTs ? lastTs : (savedTimestamp() ?? lastTs)
        return prewriteTs
      },
      advanceTxnSafePoint: (target) => changing.withPermit(advanceTxnSafePoint(target)),
      advanceGcSafePoint: (target) => changing.withPermit(advanceGcSafePoint(target)),
      client: {
        clusterId: Effect.succeed(clusterId),
        isBootstrapped: Effect.sync(() => bootstrapped),
        bootstrap,
        allocId: ids.alloc(1),
        timestamp: Effect.map(tso.next(1), issue),
        savedTimestamp,
        gcSafePoint: Effect.sync(() => points.gc),
        // Drop the store's `run`, which a cluster uses to detect a directory that was restored from a copy. This
        // scheduler is copied together with its store, so it could not detect that.
        putStore: (next) =>
          Effect.sync(() => {
            store = { ...next, run: undefined }
          }),
        getStore: (id) =>
          Effect.suspend(() =>
            store?.id === id
              ? Effect.succeed(store)
              : Effect.fail(schedulerError("notFound", `there is no store ${id}`))
          ),
        getAllStores: Effect.sync(() => (store === undefined ? [] : [store])),
        storeHeartbeat: () => Effect.undefined,
        regionHeartbeat: () => {},
        operatorSteps: () => Stream.never,
        askBatchSplit: (region, count) => allocSplitIds(ids, region, count),
        reportBatchSplit: () => Effect.void,
        getRegionById: (id: RegionId) => Effect.sync(() => firstIf(first?.id === id)),
        getRegion: () => Effect.sync(() => firstIf(true))
      }
    }
  }
)
