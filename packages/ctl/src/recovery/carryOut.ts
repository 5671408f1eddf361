/** Carries out a recovery plan by calling the `recoverypb.Recovery` service of the stores. */
import { type GrpcChannel, makeGrpcChannel } from "@reefkv/grpc"
import { metapb, recoverypb, services } from "@reefkv/wire"
import { Effect } from "effect"
import { CtlError } from "../CtlError.ts"
import type { PdStore } from "../pdFormats.ts"
import type { Kept, Lost } from "./plan.ts"

const ANSWER_MS = 10_000
const { methods } = services.Recovery

/**
 * Undefined if the store made the change. Otherwise it holds the reason for the refusal and whether the refusal is
 * temporary.
 */
export type Outcome = { readonly reason: string; readonly isTemporary: boolean } | undefined

const outcomeOf = ({ isTemporary, refusal, region }: recoverypb.RecoveryResponse): Outcome =>
  region === undefined ? { reason: refusal, isTemporary } : undefined

export const makeRecovery = Effect.fnUntraced(function* (clusterId: bigint) {
  const channels = new Map<string, GrpcChannel>()
  const channelOf = Effect.fnUntraced(function* ({ store }: PdStore) {
    const channel = channels.get(store.address) ?? (yield* makeGrpcChannel(store.address))
    channels.set(store.address, channel)
    return channel
  })
  const silent = ({ store }: PdStore) =>
    Effect.mapError(
      ({ message }: { readonly message: string }) =>
        new CtlError({ message: `store ${store.id}, ${store.address}: ${message}`, reason: "unavailable" })
    )
  return {
    keep: Effect.fnUntraced(function* (store: PdStore, { epoch, nextEpoch, regionId, term }: Kept) {
      const channel = yield* channelOf(store)
      const request = recoverypb.KeepReplicaRequest.create({
        clusterId,
        regionId,
        epoch: metapb.RegionEpoch.create(epoch),
        nextEpoch: metapb.RegionEpoch.create(nextEpoch),
        term
      })
      const answer = yield* channel.unary(methods.KeepReplica, request, { timeoutMs: ANSWER_MS }).pipe(silent(store))
      return outcomeOf(answer)
    }),
    create: Effect.fnUntraced(function* (store: PdStore, { end, start, version }: Lost) {
      const channel = yield* channelOf(store)
      const request = recoverypb.CreateRegionRequest.create({
        clusterId,
        startKey: Buffer.from(start, "hex"),
        endKey: Buffer.from(end, "hex"),
        version
      })
      const answer = yield* channel.unary(methods.CreateRegion, request, { timeoutMs: ANSWER_MS }).pipe(silent(store))
      return outcomeOf(answer)
    })
  }
})
