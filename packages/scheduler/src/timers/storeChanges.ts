/** The wanted changes that concern a store as a whole, for `Stalls.onStores`. */
import { evictLeadersOf, storesToEvict } from "../balancers/evictLeader.ts"
import type { ClusterView } from "../cluster/ClusterView.ts"
import { regionCountOf } from "../cluster/Regions.ts"
import { isOffline } from "../cluster/StoreInfo.ts"
import { type Hindrance, halted, type Wanted } from "../cluster/wanted.ts"

type StoreChange = Wanted & Hindrance & { readonly left: number }

export const findStoreChanges = (view: ClusterView): ReadonlyArray<StoreChange> => {
  const found: Array<StoreChange> = []
  for (const storeId of new Set(storesToEvict(view.config, view.stores))) {
    const left = view.regionsOf(storeId).leaders.size
    if (left === 0) continue
    const decision = evictLeadersOf(view, [storeId])
    const hindrance: Hindrance = view.config.haltScheduling
      ? halted
      : decision._tag === "Nothing" && decision.obstacles !== undefined
        ? { reason: decision.reason, detail: decision.detail, obstacles: decision.obstacles }
        : { reason: "the leader transfers have not taken effect", obstacles: ["step"] }
    found.push({ change: "eviction", storeId, left, ...hindrance })
  }
  for (const store of view.stores) {
    const storeId = store.meta.id
    const left = store.stats?.regionCount ?? 0
    if (!isOffline(store) || left === 0 || regionCountOf(view.regionsOf(storeId)) > 0) continue
    const reason = `no region has a replica there, but the store still runs ${left} removed ${left === 1 ? "peer" : "peers"}`
    found.push({ change: "removal", storeId, left, reason, obstacles: ["stale-peers"] })
  }
  return found
}
