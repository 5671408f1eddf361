/** Puts the parts of GC together, and returns the scheduler's methods that need them. */
import { pdpb } from "@reefkv/wire"
import { Effect } from "effect"
import { type SchedulerError, schedulerError } from "../common/SchedulerError.ts"
import type { SchedulerServiceShape } from "../contract/SchedulerService.ts"
import type { OwnEtcd } from "../etcd/EtcdService.ts"
import { makeKeyspaces } from "../keyspaces/Keyspaces.ts"
import type { Persisted } from "../records/persist.ts"
import type { Records } from "../records/Records.ts"
import { fromMemory, type Parts, whenBootstrapped } from "../state/Parts.ts"
import type { Tso } from "../time/Tso.ts"
import { makeAutomaticGc } from "./AutomaticGc.ts"
import { makeBackupState } from "./backupState.ts"
import { type GcStateService, gcWorker } from "./GcState.ts"
import { loadGcRecords } from "./gcRecords.ts"
import { guardedEtcd } from "./guardedEtcd.ts"
import { makeResolvedReports } from "./resolvedReports.ts"
import { makeScopes } from "./Scopes.ts"
import { areInOrder } from "./TimestampRanges.ts"
import { trackRestore } from "./trackRestore.ts"

export const makeGcMethods = Effect.fnUntraced(function* (
  parts: Parts,
  from: { readonly tso: Tso; readonly etcd: OwnEtcd; readonly persisted: Persisted; readonly records: Records }
) {
  const { etcd, persisted, tso } = from
  const { log } = parts
  const records = yield* loadGcRecords(log)
  const keyspaces = yield* makeKeyspaces(from.records).all
  const scopes = yield* makeScopes({ log, tso, etcd, persisted, records, keyspaces })
  const automatic = makeAutomaticGc(parts, tso, etcd, scopes, records)
  const resolved = makeResolvedReports(parts, records.resolvedTs)
  const { cluster } = scopes

  const move = <A>(
    id: number | undefined,
    ts: bigint,
    run: (state: GcStateService) => Effect.Effect<A, SchedulerError>
  ) =>
    whenBootstrapped(parts, () =>
      Effect.flatMap(scopes.toMove(id), (state) => Effect.andThen(automatic.beforeMove(state, ts), run(state)))
    )
  const barriersOf = ({
    global,
    keyspaceId
  }: {
    readonly global: boolean
    readonly keyspaceId?: number | undefined
  }) => (global ? (["global-barrier", cluster] as const) : (["barrier", scopes.of(keyspaceId)] as const))

  const setBackupHold = Effect.fnUntraced(function* (id: string, ts: bigint, ttlSeconds: bigint) {
    const { minSafePoint } = yield* cluster.updateService(id, ttlSeconds, ts)
    if (ttlSeconds > 0n && minSafePoint > ts) yield* cluster.updateService(id, ttlSeconds, minSafePoint)
  })

  const restore = yield* trackRestore(makeBackupState(log, setBackupHold))

  const methods = {
    gcSafePoint: fromMemory(parts, cluster.gcSafePoint),
    updateGcSafePoint: (ts) => move(undefined, ts, (state) => state.updateGcSafePoint(ts)),
    updateServiceGcSafePoint: (id, ttl, ts) =>
      move(undefined, id === gcWorker && ttl > 0n ? ts : 0n, (state) => state.updateService(id, ttl, ts)),
    serviceSafePoints: Effect.sync(cluster.services),
    getGcState: (scope) =>
      fromMemory(parts, () =>
        scopes.of(scope?.keyspace?.case === "keyspaceId" ? scope.keyspace.value : undefined).state(scope)
      ),
    globalGcBarriers: fromMemory(parts, () =>
      cluster.barriers("global-barrier").map((one) => pdpb.GlobalGCBarrierInfo.create(one))
    ),
    advanceTxnSafePoint: (target, id) => move(id, target, (state) => state.advanceTxnSafePoint(target)),
    advanceGcSafePoint: (target, id) => move(id, target, (state) => state.advanceGcSafePoint(target)),
    setGcBarrier: (id, ts, ttl, options) =>
      whenBootstrapped(parts, () => {
        const [kind, state] = barriersOf(options)
        return state.setBarrier(kind, id, ts, ttl)
      }),
    deleteGcBarrier: (id, options) =>
      whenBootstrapped(parts, () => {
        const [kind, state] = barriersOf(options)
        return state.deleteBarrier(kind, id)
      }),
    updateBackupState: restore.update,
    collection: Effect.sync(automatic.status),
    forgetGcMover: automatic.forgetMover,
    reportResolvedTs: Effect.fnUntraced(function* (storeId, ts, report) {
      if (report !== undefined && !areInOrder(report.ranges)) {
        return yield* schedulerError("refused", `the resolved ranges of store ${storeId} are not in order`)
      }
      yield* resolved.report(storeId, ts, report?.ranges)
      return report && (yield* automatic.onReport(storeId, report))
    }),
    resolvedTimestamps: resolved.timestamps,
    etcd: guardedEtcd(etcd, scopes, automatic.beforeMove),
    keyspaces: makeKeyspaces(from.records, scopes.create, parts.keyspaceIds.checkUnused)
  } satisfies Partial<SchedulerServiceShape>
  return { methods, automatic, isHalfRestored: restore.isUnfinished }
})
