/**
 * Safe points of garbage collection: the GC safe point, the service safe points that limit it, and the newer txn safe
 * point with its barriers.
 */

import type { Binding } from "@reefkv/grpc"
import { idOfKeyspace, KEYSPACE_ID_MAX, nullKeyspaceId, type SchedulerError, schedulerError } from "@reefkv/scheduler"
import { keyspacepb, pdpb, services } from "@reefkv/wire"
import { Effect } from "effect"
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
        // All keyspaces share one state, which is returned under the null keyspace. The others only say that they have none
        // of their own.
        const gcState = yield* scheduler.getGcState(scopeOf(nullKeyspaceId))
        const enabled = (yield* scheduler.keyspaces.all).filter(
          ({ state }) => state === keyspacepb.KeyspaceState.ENABLED
        )
        const others = enabled.map((keyspace) =>
          pdpb.GCState.create({ keyspaceScope: scopeOf(idOfKeyspace(keyspace)) })
        )
        const barriers = request.excludeGlobalGcBarriers ? [] : yield* scheduler.globalGcBarriers
        return {
          gcStates: [request.excludeGcBarriers ? { ...gcState, gcBarriers: [] } : gcState, ...others],
          globalGcBarriers: [...barriers]
        }
      })
    ),
    pdUnary(pd, methods.AdvanceTxnSafePoint, ({ keyspaceScope, target }) =>
      forAllKeyspaces(keyspaceScope, scheduler.advanceTxnSafePoint(target))
    ),
    pdUnary(pd, methods.AdvanceGCSafePoint, ({ keyspaceScope, target }) =>
      forAllKeyspaces(keyspaceScope, scheduler.advanceGcSafePoint(target))
    ),
    pdUnary(pd, methods.SetGCBarrier, (request) =>
      Effect.map(
        scheduler.setGcBarrier(request.barrierId, request.barrierTs, request.ttlSeconds, { global: false }),
        (newBarrierInfo) => ({ newBarrierInfo })
      )
    ),
    pdUnary(pd, methods.DeleteGCBarrier, (request) =>
      Effect.map(scheduler.deleteGcBarrier(request.barrierId, { global: false }), (deletedBarrierInfo) => ({
        deletedBarrierInfo
      }))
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

/**
 * Refuses an advance for one keyspace: it would delete versions that other keyspaces still read. PD refuses it too, unless the
 * keyspace has safe points of its own.
 */
const forAllKeyspaces = <A>(
  scope: pdpb.KeyspaceScope | undefined,
  advance: Effect.Effect<A, SchedulerError>
): Effect.Effect<A, SchedulerError> => {
  const id = scope?.keyspace?.case === "keyspaceId" ? scope.keyspace.value : nullKeyspaceId
  // PD takes every id above the largest one for "no keyspace".
  if (id > KEYSPACE_ID_MAX) return advance
  const message = `keyspace ${id} has no safe points of its own: advance those of the whole cluster, without a keyspace`
  return Effect.fail(schedulerError("refused", message))
}

const scopeOf = (keyspaceId: number): pdpb.KeyspaceScope =>
  pdpb.KeyspaceScope.create({ keyspace: { case: "keyspaceId", value: keyspaceId } })
