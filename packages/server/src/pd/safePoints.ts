/**
 * Safe points of garbage collection: the GC safe point, the service safe points that limit it, and the newer txn safe
 * point with its barriers.
 */

import type { Binding } from "@reefkv/rpc"
import { idOfKeyspace, nullKeyspaceId, schedulerError } from "@reefkv/scheduler"
import { keyspacepb, pdpb, restoreRecordName, services } from "@reefkv/wire"
import { Effect } from "effect"
import { whyKeptOut, withoutOwnMark } from "./ClientGate.ts"
import { type PdContext, pdUnary } from "./pdCall.ts"

export const safePointBindings = (pd: PdContext): ReadonlyArray<Binding> => {
  const { scheduler } = pd
  const { methods } = services.PD
  const utf8 = new TextEncoder()
  const text = new TextDecoder()
  return [
    pdUnary(pd, methods.GetGCSafePoint, () => Effect.map(scheduler.gcSafePoint, (safePoint) => ({ safePoint }))),
    pdUnary(pd, methods.UpdateGCSafePoint, (request) =>
      scheduler.updateGcSafePoint(request.safePoint).pipe(Effect.map((newSafePoint) => ({ newSafePoint })))
    ),
    pdUnary(pd, methods.UpdateServiceGCSafePoint, (request) =>
      scheduler.updateServiceGcSafePoint(text.decode(request.serviceId), request.ttl, request.safePoint).pipe(
        Effect.map((smallest) => ({
          serviceId: utf8.encode(smallest.serviceId),
          ttl: smallest.ttlSeconds,
          minSafePoint: smallest.minSafePoint
        }))
      )
    ),
    pdUnary(pd, methods.UpdateBackupState, (request) => {
      const update = scheduler.updateBackupState
      if (update === undefined)
        return Effect.fail(schedulerError("refused", "this scheduler keeps no state of backups"))
      if (request.remove.includes(restoreRecordName())) {
        return Effect.tap(update(request), () => Effect.sync(() => pd.gate.onRestoreEnds?.()))
      }
      if (!request.namesOnly || whyKeptOut(pd.gate, request.header) === undefined) return update(request)
      return Effect.map(update({ ...request, namesOnly: false }), ({ records }) => ({
        records: withoutOwnMark(records)
      }))
    }),
    pdUnary(pd, methods.GetGCState, (request) =>
      Effect.gen(function* () {
        const gcState = yield* scheduler.getGcState(request.keyspaceScope)
        const barriers = request.includeGlobalGcBarriers ? yield* scheduler.globalGcBarriers : undefined
        return {
          gcState: request.excludeGcBarriers ? { ...gcState, gcBarriers: [] } : gcState,
          globalGcBarriers: barriers === undefined ? undefined : { barriers: [...barriers] }
        }
      })
    ),
    pdUnary(pd, methods.GetAllKeyspacesGCStates, (request) =>
      Effect.gen(function* () {
        // The cluster's state is returned under the null keyspace. A keyspace without keyspace-level GC gets an entry
        // with only its scope.
        const gcState = yield* scheduler.getGcState(scopeOf(nullKeyspaceId))
        const enabled = (yield* scheduler.keyspaces.all).filter(
          ({ state }) => state === keyspacepb.KeyspaceState.ENABLED
        )
        const found = yield* Effect.forEach(enabled, (keyspace) =>
          scheduler.getGcState(scopeOf(idOfKeyspace(keyspace)))
        )
        const others = found.map((state) =>
          state.isKeyspaceLevelGc ? state : pdpb.GCState.create({ keyspaceScope: state.keyspaceScope })
        )
        const barriers = request.excludeGlobalGcBarriers ? [] : yield* scheduler.globalGcBarriers
        return {
          gcStates: [gcState, ...others].map((state) =>
            request.excludeGcBarriers ? { ...state, gcBarriers: [] } : state
          ),
          globalGcBarriers: [...barriers]
        }
      })
    ),
    pdUnary(pd, methods.AdvanceTxnSafePoint, ({ keyspaceScope, target }) =>
      scheduler.advanceTxnSafePoint(target, idIn(keyspaceScope))
    ),
    pdUnary(pd, methods.AdvanceGCSafePoint, ({ keyspaceScope, target }) =>
      scheduler.advanceGcSafePoint(target, idIn(keyspaceScope))
    ),
    pdUnary(pd, methods.SetGCBarrier, (request) =>
      Effect.map(
        scheduler.setGcBarrier(request.barrierId, request.barrierTs, request.ttlSeconds, {
          global: false,
          keyspaceId: idIn(request.keyspaceScope)
        }),
        (newBarrierInfo) => ({ newBarrierInfo })
      )
    ),
    pdUnary(pd, methods.DeleteGCBarrier, (request) =>
      Effect.map(
        scheduler.deleteGcBarrier(request.barrierId, { global: false, keyspaceId: idIn(request.keyspaceScope) }),
        (deletedBarrierInfo) => ({
          deletedBarrierInfo
        })
      )
    ),
    pdUnary(pd, methods.SetGlobalGCBarrier, (request) =>
      Effect.map(
        scheduler.setGcBarrier(request.barrierId, request.barrierTs, request.ttlSeconds, { global: true }),
        (newBarrierInfo) => ({ newBarrierInfo })
      )
    ),
    pdUnary(pd, methods.DeleteGlobalGCBarrier, (request) =>
      Effect.map(scheduler.deleteGcBarrier(request.barrierId, { global: true }), (deletedBarrierInfo) => ({
        deletedBarrierInfo
      }))
    )
  ]
}

const idIn = (scope: pdpb.KeyspaceScope | undefined): number =>
  scope?.keyspace?.case === "keyspaceId" ? scope.keyspace.value : nullKeyspaceId

const scopeOf = (keyspaceId: number): pdpb.KeyspaceScope =>
  pdpb.KeyspaceScope.create({ keyspace: { case: "keyspaceId", value: keyspaceId } })
