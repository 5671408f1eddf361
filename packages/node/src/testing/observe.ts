/** The current state of the cluster, read from the stores' status ports. */
import { defaultSchedulerConfig, votersAmong } from "@reefkv/scheduler"
import { awaitCondition } from "./awaitCondition.ts"
import { type StoreRegion, storeRegions } from "./httpStatus.ts"

/** A running store as these functions need it. */
interface ObservedStore {
  readonly statusAddress: string
  readonly process: { readonly isRunning: () => boolean }
}

/** Waits until a store reports that it leads the region, and returns that store. */
export const leaderOf = <Store extends ObservedStore>(stores: ReadonlyArray<Store>, regionId: number): Promise<Store> =>
  awaitCondition(`a leader of region ${regionId}`, async () => {
    for (const store of stores) {
      if (!store.process.isRunning()) continue
      const region = (await storeRegions(store.statusAddress)).find(({ id }) => id === regionId)
      if (region !== undefined && region.leader_peer_id === region.peer_id) return store
    }
    return undefined
  })

const voterRole = 0

/**
 * Waits until every region has a leader and as many replicas as the scheduler creates on this number of stores. Each
 * replica must also reach the highest applied index seen when the region was first complete. That target is fixed,
 * because under load the applied indexes are equal only by chance.
 */
export const awaitReplicated = async (stores: ReadonlyArray<ObservedStore>): Promise<void> => {
  const goals = new Map<number, number>()
  await awaitCondition("all replicas of each region, caught up with each other", async () => {
    const wanted = Math.min(defaultSchedulerConfig.maxReplicas, stores.length)
    const views = await Promise.all(stores.map((store) => storeRegions(store.statusAddress)))
    const ids = new Set(views.flatMap((regions) => regions.map(({ id }) => id)))
    const isReplicated = (id: number): boolean => {
      const replicas = views.flatMap((regions) => regions.filter((region) => region.id === id))
      const isWhole =
        replicas.length === wanted &&
        replicas.every(
          ({ leader_peer_id, peers }) =>
            leader_peer_id !== 0 &&
            peers.length === wanted &&
            peers.filter(({ role }) => role === voterRole).length === votersAmong(wanted)
        )
      if (!isWhole) return false
      const applied = replicas.map(({ applied_index }) => applied_index)
      const goal = goals.getOrInsertComputed(id, () => Math.max(...applied))
      return Math.min(...applied) >= goal
    }
    return ids.size > 0 && [...ids].map(isReplicated).every(Boolean) ? true : undefined
  })
}

/** The regions of one store, sorted by id. */
export const regionsOf = async (store: ObservedStore): Promise<ReadonlyArray<StoreRegion>> =>
  [...(await storeRegions(store.statusAddress))].sort((a, b) => a.id - b.id)
