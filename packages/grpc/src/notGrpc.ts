/**
 * The answer to a request over HTTP/2 that is no gRPC call: status 415, with a text for the person who sent it. It waits for the
 * end of the request, because tools such as curl report a reset stream instead of the answer.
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
