/**
 * Spreads the regions of a named group evenly over the stores. Each replica moves to the store with the fewest replicas
 * of the group, and the leader to the store with the fewest leaders of the group. A replica stays if no other store has
 * fewer, so a second scatter of the same regions moves nothing. No replica moves closer to its region's other replicas
 * (cluster/locations.ts). The counts of the most recently used groups are kept in memory.
 */
import { findPeer, isLearner, type RegionId, type StoreId } from "@reefkv/wire"
import type { ClusterView } from "../cluster/ClusterView.ts"
import { exceedsShare } from "../cluster/extras.ts"
import { byScore, isHealthy, whyNotLeaderTarget, whyNotReplicaTarget } from "../cluster/filters.ts"
import { rolesWithout, staysApart } from "../cluster/locations.ts"
import { isInJoint, isVoter, type RegionInfo } from "../cluster/RegionInfo.ts"
import { votersAmong } from "../cluster/replicaCounts.ts"
import { isUp } from "../cluster/StoreInfo.ts"
import { type Decision, nothing, Priority } from "./Operator.ts"
import { planTarget } from "./plans.ts"

/**
 * The reason that `scatter` gives for a region that needs no move. Unlike all other reasons for not making a plan, it
 * means success.
 */
export const alreadySpread = "already spread"
/**
 * The name of a scatter operator. It must be the same as in PD, because clients wait for the end of the operator with
 * this name.
 */
export const scatterDesc = "scatter-region"

const groupsMax = 64
/** After this many regions a group's counts start again from 0. */
const groupRegionsMax = 10_000

interface Group {
  readonly replicas: Map<StoreId, number>
  readonly leaders: Map<StoreId, number>
  readonly done: Set<RegionId>
}

export class Scatterer {
  private readonly groups = new Map<string, Group>()

  private group(name: string): Group {
    const old = this.groups.get(name)
    const found =
      old === undefined || old.done.size >= groupRegionsMax
        ? { replicas: new Map(), leaders: new Map(), done: new Set<RegionId>() }
        : old
    this.groups.delete(name)
    this.groups.set(name, found)
    if (this.groups.size > groupsMax) {
      const oldest = this.groups.keys().next()
      if (!oldest.done) this.groups.delete(oldest.value)
    }
    return found
  }

  /** A plan, or the reason why the region stays as it is. */
  scatter(view: ClusterView, region: RegionInfo, groupName: string): Decision {
    if (region.leader === undefined || !region.reported) return nothing("the region has no leader that reported")
    if (region.meta.peers.some(isInJoint)) return nothing("the region is in joint state")
    if (!isHealthy(region)) return nothing("the region has pending or down replicas")
    // Do not scatter a region that has too few voters, but let the replica checker repair it first. A move would add a
    // voter and then remove another voter, which the region still needs. A store that sends no heartbeats but is not
    // down yet counts as available, because its replicas are not being replaced. Source: pd `RegionScatterer.Scatter`.
    const voters = region.meta.peers.filter(isVoter).length
    const possible = view.stores.filter((store) => isUp(store) && view.livenessOf(store) !== "down").length
    const wanted = votersAmong(Math.min(view.config.maxReplicas, possible))
    if (voters < wanted) return nothing(`the region has ${voters} of ${wanted} voters`)
    const group = this.group(groupName)
    const count = (counts: Map<StoreId, number>, storeId: StoreId): number => counts.get(storeId) ?? 0

    const able = byScore(
      view,
      view.stores.filter((store) => whyNotReplicaTarget(view, store) === undefined)
    ).map((store) => store.meta.id)
    const roles = new Map<StoreId, "voter" | "learner">()
    // Stores with a replica come first, so that a replica stays if the counts are equal.
    const candidates = [...able].sort((a, b) => Number(holds(region, b)) - Number(holds(region, a)))
    const placed = rolesWithout(region)
    for (const peer of region.meta.peers) {
      const others = new Map([...placed].filter(([storeId]) => storeId !== peer.storeId))
      const free = candidates.filter(
        (storeId) =>
          !roles.has(storeId) &&
          (storeId === peer.storeId ||
            (!holds(region, storeId) &&
              !exceedsShare(view, others, storeId) &&
              staysApart(view, placed, peer.storeId, storeId)))
      )
      let chosen: StoreId = peer.storeId
      let least = free.includes(peer.storeId) ? count(group.replicas, peer.storeId) : Number.POSITIVE_INFINITY
      for (const storeId of free) {
        if (count(group.replicas, storeId) < least) {
          chosen = storeId
          least = count(group.replicas, storeId)
        }
      }
      const role = isLearner(peer) ? "learner" : "voter"
      roles.set(chosen, role)
      placed.delete(peer.storeId)
      placed.set(chosen, role)
    }
    const leaders = [...roles.keys()].filter(
      (storeId) => roles.get(storeId) === "voter" && whyNotLeaderTarget(view, storeId) === undefined
    )
    let leaderStoreId = leaders.includes(region.leader.storeId) ? region.leader.storeId : undefined
    for (const storeId of leaders) {
      if (leaderStoreId === undefined || count(group.leaders, storeId) < count(group.leaders, leaderStoreId)) {
        leaderStoreId = storeId
      }
    }
    if (!group.done.has(region.meta.id)) {
      group.done.add(region.meta.id)
      for (const storeId of roles.keys()) group.replicas.set(storeId, count(group.replicas, storeId) + 1)
      if (leaderStoreId !== undefined) group.leaders.set(leaderStoreId, count(group.leaders, leaderStoreId) + 1)
    }
    const same =
      [...roles.keys()].every((storeId) => holds(region, storeId)) &&
      (leaderStoreId === undefined || leaderStoreId === region.leader.storeId)
    if (same) return nothing(alreadySpread)
    return planTarget(
      view,
      region,
      { roles, leaderStoreId },
      { desc: scatterDesc, kind: "admin", priority: Priority.high }
    )
  }
}

const holds = (region: RegionInfo, storeId: StoreId): boolean => findPeer(region.meta, storeId) !== undefined
