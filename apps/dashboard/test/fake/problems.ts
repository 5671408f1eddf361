/** What the scheduler would find wrong, most urgent first. */
import type { Problem } from "@reefkv/server"
import type { World } from "./World.ts"

const REGIONS_MAX = 100
const count = (n: number, noun: string): string => `${n} ${noun}${n === 1 ? "" : "s"}`

export const problemsOf = (world: World): ReadonlyArray<Problem> => {
  const problems: Array<Problem> = []
  const silent = world.stores.filter((store) => store.liveness !== "alive")
  const silentIds = new Set(silent.map((store) => store.id))
  const lost =
    silent.length === 0
      ? []
      : world.regions.filter((region) => {
          const down = region.peers.filter((peer) => silentIds.has(peer.storeId)).length
          return down * 2 >= region.peers.length
        })
  if (lost.length > 0) {
    problems.push({
      severity: "critical",
      text: `${count(lost.length, "region")} ${lost.length === 1 ? "has" : "have"} no quorum: their keys can be neither read nor written`,
      advice: `Start ${silent.map((store) => `store ${store.id}`).join(" or ")} again. One of them is enough. Check with \`ctl --pd <address> stores\`.`,
      storeIds: silent.map((store) => store.id),
      regionIds: lost.slice(0, REGIONS_MAX).map((region) => region.id)
    })
  }
  for (const store of silent) {
    const seconds = Math.round((world.nowMs - store.lastHeartbeatMs) / 1000)
    problems.push({
      severity: "warning",
      text: `Store ${store.id} has been silent for ${seconds} s`,
      advice:
        store.liveness === "down"
          ? "Its replicas are being made again on other stores."
          : `Look at its process at ${store.address}. Its replicas are replaced after 30 minutes of silence.`,
      storeIds: [store.id],
      regionIds: []
    })
  }
  for (const store of world.stores.filter((one) => one.availableBytes === 0)) {
    problems.push({
      severity: "critical",
      text: `Store ${store.id} refuses writes: its disk is full`,
      advice: "Free space on the disk, or add a store: replicas move there by themselves.",
      storeIds: [store.id],
      regionIds: []
    })
  }
  return problems
}
