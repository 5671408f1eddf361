/**
 * Finds the GC safe points that apply to a client. A keyspace can have its own safe points, and otherwise the cluster's
 * apply.
 */
import { EMPTY, KEYSPACE_ID_DEFAULT, type KeyCodec, pdpb, services, splitKeyspace } from "@reefkv/wire"
import { Effect } from "effect"
import { KvError } from "../../contract/KvError.ts"
import type { PdClient } from "../../pd/PdClient.ts"
import type { Routing } from "../../routing/makeRouting.ts"

/**
 * On TiKV, a new timestamp or a safe point from PD is trusted for this long to mean that no needed version was
 * collected. So short transactions never ask PD for the safe point.
 */
export const trustedMs = 1_000

export type SafePoints = Pick<PdClient, "advanceTxnSafePoint" | "advanceGcSafePoint" | "gcSafePoint">

export const keyspaceIdOf = (codec: KeyCodec): number | undefined =>
  codec.api === "V2" ? splitKeyspace(codec.encodeKey(EMPTY))?.keyspaceId : undefined

export const scopeOf = (value: number) => pdpb.KeyspaceScope.create({ keyspace: { case: "keyspaceId", value } })

/** Returns the GC state of a keyspace, or undefined if the keyspace has no safe points of its own. */
export const ownGcState = (
  pd: PdClient,
  keyspaceId: number,
  deadlineMs: number
): Effect.Effect<pdpb.GCState | undefined, KvError> => {
  if (keyspaceId === KEYSPACE_ID_DEFAULT) return Effect.succeed(undefined)
  const request = pdpb.GetGCStateRequest.create({ keyspaceScope: scopeOf(keyspaceId), excludeGcBarriers: true })
  return pd.call(services.PD.methods.GetGCState, request, deadlineMs).pipe(
    Effect.map(({ gcState }) => (gcState?.isKeyspaceLevelGc === true ? gcState : undefined)),
    // An older PD does not have this method.
    Effect.catchIf(
      ({ reason }) => reason === "refused",
      () => Effect.succeed(undefined)
    )
  )
}

/** Returns the safe points of the client's keyspace, or undefined if the cluster's safe points apply. */
export const ownSafePoints = Effect.fnUntraced(function* (
  { codec, pd }: Routing,
  deadlineMs: number
): Effect.fn.Return<SafePoints | undefined, KvError> {
  const keyspaceId = keyspaceIdOf(codec)
  const state = keyspaceId === undefined ? undefined : yield* ownGcState(pd, keyspaceId, deadlineMs)
  if (state === undefined) return undefined
  const { gcSafePoint, keyspaceScope, txnSafePoint } = state
  return {
    gcSafePoint: () => Effect.succeed(gcSafePoint),
    advanceTxnSafePoint: (target, untilMs) =>
      target <= txnSafePoint
        ? Effect.succeed(txnSafePoint)
        : pd.call(services.PD.methods.AdvanceTxnSafePoint, { header: undefined, keyspaceScope, target }, untilMs).pipe(
            Effect.flatMap(accepted),
            Effect.map(({ newTxnSafePoint }) => newTxnSafePoint)
          ),
    advanceGcSafePoint: (target, untilMs) =>
      pd
        .call(services.PD.methods.AdvanceGCSafePoint, { header: undefined, keyspaceScope, target }, untilMs)
        .pipe(Effect.flatMap(accepted), Effect.asVoid)
  }
})

export const accepted = <Reply extends { readonly header: pdpb.ResponseHeader | undefined }>(reply: Reply) => {
  const message = reply.header?.error?.message ?? ""
  return message === "" ? Effect.succeed(reply) : Effect.fail(new KvError({ reason: "refused", message }))
}

export const gcSafePointOf = (routing: Routing, deadlineMs: number): Effect.Effect<bigint, KvError> =>
  Effect.flatMap(ownSafePoints(routing, deadlineMs), (own) => (own ?? routing.pd).gcSafePoint(deadlineMs))
