/** Splits regions while a test runs, at keys that it writes. So a test need not know its keys to have several regions. */
import { kvrpcpb } from "@reefkv/wire"
import type { Layer } from "./Behaviour.ts"
import type { Front } from "./Front.ts"

/** Before these prewrites, by their number. The prewrite itself then finds its region changed. */
const moments = new Set([2, 4, 8, 16, 64, 256])

export const splitting = ({ tikv }: Pick<Front, "tikv">): Layer => {
  let prewrites = 0
  return {
    calls: {
      KvPrewrite: async (request, next, { storeId }) => {
        if (!moments.has(++prewrites)) return next(request)
        const { context, mutations } = request
        const splitKeys = [mutations[mutations.length >> 1].key]
        // The store refuses it if a region begins at the key already.
        await tikv.direct("SplitRegion", kvrpcpb.SplitRegionRequest.create({ context, splitKeys }), storeId)
        return next(request)
      }
    }
  }
}
