/** The headers and trailers that the server sends in a gRPC call. */
import { notStartedTrailer } from "./drain.ts"
import { GrpcCode } from "./GrpcStatus.ts"
import { headerBlock } from "./http2/headerBlock.ts"

export const responseHeaders = [
  [":status", "200"],
  ["content-type", "application/grpc"],
  ["grpc-accept-encoding", "identity,deflate,gzip"]
] as const
export const headersBlock = headerBlock(responseHeaders)
export const okBlock = headerBlock([["grpc-status", String(GrpcCode.ok)]])

/** The longest status message; longer ones are truncated, because headers must fit into one frame. */
const messageBytesMax = 4_096

/** Percent-encodes the UTF-8 bytes of the message, except printable ASCII other than `%`. */
export const statusHeaders = (code: number, message: string): Array<readonly [string, string]> => {
  let text = ""
  for (const byte of Buffer.from(message, "utf8").subarray(0, messageBytesMax)) {
    const plain = byte >= 0x20 && byte <= 0x7e && byte !== 0x25
    text += plain ? String.fromCharCode(byte) : `%${byte.toString(16).toUpperCase().padStart(2, "0")}`
  }
  return [
    ["grpc-status", String(code)],
    ["grpc-message", text]
  ]
}

export const notStartedHeader = [notStartedTrailer, "1"] as const
