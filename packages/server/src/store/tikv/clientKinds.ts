/** Tells TiKV's clients from each other and from ReefKV's own, by the headers of a call. */
import type { Call } from "@reefkv/grpc"
import { drainHeader } from "@reefkv/grpc/internal"

/** The gRPC library of a client, as its user agent names it. */
export type GrpcLibrary = "grpc-go" | "grpc-java" | "tonic"
const libraries: ReadonlyArray<GrpcLibrary> = ["grpc-go", "grpc-java", "tonic"]

export const libraryOf = (call: Call): GrpcLibrary | undefined => {
  const agent = call.metadata("user-agent")
  return agent === undefined ? undefined : libraries.find((library) => agent.includes(library))
}

/**
 * Every release of ReefKV's client uses grpc-js, which none of TiKV's clients does. A store that forwards a call counts as
 * one too: it could not hold a larger reply within its own memory for replies.
 */
export const isOwnClient = (call: Call): boolean =>
  libraryOf(call) === undefined &&
  (call.metadata("user-agent")?.includes("grpc-node-js") === true || call.metadata(drainHeader) !== undefined)
