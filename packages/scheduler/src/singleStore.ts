/**
 * The scheduler of a store that will never have another one, as in an embedded database. It gives ids, timestamps and
 * safe points, and keeps them in the records of records/persist.ts. There is nothing to place or to balance, so it has no
 * timers, and it does not track the regions: the store itself knows them.
 *
 * Its safe points follow the same rules as those of a cluster (gc/SafePoints.ts, gc/Holders.ts), with these differences:
 *
 * - The life time is the history that the program wants. The only barriers are the holds of continuous backups.
 * - GC is always automatic: also after a program has moved the safe point, and in a directory of an earlier release.
 * - A target for the GC safe point is lowered to the txn safe point, where a cluster refuses it.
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
import { allocSplitIds, makeIdAllocator } from "./records/IdAllocator.ts"
import { identify } from "./records/identity.ts"
import { type Command, makeCommandLog } from "./records/persist.ts"
import { verifiedIds } from "./records/verifyRecords.ts"
import { makeTso, type Timestamp, type Tso } from "./time/Tso.ts"

/** Ids that are reserved with one write. */
const idStep = 1_000
/** The maximum lead of the persisted timestamp limit, in milliseconds. After a crash `ready` waits for it. */
const timestampStepMs = 1_000

/** A transaction that began in this process can read for this long, however short the history is. */
const historyMsMin = 1_000

export interface SingleStoreScheduler {
  readonly clusterId: ClusterId
  /** The client for the store. */
  readonly client: LocalSchedulerClient
  /** Returns undefined if it would have to wait. The caller then uses `client.timestamp`. */
  readonly timestampUnsafe: () => bigint | undefined
  /**
   * The highest timestamp that was issued since the start, for a prewrite to commit above. It never needs the disk.
   * If the previous prewrite got that one, a new one is issued: a watch cannot resume between commits of one timestamp.
   */
  readonly prewriteTimestamp: () => bigint
  /** The clock of the timestamps. The owner calls `ready` first, `checkClock` at intervals, and `close` last. */
  readonly time: Pick<
    Tso,
    "nowMs" | "aheadMs" | "ready" | "checkClock" | "close" | "raise" | "startLimitMs" | "limitMs"
  >
  /**
   * No transaction may read below the txn safe point, and versions that are only visible below the GC safe point may be
   * deleted. Neither ever falls. Both functions return their safe point after the call.
   */
  readonly advanceTxnSafePoint: (target: bigint) => Effect.Effect<bigint, SchedulerError>
  readonly advanceGcSafePoint: (target: bigint) => Effect.Effect<bigint, SchedulerError>
  readonly updateBackupState: UpdateBackupState
  /** A `reportResolved` for the client. With it both safe points follow the time, `historyMs` behind it. */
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
    // A new store has used no id, and its start must not wait for a check.
    const ids = persisted.bootstrapped
      ? verifiedIds(storedIds, engine, () => clock.currentTimeMillisUnsafe())
      : storedIds
    /** Safe points that are raised only in memory. They are written with the next limit of timestamps, at the latest by `close`. */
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
      // The reports of an idle store stay at the timestamp limit. So the step to that limit is taken even if it is
      // short.
      const isLastStep = physicalMsOf(ts) === physicalMsOf(resolvedTs) && physicalMsOf(ts) > physicalMsOf(points.gc)
      if (hasOldVersions(nowMs, foundedMs, lives) && (isLastStep || isStep(points.gc, ts, lives))) {
        // This needs no write, because the store's Raft log has the safe point of each delete. The record of automatic GC is for
        // the case that the directory becomes the first node of a cluster.
        yield* points.raise({ gc: ts }, (next) =>
          Effect.sync(() => {
            unsaved = [...commandsOf(next), automaticCommand(foundedMs)]
          })
        )
      }
      const safePoints = [{ keyspaceId: KEYSPACE_ID_NONE, ts: points.gc }]
      const intervalMs = Math.floor(stepMsOf(historyMs))
      return { safePoints, isImmediate: true, intervalMs, ...lockOrders(nowMs, lives) }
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

    return {
      clusterId,
      time: tso,
      updateBackupState: makeBackupState(log, (...hold) => changing.withPermit(setBarrier(...hold))),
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
        // This scheduler is copied with its store, so it cannot detect a restored copy, and needs no record of the run.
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
        storeHeartbeat: () => Effect.void,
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
