/**
 * The status codes of gRPC, and the error with which a call fails, for handlers and for clients. Source: grpc
 * `doc/statuscodes.md`.
 */
import { Data } from "effect"

export const GrpcCode = {
  ok: 0,
  cancelled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  alreadyExists: 6,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  aborted: 10,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  dataLoss: 15,
  unauthenticated: 16
} as const

/** A call that ended with a status other than OK. `code` is one of GrpcCode. */
export class GrpcError extends Data.TaggedError("GrpcError")<{
  readonly code: number
  readonly message: string
  /** The server has not started the call and never will, so it is safe to send it again. */
  readonly notStarted?: boolean
  /**
   * Set for UNAUTHENTICATED: how often the client's token had been renewed when the call began (`sent`), and when it
   * ended (`latest`).
   */
  readonly tokenNumbers?: { readonly sent: number; readonly latest: number }
  readonly cause?: unknown
}> {}

/** The server does not know this client, or the client may not make this call. */
export const isDenial = ({ code }: { readonly code: number }): boolean =>
  code === GrpcCode.unauthenticated || code === GrpcCode.permissionDenied

/**
 * The text with which grpc-js begins the error of a call that could not be sent. If a TLS problem is the cause, its
 * description follows after a colon.
 */
export const notConnected = "No connection established"

/** Listening on an address failed. `in-use`: another process, or this one, listens there. */
export class ListenError extends Data.TaggedError("ListenError")<{
  readonly reason: "in-use" | "not-permitted" | "no-such-address" | "io"
  /** `host:port` as given. */
  readonly address: string
  readonly message: string
}> {}
