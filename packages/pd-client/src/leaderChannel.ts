/** The channel that callers get for the leader. */
import { type GrpcChannel, GrpcCode, GrpcError } from "@reefkv/grpc"
import { Effect } from "effect"

/** The way to one member: a GrpcChannel, or a link of the simulator. */
export type PdChannel = Pick<GrpcChannel, "address" | "unary" | "bidi">

/** Its value is the leader's URL, and a follower that gets it forwards the call. Source: pd `client/pkg/utils/grpcutil`. */
export const FORWARD_HEADER = "pd-forwarded-host"

/** For a leader that this machine cannot reach, but a follower can. Source: tikv/pd#6403. */
export const throughFollower = (follower: PdChannel, leaderUrl: string): PdChannel => {
  const headers = { [FORWARD_HEADER]: leaderUrl }
  return {
    address: follower.address,
    unary: (method, request, options) => follower.unary(method, request, { ...options, headers }),
    bidi: (method, listener, options) => follower.bidi(method, listener, { ...options, headers })
  }
}

/** Unary calls fail when another member leads: a silent leader would hold them until their timeout. They may have run. */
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
