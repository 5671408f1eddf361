/** The service `recoverypb.Recovery`: for `ctl unsafe`, when regions have lost their quorum for good. */
import type { RecoveryAnswer, RecoveryRequest, RouterService, SchedulerClientService } from "@reefkv/core"
import { type Binding, GrpcCode, GrpcError, makeEffectBinder } from "@reefkv/rpc"
import { type ClusterId, copyBytes, metapb, recoverypb, services } from "@reefkv/wire"
import { Effect, type Scope } from "effect"

const { RecoveryResponse } = recoverypb
const { methods } = services.Recovery

const responseOf = (answer: RecoveryAnswer): recoverypb.RecoveryResponse =>
  answer._tag === "Recovered"
    ? RecoveryResponse.create({ region: answer.region })
    : RecoveryResponse.create({ refusal: answer.reason, isTemporary: answer.isTemporary })

export const recoveryBindings = Effect.fnUntraced(function* (parts: {
  readonly clusterId: ClusterId
  readonly router: RouterService
  readonly scheduler: Pick<SchedulerClientService, "allocId">
}): Effect.fn.Return<ReadonlyArray<Binding>, never, Scope.Scope> {
  const { clusterId, router, scheduler } = parts
  const binder = yield* makeEffectBinder()
  /**
   * Runs a recovery request. Unlike ordinary requests, it must carry the right cluster id, because the change cannot be
   * undone.
   */
  const recover = (named: ClusterId, request: Effect.Effect<RecoveryRequest, GrpcError>) =>
    named === clusterId
      ? Effect.map(Effect.flatMap(request, router.recover), responseOf)
      : Effect.fail(
          new GrpcError({ code: GrpcCode.failedPrecondition, message: `this store belongs to cluster ${clusterId}` })
        )
  const newId = Effect.mapError(
    scheduler.allocId,
    ({ message }) => new GrpcError({ code: GrpcCode.unavailable, message: `no id from the scheduler: ${message}` })
  )
  return [
    binder.unary(
      methods.KeepReplica,
      ({ clusterId: named, endKey, epoch, needsNewId, nextEpoch, regionId, startKey, term, unusablePeerIds }) =>
        recover(
          named,
          Effect.map(
            needsNewId ? Effect.all({ regionId: newId, peerId: newId }) : Effect.succeed(undefined),
            (newIds) => ({
              type: "keepAlone",
              newIds,
              regionId,
              epoch: epoch ?? metapb.RegionEpoch.create(),
              next: nextEpoch ?? metapb.RegionEpoch.create(),
              term,
              unusablePeerIds,
              within: { startKey: copyBytes(startKey), endKey: copyBytes(endKey) }
            })
          )
        )
    ),
    binder.unary(methods.DiscardReplica, ({ clusterId: named, epoch, peerId, regionId }) =>
      recover(named, Effect.succeed({ type: "discard", regionId, peerId, epoch: epoch ?? metapb.RegionEpoch.create() }))
    ),
    binder.unary(methods.CreateRegion, ({ clusterId: named, endKey, startKey, version }) =>
      recover(
        named,
        Effect.map(Effect.all([newId, newId]), ([id, peerId]) => ({
          type: "createEmpty",
          region: metapb.Region.create({
            id,
            startKey: copyBytes(startKey),
            endKey: copyBytes(endKey),
            regionEpoch: { confVer: 1, version },
            peers: [metapb.Peer.create({ id: peerId, storeId: router.storeId() })]
          })
        }))
      )
    )
  ]
})
