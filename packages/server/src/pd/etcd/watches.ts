/**
 * etcd's watches: `etcdserverpb.Watch`, one stream for many watches. `WatchStream` of the scheduler decides what to
 * send. While the client does not read its responses, the server does not read its requests (backpressure).
 *
 * After a half-close the watches continue, as in etcd. When the scheduler stops, the stream fails with UNAVAILABLE,
 * after which clients reconnect and resume. Any other status would end their watches permanently.
 */

import { type Binding, bidi } from "@reefkv/rpc"
import { services } from "@reefkv/wire"
import type { PdContext } from "../pdCall.ts"
import { etcdHeader } from "./etcdCall.ts"

export const watchBinding = (pd: PdContext): Binding =>
  bidi(services.Watch.methods.Watch, (sink, flow) => {
    const { etcd } = pd.scheduler
    let paused = false
    const stream = etcd.watch((response) => {
      const hasSpace = sink.write({ ...response, header: etcdHeader(pd, response.header) })
      if (!hasSpace && !paused) {
        paused = true
        flow.pause()
      }
      return hasSpace
    })
    return {
      message: ({ requestUnion: request }) => {
        if (request?.case === "createRequest") stream.create(request.value)
        else if (request?.case === "cancelRequest") stream.cancel(request.value.watchId)
        else if (request?.case === "progressRequest") stream.requestProgress()
      },
      halfClosed: () => {},
      cancelled: () => etcd.unwatch(stream),
      writable: () => {
        if (paused) {
          paused = false
          flow.resume()
        }
        stream.onWritable()
      }
    }
  })
