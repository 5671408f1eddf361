/**
 * The safe points of a cluster or a keyspace, and the operations that clients of PD can perform on them. SafePoints.ts
 * has the basic rules. Each change is persisted before it is answered.
 *
 * A client raises the txn safe point first, and the GC safe point after it. The txn safe point is limited by barriers,
 * and by the start timestamps of running transactions, which TiDB servers write to etcd.
 *
 * Older clients use service safe points instead: the service safe point of `gc_worker` is the txn safe point, and every
 * other service safe point is a barrier. Even older clients raise only the GC safe point. The txn safe point is then
 * raised with it, because deleted versions must not be read.
 *
 * A keyspace can have safe points of its own: see gc/Scopes.ts. Source: PD `pkg/gc/gc_state_manager.go`.
 */

import { type etcdserverpb, pdpb } from "@reefkv/wire"
import { Effect, type Semaphore } from "effect"
import { earlier, later } from "../common/later.ts"
import { type SchedulerError, schedulerError } from "../common/SchedulerError.ts"
import type { SchedulerServiceShape, ServiceSafePoint } from "../contract/SchedulerService.ts"
import type { EtcdRefusal } from "../etcd/EtcdRefusal.ts"
import { nullKeyspaceId } from "../keyspaces/Keyspaces.ts"
import type { Command, CommandLog, GcHold, GcHoldKind, Persisted } from "../records/persist.ts"
import type { Tso } from "../time/Tso.ts"
import { isBinding, isLogHold } from "./backupState.ts"
import type { ScopeCommands } from "./gcRecords.ts"
import { refuseFuture, SafePoints, type SafePointTarget } from "./SafePoints.ts"
import { type SavedSafePoint, safePointIn } from "./savedSafePoint.ts"

/** The service id of the garbage collector itself. No barrier can have this id. */
export const gcWorker = "gc_worker"
/**
 * True for the service id of a backup by TiDB's BR or by `ctl backup`. A backup's service safe point is a global
 * barrier, which holds back GC in all keyspaces.
 */
const isBackup = (serviceId: string): boolean => serviceId === "native_br" || serviceId.startsWith("reefkv-backup-")
/** The maximum number of barriers of each kind. */
const gcHoldsMax = 1_024
const ttlForever = 2n ** 63n - 1n

/** The oldest running transaction, as TiDB servers report it. */
export interface ReportedStart {
  readonly server: string
  readonly startTs: bigint
}

export interface GcStateService {
  gcSafePoint(): bigint
  txnSafePoint(): bigint
  /** The lowest barrier that has not expired, global barriers included. */
  lowestBarrier(): GcHold | undefined
  /** True if a continuous backup has a hold that has not expired. */
  hasLogHold(): boolean
  /**
   * Raises both safe points as far towards `target` as barriers allow. The caller must ensure that no lock is older
   * than `target`.
   */
  advanceBoth(target: bigint): Effect.Effect<void, SchedulerError>
  updateGcSafePoint(ts: bigint): Effect.Effect<bigint, SchedulerError>
  advanceGcSafePoint(target: bigint): ReturnType<SchedulerServiceShape["advanceGcSafePoint"]>
  advanceTxnSafePoint(target: bigint): ReturnType<SchedulerServiceShape["advanceTxnSafePoint"]>
  /**
   * Handles a client's put of the etcd key that mirrors the txn safe point, and advances the safe point to the new
   * value. A lower value leaves the safe point unchanged. A value that is in the future, or that a barrier forbids, is
   * refused, because the client would otherwise go on to delete versions.
   */
  putSaved(request: etcdserverpb.PutRequest): Effect.Effect<etcdserverpb.PutResponse, EtcdRefusal | SchedulerError>
  /**
   * Sets the etcd key that mirrors the txn safe point to the persisted safe point. Runs at startup, because the two can
   * differ if an earlier release wrote them separately.
   */
  readonly repairSaved: Effect.Effect<void>
  readonly updateService: SchedulerServiceShape["updateServiceGcSafePoint"]
  services(): ReadonlyArray<ServiceSafePoint>
  barriers(kind: GcHoldKind): ReadonlyArray<pdpb.GCBarrierInfo>
  setBarrier(
    kind: GcHoldKind,
    id: string,
    ts: bigint,
    ttlSeconds: bigint
  ): Effect.Effect<pdpb.GCBarrierInfo, SchedulerError>
  deleteBarrier(kind: GcHoldKind, id: string): Effect.Effect<pdpb.GCBarrierInfo | undefined, SchedulerError>
  state(scope: pdpb.KeyspaceScope | undefined): pdpb.GCState
}

