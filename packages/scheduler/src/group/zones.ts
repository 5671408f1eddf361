/** Spreads the scheduler group's voters over failure domains by the location labels, as replicas are spread. */

import { failureDomainsOf } from "../cluster/locations.ts"
import { type Problem, problemSeverities } from "../contract/Problem.ts"
import type { MemberStatus } from "./GroupView.ts"
import { isUp, type Nodes } from "./Nodes.ts"

/**
 * The number of failure domains needed to survive the loss of one. With only two, one of them holds the majority of the
 * voters.
 */
export const domainsNeeded = 3

/**
 * Returns the voter that the node at `address` should replace because the node has a better location. Each such swap
 * lowers the voters' total overlap in failure domains, so swaps never go back and forth. The leader is never chosen,
 * because a voter that shares its failure domain is an equally good choice.
 */
export const worsePlaced = (
  nodes: Nodes,
  members: ReadonlyArray<MemberStatus>,
  leaderId: number,
  address: string
): MemberStatus | undefined => {
  const voters = members.filter(({ isVoter }) => isVoter)
  const runs = nodes.storesAt(address).some((one) => isUp(one) && one.liveness === "alive")
  if (!runs || nodes.config.haltScheduling || !voters.every(({ isHealthy }) => isHealthy)) return undefined
  const gainOf = (old: MemberStatus): number => {
    const others = voters.filter((one) => one !== old)
    return nodes.crowding(old.address, others) - nodes.crowding(address, others)
  }
  return voters.filter((one) => one.id !== leaderId && gainOf(one) > 0).sort((a, b) => gainOf(b) - gainOf(a))[0]
}

/**
 * Reports the largest labelled failure domain whose loss would leave the voters without a majority. Groups of fewer
 * than three voters are skipped, because their risk is a single machine rather than a domain.
 */
export const zoneProblems = (nodes: Nodes, members: ReadonlyArray<MemberStatus>): ReadonlyArray<Problem> => {
  const voters = members.filter(({ isVoter }) => isVoter)
  if (voters.length < domainsNeeded) return []
  for (const [level, key] of nodes.config.locationLabels.entries()) {
    const domainOf = (address: string): string | undefined => {
      const storeId = nodes.locate(address)
      return storeId === undefined ? undefined : failureDomainsOf(nodes, storeId)[level]
    }
    for (const [domain, own] of Map.groupBy(voters, ({ address }) => domainOf(address))) {
      // Skip stores that lack the label, because those are reported as a separate problem.
      if (domain === undefined || domain.endsWith("=") || own.length * 2 < voters.length) continue
      const staying = nodes.addresses().filter((address) => !nodes.isLeaving(address))
      const kind = "shared-location"
      return [
        {
          kind,
          severity: problemSeverities[kind],
          count: own.length,
          text: `if ${domain} is lost, all transactions stop: it has ${own.length} of the ${voters.length} schedulers that vote`,
          advice:
            new Set(staying.map(domainOf)).size < domainsNeeded
              ? `That needs schedulers or nodes with ${domainsNeeded} values of the label ${key}. Start one in another ${key}, or take ${key} out of location-labels.`
              : `A standby in another ${key} takes a seat when it runs, all schedulers answer, and scheduling is not halted.`,
          storeIds: [],
          regionIds: []
        }
      ]
    }
  }
  return []
}
