import { until } from "../process/child.ts"
import { keyOf } from "../process/seeded.ts"
import { settleTimeoutMs } from "./control.ts"
import type { DefaultCluster } from "./defaultNodes.ts"
import { keepRegions } from "./keepRegions.ts"

/** The scheduler tolerates a small difference between the stores. */
const leaderShareMin = 0.8

/** Divides the first `keys` keys into regions that stay as they are, and waits until all stores lead about as many. */
export const splitEvenly = async (cluster: DefaultCluster, keys: number, regions: number): Promise<void> => {
  const { control, stores } = cluster
  await keepRegions(cluster)
  await control.split(Array.from({ length: regions - 1 }, (_, i) => keyOf(Math.floor(((i + 1) * keys) / regions))))
  const leadersMin = Math.floor((leaderShareMin * regions) / stores.length)
  await until("leaders on all stores", settleTimeoutMs, async () => {
    const routes = await control.regions()
    const leadsEnough = (address: string) => routes.filter((route) => route.address === address).length >= leadersMin
    return (routes.length >= regions && stores.every(({ address }) => leadsEnough(address))) || undefined
  })
}
