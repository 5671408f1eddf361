/** The start of a reverse scan is its upper bound, and an empty one is the lowest key. Source: tikv `src/server/service/kv.rs`, `future_scan`. */
import type { Behaviour } from "./Behaviour.ts"

export const reverseScans: Behaviour = () => ({
  calls: {
    KvScan: async (request, next) => {
      const reply = await next(request)
      return request.reverse && request.startKey.length === 0 ? { ...reply, pairs: [] } : reply
    },
    // Source: tikv `src/storage/raw/store.rs`, `reverse_raw_scan`.
    RawScan: async (request, next) => {
      const reply = await next(request)
      return request.reverse && request.startKey.length === 0 ? { ...reply, kvs: [] } : reply
    }
  }
})
