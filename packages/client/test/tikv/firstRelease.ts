/** Instead of TiKV's behaviours: ReefKV 0.1, whose stores differ from TiKV's only in their answers. */
import { metapb } from "@reefkv/wire"
import type { Behaviour } from "./Behaviour.ts"

const bare = ({ address, id }: metapb.Store) => metapb.Store.create({ id, address })

export const firstRelease: Behaviour = () => ({
  calls: {
    GetStore: async (request, next) => {
      const reply = await next(request)
      return { ...reply, store: reply.store && bare(reply.store) }
    },
    GetAllStores: async (request, next) => {
      const reply = await next(request)
      return { ...reply, stores: reply.stores.map(bare) }
    }
  }
})
