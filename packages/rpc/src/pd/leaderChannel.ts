/** The channel that callers get for the leader. */

import { Effect } from "effect"
import type { GrpcChannel } from "../grpc/GrpcChannel.ts"
import { GrpcCode, GrpcError } from "../grpc/GrpcStatus.ts"

/** A channel to one member: a GrpcChannel, or a link of the simulator. */
export type PdChannel = Pick<GrpcChannel, "address" | "unary" | "bidi">

/**
 * The header that asks a follower to forward a call. Its value is the leader's URL. Source: pd
 * `client/pkg/utils/grpcutil`.
 */
export const FORWARD_HEADER = "pd-forwarded-host"

/**
 * Returns a channel that reaches the leader through a follower, for a leader that this machine cannot reach directly.
 * Source: tikv/pd#6403.
 */
export const throughFollower = (follower: PdChannel, leaderUrl: string): PdChannel => {
  const headers = { [FORWARD_HEADER]: leaderUrl }
  return {
    address: follower.address,
    unary: (method, request, options) => follower.unary(method, request, { ...options, headers }),
    bidi: (method, listener, options) => follower.bidi(method, listener, { ...options, headers })
  }
}

/**
 * Wraps a channel so that its unary calls fail as soon as another member is found to lead. An unresponsive leader would
 * otherwise hold them until their timeout. A call that fails this way may have been executed.
 */
export const endingWith = (
  channel: PdChannel,
  replaced: Effect.Effect<void>,
  mayBeReplaced: () => boolean
): PdChannel => {
  const ended = Effect.flatMap(replaced, () =>
    Effect.fail(new GrpcError({ code: GrpcCode.unavailable, message: "another scheduler is the leader" }))
  )
  return {
    address: channel.address,
    unary: (method, request, options) => {
      const call = channel.unary(method, request, options)
      return mayBeReplaced() ? Effect.raceFirst(call, ended) : call
    },
    bidi: (method, listener, options) => channel.bidi(method, listener, options)
  }
}
