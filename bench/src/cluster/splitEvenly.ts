import { until } from "../process/child.ts"
import { keyOf } from "../process/seeded.ts"
import { type Route, settleTimeoutMs } from "./control.ts"
import type { DefaultCluster } from "./defaultNodes.ts"
import { keepRegions } from "./keepRegions.ts"

const askAgainMs = 500

/** Returns the scheduler's reason if it refuses, for example because the region has an operator already. */
const transferLeader = async (scheduler: string, regionId: number, storeId: number): Promise<string | undefined> => {
  const body = JSON.stringify({ name: "transfer-leader", region_id: regionId, to_store_id: storeId })
  const reply = await fetch(`http://${scheduler}/pd/api/v1/operators`, { method: "POST", body, proxy: false })
  const said = await reply.text()
  return reply.ok ? undefined : said
}

/** The stores lead the regions in turn. */
const wantedLeader = ({ region }: Route, position: number): number =>
  region.peers.map(({ storeId }) => storeId).sort((a, b) => a - b)[position % region.peers.length]!

/**
 * Divides the first `keys` keys into regions that stay as they are, and gives each store as many leaders. The scheduler would
 * move the leaders too, but slowly, and it tolerates a difference between the stores.
 */
export const splitEvenly = async (cluster: DefaultCluster, keys: number, regions: number): Promise<void> => {
  const { control, schedulerAddress } = cluster
  await keepRegions(cluster, { "leader-schedule-limit": 0 })
  await control.split(Array.from({ length: regions - 1 }, (_, i) => keyOf(Math.floor(((i + 1) * keys) / regions))))
  let refusal: string | undefined
  await until("as many leaders on each store", settleTimeoutMs, async () => {
    const routes = await control.regions()
    if (routes.length < regions) return undefined
    const misplaced = [...routes.entries()].filter(([at, route]) => route.leader.storeId !== wantedLeader(route, at))
    if (misplaced.length === 0) return true
    for (const [at, route] of misplaced) {
      refusal = (await transferLeader(schedulerAddress, route.region.id, wantedLeader(route, at))) ?? refusal
    }
    await Bun.sleep(askAgainMs)
    return undefined
  }).catch((cause: unknown) => {
    throw new Error(`the leaders did not move; the scheduler's last refusal: ${refusal ?? "none"}`, { cause })
  })
}
