/**
 * Our additions to gRPC, by which a client learns what a server has run before it ended a call.
 *
 * - A call that ends before its handler has started has the trailer `notStartedTrailer`.
 * - When grpc-js receives a status other than OK, it discards the responses that it has not delivered yet (`subchannel-call.ts`,
 *   `maybeOutputStatus`). So a stream that was opened with `drainHeader` ends with OK, and has its real code in `codeTrailer`.
 *
 * Other clients and servers ignore all three.
 */
export const notStartedTrailer = "reefkv-not-started"
export const drainHeader = "reefkv-drain"
export const codeTrailer = "reefkv-status"

export const drainOptions = { headers: { [drainHeader]: "1" } } as const
