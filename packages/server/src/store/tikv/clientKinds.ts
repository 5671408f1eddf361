/** Identifies the kind of client from the headers of a call: one of TiKV's clients, or ReefKV's own client. */
import type { Call } from "@reefkv/rpc"
import { drainHeader } from "@reefkv/rpc"
import { isTooOld, tooOldText } from "@reefkv/wire"

/** The gRPC library of a client, as its user agent names it. */
export type GrpcLibrary = "grpc-go" | "grpc-java" | "tonic"
const libraries: ReadonlyArray<GrpcLibrary> = ["grpc-go", "grpc-java", "tonic"]

export const libraryOf = (call: Call): GrpcLibrary | undefined => {
  const agent = call.metadata("user-agent")
  return agent === undefined ? undefined : libraries.find((library) => agent.includes(library))
}

/**
 * Whether the call comes from ReefKV's own client. Every release of that client uses grpc-js, and none of TiKV's
 * clients does. A store that forwards a call also counts as ReefKV's client, and so gets the same reply limit, because
 * a larger reply would not fit its memory for replies.
 */
export const isOwnClient = (call: Call): boolean =>
  libraryOf(call) === undefined &&
  (call.metadata("user-agent")?.includes("grpc-node-js") === true || call.metadata(drainHeader) !== undefined)

/**
 * Returns why a client of ReefKV is too old for this store, or undefined for every other caller. Clients before 0.14
 * announce no release. `drainHeader` tells them from other programs that use grpc-js.
 */
export const whyClientIsTooOld = (call: Call): string | undefined => {
  const [match, release] = /^(?:Deno )?(?:reefkv\/(\S+) )?grpc-node-js\//.exec(call.metadata("user-agent") ?? "") ?? []
  if (match === undefined || call.metadata(drainHeader) === undefined) return undefined
  return release === undefined || isTooOld(release) ? tooOldText("this client", release) : undefined
}
