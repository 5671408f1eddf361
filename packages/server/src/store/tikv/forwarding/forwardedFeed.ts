/**
 * Wraps the change feed of another store in the interface of a local feed, so that the client's rights are checked in
 * the same way for both.
 */
import { type Flow, GrpcCode, type Sink } from "@reefkv/rpc"
import type { FeedInput } from "@reefkv/storage"
import { type cdcpb, type KeyRange, services } from "@reefkv/wire"
import type { ForwardTarget } from "./ForwardTargets.ts"

/**
 * The most ranges that one stream may register. A deregistered range still counts, because its changes may still be in
 * transit. Beyond the limit the stream is cancelled, and the client opens a new stream.
 */
const rangesMax = 65_536

export const forwardedFeed = (
  target: ForwardTarget,
  sink: Pick<Sink<cdcpb.ChangeDataEvent>, "write" | "fail">,
  flow: Flow
): FeedInput => {
  const ranges: Array<KeyRange> = []
  const upstream = target.bidi(services.ChangeData.methods.EventFeed, {
    message: (event) => sink.write(event) || upstream.pause(),
    writable: () => flow.resume(),
    ended: (error) => sink.fail(GrpcCode.unavailable, target.failure(error))
  })
  return {
    request: (request) => {
      if (request.request === undefined || request.request.case === "register") {
        ranges.push({ start: new Uint8Array(request.startKey), end: new Uint8Array(request.endKey) })
      }
      if (ranges.length > rangesMax) upstream.cancel()
      else if (!upstream.write(request)) flow.pause()
    },
    writable: () => upstream.resume(),
    ranges: () => ranges,
    close: () => upstream.cancel()
  }
}
