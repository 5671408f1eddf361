/**
 * Answers an HTTP/2 request that is not a gRPC call with status 415 and an explanation. The response is sent only after
 * the request has ended. An earlier response would reset the stream, and tools such as curl would report the reset
 * instead of the response.
 */
import type { Http2Stream } from "./http2/Http2Stream.ts"
import { headerBlock } from "./http2/headerBlock.ts"

const body = Buffer.from("Over HTTP/2 this port serves gRPC only. Send other requests with HTTP/1.1.\n")
const headers = headerBlock([
  [":status", "415"],
  ["content-type", "text/plain; charset=utf-8"]
])
const noBytes = new Uint8Array(0)

export const refuseAsNotGrpc = (stream: Http2Stream, isHead: boolean): void =>
  stream.listen({
    data: (content) => stream.taken(content.length),
    ended: () => {
      stream.headers(headers, isHead)
      stream.send(body, noBytes)
      stream.end()
    },
    reset: () => {},
    writable: () => {},
    over: () => {}
  })