const whyNotBarrierId = (id: string): string | undefined => {
  if (id === "") return "a barrier needs an id"
  return id === gcWorker ? `${gcWorker} is the garbage collector: no barrier can have this id` : undefined
}

/** What the states of the cluster and of all keyspaces have in common. */
export interface SharedGc {
  readonly log: CommandLog
  readonly tso: Tso
  /**
   * Serializes changes. Each change is validated against the state before its write, and updates that state only after
   * the write.
   */
  readonly changing: Semaphore.Semaphore
  /** The global barriers by id. Only the cluster's GC state changes this map. */
  readonly globalBarriers: Map<string, GcHold>
  readonly highestTxnSafePoint: () => bigint
}

export interface GcScope {
  readonly isCluster: boolean
  readonly commands: ScopeCommands
  readonly from: Pick<Persisted, "gcSafePoint" | "txnSafePoint" | "gcHolds">
  readonly oldestStart: Effect.Effect<ReportedStart | undefined, SchedulerError>
  readonly saved: SavedSafePoint
}

export const makeGcState = (
  { changing, globalBarriers, highestTxnSafePoint, log, tso }: SharedGc,
  { commands, from: persisted, isCluster, oldestStart, saved }: GcScope
): GcStateService => {
  const points = new SafePoints(persisted)
  const holds: Record<GcHoldKind, Map<string, GcHold>> = {
    barrier: new Map(persisted.gcHolds.barrier.map((hold) => [hold.id, hold])),
    "global-barrier": globalBarriers
  }
  const now = (): number => tso.nowMs()
  const startedMs = now()
  const live = (kind: GcHoldKind): Array<GcHold> =>
    [...holds[kind].values()].filter((hold) => isBinding(hold, tso.settledMs(), startedMs))
  const expiry = (ttlSeconds: bigint): number =>
    ttlSeconds >= ttlForever / 1_000n ? Number.POSITIVE_INFINITY : now() + Number(ttlSeconds) * 1_000
  const ttlOf = (hold: GcHold): bigint =>
    Number.isFinite(hold.expiresUnixMs)
      ? BigInt(Math.max(1, Math.ceil((hold.expiresUnixMs - now()) / 1_000)))
      : ttlForever
  const infoOf = (hold: GcHold): pdpb.GCBarrierInfo =>
    pdpb.GCBarrierInfo.create({ barrierId: hold.id, barrierTs: hold.ts, ttlSeconds: ttlOf(hold) })

  const putHold = Effect.fnUntraced(function* (kind: GcHoldKind, hold: GcHold) {
    const expired = [...holds[kind].values()].filter((other) => !isBinding(other, tso.settledMs(), startedMs))
    if (!holds[kind].has(hold.id) && holds[kind].size - expired.length >= gcHoldsMax) {
      return yield* schedulerError("refused", `there are already ${gcHoldsMax} of kind ${kind}: delete some first`)
    }
    const gone = expired.map((other) => commands.holdGone(kind, other.id))
    yield* log.write([...gone, commands.hold(kind, hold)], { sync: true })
    for (const other of expired) holds[kind].delete(other.id)
    holds[kind].set(hold.id, hold)
  })
  const dropHold = Effect.fnUntraced(function* (kind: GcHoldKind, id: string) {
    if (!holds[kind].has(id)) return
    yield* log.write([commands.holdGone(kind, id)], { sync: true })
    holds[kind].delete(id)
  })

  const save = (target: SafePointTarget, others: ReadonlyArray<Command> = []) =>
    Effect.catchTag(
      points.raise(target, ({ txn }) => saved.write(txn, others)),
      "EtcdRefusal",
      ({ reason }) =>
        Effect.fail(schedulerError("unavailable", `the txn safe point could not be written to its etcd key: ${reason}`))
    )
  const raiseBoth = (ts: bigint) => Effect.asVoid(save({ gc: ts }, [commands.gcSafePoint(ts)]))

  /** How far the txn safe point may advance towards `target`, and what holds it back. */
  const allowedTowards = Effect.fnUntraced(function* (target: bigint) {
    let newTxnSafePoint = target
    let blockerId = ""
    let blockerDescription = ""
    const limit = (kind: string, id: string, ts: bigint): void => {
      if (ts >= newTxnSafePoint) return
      newTxnSafePoint = ts
      blockerId = id
      blockerDescription = `${kind} ${id} at ${ts}`
    }
    for (const { id, ts } of live("barrier")) limit("barrier", id, ts)
    const oldest = yield* oldestStart
    if (oldest !== undefined) limit("transaction of TiDB server", oldest.server, oldest.startTs)
    for (const { id, ts } of live("global-barrier")) limit("global barrier", id, ts)
    // Never return less than the current safe point. A transaction may have been reported, or a barrier set, after the
    // safe point had passed its timestamp.
    return { newTxnSafePoint: later(newTxnSafePoint, points.txn), blockerDescription, blockerId }
  })

  const advanceTxnSafePoint = Effect.fnUntraced(function* (target: bigint) {
    yield* refuseFuture(target, tso.physicalMs())
    const oldTxnSafePoint = points.txn
    if (target < oldTxnSafePoint) {
      return yield* schedulerError("refused", `the txn safe point is ${oldTxnSafePoint} and cannot fall to ${target}`)
    }
    const allowed = yield* allowedTowards(target)
    if (allowed.newTxnSafePoint > oldTxnSafePoint) yield* save({ txn: allowed.newTxnSafePoint })
    return { oldTxnSafePoint, ...allowed }
  })

  const putSaved = Effect.fnUntraced(function* (request: etcdserverpb.PutRequest) {
    const target = yield* safePointIn(request)
    yield* refuseFuture(target, tso.physicalMs())
    const { blockerDescription, newTxnSafePoint } = yield* allowedTowards(target)
    if (newTxnSafePoint < target) {
      return yield* schedulerError("refused", `the txn safe point cannot advance to ${target}: ${blockerDescription}`)
    }
    return yield* points.raise({ txn: newTxnSafePoint }, ({ txn }) => saved.write(txn, [], request))
  })

  /** The lowest timestamp that a new barrier can hold. */
  const floorOf = (kind: GcHoldKind): bigint => (kind === "barrier" ? points.txn : highestTxnSafePoint())

  const setBarrier = Effect.fnUntraced(function* (kind: GcHoldKind, id: string, ts: bigint, ttlSeconds: bigint) {
    const wrong = whyNotBarrierId(id)
    if (wrong !== undefined) return yield* schedulerError("refused", wrong)
    if (ttlSeconds <= 0n) return yield* schedulerError("refused", `a barrier's TTL must be positive, got ${ttlSeconds}`)
    if (ts < floorOf(kind)) {
      return yield* schedulerError(
        "refused",
        `barrier ${id} at ${ts} is behind the txn safe point ${floorOf(kind)}: its versions may be deleted already`
      )
    }
    const hold: GcHold = { id, ts, expiresUnixMs: expiry(ttlSeconds) }
    yield* putHold(kind, hold)
    return infoOf(hold)
  })

  return {
    gcSafePoint: () => points.gc,
    txnSafePoint: () => points.txn,
    lowestBarrier: () => [...live("barrier"), ...live("global-barrier")].sort((a, b) => Number(a.ts - b.ts))[0],
    hasLogHold: () => live("global-barrier").some(isLogHold),
    advanceBoth: (target) =>
      changing.withPermit(
        Effect.flatMap(allowedTowards(target), ({ newTxnSafePoint }) => {
          const ts = earlier(newTxnSafePoint, target)
          return ts > points.gc ? raiseBoth(ts) : Effect.void
        })
      ),
    updateGcSafePoint: (ts) =>
      changing.withPermit(
        Effect.gen(function* () {
          if (ts <= points.gc) return points.gc
          yield* refuseFuture(ts, tso.physicalMs())
          yield* raiseBoth(ts)
          return ts
        })
      ),
    advanceGcSafePoint: (target) =>
      changing.withPermit(
        Effect.gen(function* () {
          const oldGcSafePoint = points.gc
          if (target < oldGcSafePoint) {
            return yield* schedulerError(
              "refused",
              `the GC safe point is ${oldGcSafePoint} and cannot fall to ${target}`
            )
          }
          if (target > points.txn) {
            return yield* schedulerError(
              "refused",
              `the GC safe point cannot pass the txn safe point ${points.txn}: advance that one first (asked for ${target})`
            )
          }
          yield* points.raise({ gc: target }, ({ gc }) => log.write([commands.gcSafePoint(gc)], { sync: true }))
          return { oldGcSafePoint, newGcSafePoint: target }
        })
      ),
    advanceTxnSafePoint: (target) =>
      changing.withPermit(Effect.map(advanceTxnSafePoint(target), ({ blockerId: _, ...result }) => result)),
    putSaved: (request) => changing.withPermit(putSaved(request)),
    repairSaved: Effect.gen(function* () {
      if (!(yield* saved.is(points.txn))) yield* save({ txn: points.txn })
    }).pipe(
      // Only log the failure, so that a scheduler with a full disk still starts. The next advance of the safe point
      // writes the key.
      Effect.catch(({ message }) => Effect.logWarning(`the etcd key of the txn safe point is out of date: ${message}`))
    ),
    updateService: (serviceId, ttlSeconds, safePoint) =>
      changing.withPermit(
        Effect.gen(function* () {
          if (serviceId === "") return yield* schedulerError("refused", "a service needs an id")
          const smallest = (id = gcWorker) => ({ serviceId: id, ttlSeconds: ttlForever, minSafePoint: points.txn })
          if (serviceId === gcWorker) {
            if (ttlSeconds < ttlForever) {
              return yield* schedulerError("refused", `${gcWorker} never expires: its TTL must be ${ttlForever}`)
            }
            // A request with a lower safe point only reads the current one. PD now rejects such a request, but accepted
            // it when this call was in use.
            if (safePoint <= points.txn) return smallest()
            const { blockerId, newTxnSafePoint } = yield* advanceTxnSafePoint(safePoint)
            return smallest(newTxnSafePoint === safePoint ? gcWorker : blockerId)
          }
          const kind = isBackup(serviceId) ? "global-barrier" : "barrier"
          if (ttlSeconds <= 0n) yield* dropHold(kind, serviceId)
          // A safe point that is too low is not stored. The caller can tell, because the answer has a higher safe
          // point.
          else if (safePoint >= floorOf(kind)) yield* setBarrier(kind, serviceId, safePoint, ttlSeconds)
          // An earlier release stored the safe point of `ctl backup` as a plain barrier.
          if (kind === "global-barrier") yield* dropHold("barrier", serviceId)
          return { ...smallest(), minSafePoint: floorOf(kind) }
        })
      ),
    services: () => [
      { serviceId: gcWorker, safePoint: points.txn, expiresUnixMs: Number.POSITIVE_INFINITY },
      ...[...live("barrier"), ...live("global-barrier")].map((hold) => ({
        serviceId: hold.id,
        safePoint: hold.ts,
        expiresUnixMs: hold.expiresUnixMs
      }))
    ],
    barriers: (kind) => live(kind).map(infoOf),
    setBarrier: (kind, id, ts, ttlSeconds) => changing.withPermit(setBarrier(kind, id, ts, ttlSeconds)),
    deleteBarrier: (kind, id) =>
      changing.withPermit(
        Effect.gen(function* () {
          const wrong = whyNotBarrierId(id)
          if (wrong !== undefined) return yield* schedulerError("refused", wrong)
          const hold = holds[kind].get(id)
          yield* dropHold(kind, id)
          return hold === undefined ? undefined : infoOf(hold)
        })
      ),
    state: (scope) =>
      pdpb.GCState.create({
        keyspaceScope: scope ?? pdpb.KeyspaceScope.create({ keyspace: { case: "keyspaceId", value: nullKeyspaceId } }),
        isKeyspaceLevelGc: !isCluster,
        txnSafePoint: points.txn,
        gcSafePoint: points.gc,
        gcBarriers: live("barrier").map(infoOf)
      })
  }
}
