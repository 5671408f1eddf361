/**
 * Finds stores without a location, and regions that would lose their majority if one zone or host failed. For clusters
 * without labels, see machineRisks.ts.
 */
import type { StoreId } from "@reefkv/wire"
import { failureDomainsOf, labelOf, type Topology } from "../cluster/locations.ts"
import { isVoter, type RegionInfo } from "../cluster/RegionInfo.ts"
import type { StoreInfo } from "../cluster/StoreInfo.ts"
import { count, listOf } from "../common/words.ts"
import type { SchedulerConfig } from "../config/SchedulerConfig.ts"
import type { Problem } from "../contract/Problem.ts"
import { Affected, hasQuorum } from "./regionProblems.ts"

/**
 * The number of failure domains that a region needs to survive the loss of one domain. With only two domains, one of
 * them holds the majority of the voters.
 */
const domainsNeeded = 3

type Found = Omit<Problem, "severity">

/** Finds the problems with locations. `staying` lists the stores that are not being removed. */
export const findLocationProblems = (
  config: SchedulerConfig,
  stores: ReadonlyArray<StoreInfo>,
  staying: ReadonlyArray<StoreInfo>,
  regions: ReadonlyArray<RegionInfo>
): ReadonlyArray<Found> => {
  const byId = new Map(stores.map((store) => [store.meta.id, store]))
  const topology: Topology = { config, store: (id) => byId.get(id) }
  const found: Array<Found> = []
  for (const key of config.locationLabels) {
    const storeIds = staying.filter(({ meta }) => labelOf(meta, key) === "").map(({ meta }) => meta.id)
    if (storeIds.length === 0) continue
    found.push({
      kind: "unlabelled-store",
      count: storeIds.length,
      text: `${listOf(storeIds.map((id) => `store ${id}`))} ${storeIds.length === 1 ? "has" : "have"} no label ${key}`,
      advice: `Such stores count as one ${key}. Set it with \`server.labels\`, or \`ctl label ${storeIds[0]} ${key}=NAME\`.`,
      storeIds,
      regionIds: []
    })
  }

  let unreported = regions
  for (const [level, key] of config.locationLabels.entries()) {
    const domainOf = (id: StoreId): string | undefined => failureDomainsOf(topology, id)[level]
    const domains = new Set(staying.map(({ meta }) => domainOf(meta.id) ?? meta.id)).size
    const affected = new Affected()
    const names = new Set<string>()
    unreported = unreported.filter(({ meta }) => {
      const voters = meta.peers.filter(isVoter).map(({ storeId }) => storeId)
      const storesIn = (name: string) => voters.filter((id) => domainOf(id) === name)
      const isNeeded = (name: string | undefined) => name !== undefined && !hasQuorum(meta.peers, storesIn(name))
      const domain = voters.length < domainsNeeded ? undefined : voters.map(domainOf).find(isNeeded)
      if (domain === undefined) return true
      names.add(domain)
      affected.add(meta.id, storesIn(domain))
      return false
    })
    if (affected.total === 0) continue
    found.push({
      kind: "shared-location",
      count: affected.total,
      text: `${count(affected, "region loses its", "regions lose their")} majority with one ${key}: ${listOf([...names].sort())}`,
      advice:
        domains < domainsNeeded
          ? `That needs ${domainsNeeded} values of the label ${key}, and the stores have ${domains}. Add stores in another ${key}, or take ${key} out of location-labels.`
          : config.haltScheduling
            ? "Scheduling is halted, so no replica is moved."
            : `The scheduler moves their replicas apart when a store in another ${key} runs and has space.`,
      storeIds: affected.stores,
      regionIds: affected.regionIds
    })
  }
  return found
}
