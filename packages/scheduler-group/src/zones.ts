/** The seats of the schedulers follow the location labels, as replicas do. */
import { type Problem, problemSeverities } from "@reefkv/scheduler"
import { failureDomainsOf } from "@reefkv/scheduler/internal"
import type { MemberStatus } from "./GroupView.ts"
import { isUp, type Nodes } from "./Nodes.ts"

/** With two failure domains, one of them has the majority of any odd number of voters. */
export const domainsNeeded = 3

/**
 * The voter whose seat is better placed on the node at `address`. Each such change lowers the sum of what all pairs of voters share,
 * so seats never move back and forth. The leader keeps its seat: a voter that shares its failure domain is as good a choice.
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

/** The largest declared failure domain without which the other voters are no majority. A single voter is a risk of its machine instead. */
export const zoneProblems = (nodes: Nodes, members: ReadonlyArray<MemberStatus>): ReadonlyArray<Problem> => {
  const voters = members.filter(({ isVoter }) => isVoter)
  if (voters.length < domainsNeeded) return []
  for (const [level, key] of nodes.config.locationLabels.entries()) {
    const domainOf = (address: string): string | undefined => {
      const storeId = nodes.locate(address)
      return storeId === undefined ? undefined : failureDomainsOf(nodes, storeId)[level]
    }
    for (const [domain, own] of Map.groupBy(voters, ({ address }) => domainOf(address))) {
      // Stores without the label are a problem of their own.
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
