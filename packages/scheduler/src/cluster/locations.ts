/**
 * Derives the failure domains of stores from their labels. `locationLabels` names the levels from the largest to the
 * smallest, such as zone and host. Two stores share a failure domain at a level if they have the same labels for that
 * level and for all larger levels. Case is ignored, as in PD.
 *
 * Stores that lack a level's label share one failure domain, because they may fail together. Without `locationLabels`
 * the only level is `host`, and a store without that label counts as a host of its own.
 */
import { isLearner, type metapb, type StoreId } from "@reefkv/wire"
import type { SchedulerConfig } from "../config/SchedulerConfig.ts"
import type { RegionInfo } from "./RegionInfo.ts"
import type { StoreInfo } from "./StoreInfo.ts"

export type Role = "voter" | "learner"
export type Roles = ReadonlyMap<StoreId, Role>

export interface Topology {
  readonly config: SchedulerConfig
  store(id: StoreId): Pick<StoreInfo, "meta"> | undefined
}

const onlyHost = ["host"]
const levelsOf = ({ locationLabels }: SchedulerConfig): ReadonlyArray<string> =>
  locationLabels.length > 0 ? locationLabels : onlyHost

export const isSameKey = (a: string, b: string): boolean => a.toLowerCase() === b.toLowerCase()

/** Returns the value of the store's label, or an empty string if the store has no such label. */
export const labelOf = (store: metapb.Store, key: string): string =>
  store.labels.find((label) => isSameKey(label.key, key))?.value ?? ""

/**
 * Caches the failure domains of each store, because the periodic check of all regions asks for them for every replica.
 * An entry is freed together with its store record.
 */
const known = new WeakMap<
  metapb.Store,
  { readonly levels: ReadonlyArray<string>; readonly domains: ReadonlyArray<string> }
>()

/**
 * Returns the store's failure domain at each level, such as `zone=a` and `zone=a,host=h1`. The list is empty if the
 * store is unknown or counts as a host of its own.
 */
export const failureDomainsOf = (topology: Topology, storeId: StoreId): ReadonlyArray<string> => {
  const store = topology.store(storeId)?.meta
  if (store === undefined) return []
  const levels = levelsOf(topology.config)
  const cached = known.get(store)
  if (cached?.levels === levels) return cached.domains
  const labels = levels.map((key) => `${key}=${labelOf(store, key).toLowerCase()}`)
  const isAlone = levels === onlyHost && labelOf(store, "host") === ""
  const domains = isAlone ? [] : labels.map((_, level) => labels.slice(0, level + 1).join(","))
  known.set(store, { levels, domains })
  return domains
}

/** The region's replicas, without the one on the store `leaving`. */
export const rolesWithout = (region: RegionInfo, leaving?: StoreId): Map<StoreId, Role> => {
  const roles = new Map<StoreId, Role>()
  for (const peer of region.meta.peers) {
    if (peer.storeId !== leaving) roles.set(peer.storeId, isLearner(peer) ? "learner" : "voter")
  }
  return roles
}

/** `crowding` has two digits per level in this base, so that `locationLabelsMax` levels fit a safe integer. */
const base = 16

/**
 * Scores how close a replica on the store would be to the replicas in `others`. Lower is better, and 0 means that it
 * shares no failure domain with them. A shared domain of a larger level weighs more than all shared domains of smaller
 * levels. Domains that voters share with each other weigh most, because only voters count for a majority.
 */
export const crowding = (topology: Topology, others: Roles, storeId: StoreId, role: Role): number => {
  const domains = failureDomainsOf(topology, storeId)
  let amongVoters = 0
  let amongAll = 0
  for (const [level, domain] of domains.entries()) {
    let voters = 0
    let all = 0
    for (const [otherId, otherRole] of others) {
      if (failureDomainsOf(topology, otherId)[level] !== domain) continue
      all++
      if (role === "voter" && otherRole === "voter") voters++
    }
    amongVoters = amongVoters * base + Math.min(voters, base - 1)
    amongAll = amongAll * base + Math.min(all, base - 1)
  }
  return amongVoters * base ** domains.length + amongAll
}

/** Why `isolationLevel` forbids a replica on the store beside the `others`; undefined if it does not. */
export const whyNotIsolated = (topology: Topology, others: Roles, storeId: StoreId): string | undefined => {
  const { isolationLevel, locationLabels } = topology.config
  const level = locationLabels.indexOf(isolationLevel)
  const domain = level < 0 ? undefined : failureDomainsOf(topology, storeId)[level]
  if (domain === undefined) return undefined
  for (const otherId of others.keys()) {
    if (failureDomainsOf(topology, otherId)[level] === domain) {
      return `shares its ${isolationLevel} with store ${otherId}, which isolation-level forbids`
    }
  }
  return undefined
}

/** True if moving the replica from `fromStoreId` to `toStoreId` does not bring it closer to the other replicas. */
export const staysApart = (topology: Topology, roles: Roles, fromStoreId: StoreId, toStoreId: StoreId): boolean => {
  const role = roles.get(fromStoreId) ?? "voter"
  const others = new Map(roles)
  others.delete(fromStoreId)
  return (
    whyNotIsolated(topology, others, toStoreId) === undefined &&
    crowding(topology, others, toStoreId, role) <= crowding(topology, others, fromStoreId, role)
  )
}
