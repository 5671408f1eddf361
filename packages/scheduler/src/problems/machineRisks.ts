/**
 * Finds single points of failure: machines whose loss would stop the cluster, or some of its regions. A machine is
 * identified by the host in an address. Nothing is reported for a cluster that runs entirely on one machine, as in
 * development, because it is not meant to survive that machine.
 */
import { metapb, type StoreId } from "@reefkv/wire"
import { isVoter } from "../cluster/RegionInfo.ts"
import { count, listOf } from "../common/words.ts"
import { type Problem, type ProblemKind, problemSeverities } from "../contract/Problem.ts"
import { Affected, hasQuorum } from "./regionProblems.ts"

/**
 * True for the kinds of problem which say that the loss of one machine would stop the cluster or some of its regions.
 * With such a problem, the status does not say that all is well.
 */
export const isFragile = ({ kind }: { readonly kind: ProblemKind }): boolean =>
  kind === "schedulers-on-one-machine" || kind === "replicas-on-one-machine" || kind === "few-replicas"

/**
 * True for the kinds of problem that only describe how the cluster is laid out or set up. Nothing has failed, so `ctl
 * status` exits with 0.
 */
export const isRisk = (problem: { readonly kind: ProblemKind }): boolean =>
  isFragile(problem) ||
  problem.kind === "history-kept" ||
  problem.kind === "certificate-ends" ||
  problem.kind === "backup-begins"

export const thisMachine = "127.0.0.1"

/** The host in `host:port` or in a URL. */
export const hostOf = (address: string): string => {
  const host = address.replace(/^\w+:\/\/|:\d+$/g, "").toLowerCase()
  return host === "localhost" || host === "[::1]" ? thisMachine : host
}

const storesByHost = (stores: ReadonlyArray<metapb.Store>) =>
  Map.groupBy(
    stores.filter(({ state }) => state !== metapb.StoreState.Tombstone),
    ({ address }) => hostOf(address)
  )

/** True if the whole cluster appears to run on one machine. `schedulers` lists the schedulers' addresses. */
export const isOnOneMachine = (schedulers: ReadonlyArray<string>, stores: ReadonlyArray<metapb.Store>): boolean => {
  const storeHosts = new Set(storesByHost(stores).keys())
  const schedulerHosts = new Set(schedulers.map(hostOf))
  // Do not count the loopback address as a further host, because it may be the machine that the other processes name.
  const named = [...new Set([...storeHosts, ...schedulerHosts])].filter((host) => host !== thisMachine)
  return Math.max(storeHosts.size, schedulerHosts.size, named.length) < 2
}

/**
 * Finds the hosts whose loss would leave the scheduler group without a quorum. `voters` lists the addresses of the
 * schedulers that vote.
 */
export const findSchedulerRisks = (
  voters: ReadonlyArray<string>,
  stores: ReadonlyArray<metapb.Store>
): ReadonlyArray<Problem> => {
  if (isOnOneMachine(voters, stores)) return []
  const byHost = Map.groupBy(voters, hostOf)
  const kind = "schedulers-on-one-machine"
  return [...byHost]
    .filter(([, own]) => own.length * 2 >= voters.length)
    .map(([host, own]) => ({
      kind,
      severity: problemSeverities[kind],
      count: own.length,
      text: `if ${host} dies, all transactions stop: it has ${voters.length === 1 ? "the only scheduler that votes" : `${own.length} of the ${voters.length} schedulers that vote`}`,
      advice: "Run three schedulers or nodes, each on a machine of its own: docs/guide/operate.md.",
      storeIds: [],
      regionIds: []
    }))
}

/** The minimum number of replicas that survives the loss of one replica. */
const survivingReplicas = 3

export const findReplicaCountRisks = (
  maxReplicas: number,
  stores: ReadonlyArray<metapb.Store>
): ReadonlyArray<Problem> =>
  maxReplicas >= survivingReplicas || storesByHost(stores).size < 2
    ? []
    : [
        {
          kind: "few-replicas",
          severity: problemSeverities["few-replicas"],
          count: 1,
          text: `if a store dies, regions stop: max-replicas is ${maxReplicas}`,
          advice: `Run stores on at least three machines, and set \`ctl config max-replicas ${survivingReplicas}\`.`,
          storeIds: [],
          regionIds: []
        }
      ]

/**
 * True if the stores run on several hosts, and some host has more than one store. If false, `findReplicaRisks` finds
 * nothing, so the caller need not read the regions.
 */
export const sharesMachines = (stores: ReadonlyArray<metapb.Store>): boolean => {
  const hosts = [...storesByHost(stores).values()]
  return hosts.length > 1 && hosts.some(({ length }) => length > 1)
}

/**
 * Finds the hosts whose loss would leave regions without a quorum. A region with a single voter is left out, because
 * its risk does not come from sharing a machine.
 */
export const findReplicaRisks = (
  regions: Iterable<metapb.Region>,
  stores: ReadonlyArray<metapb.Store>
): ReadonlyArray<Problem> => {
  if (!sharesMachines(stores)) return []
  const shared = [...storesByHost(stores)]
    .filter(([, own]) => own.length > 1)
    .map(([host, own]) => ({ host, ids: new Set<StoreId>(own.map(({ id }) => id)), affected: new Affected() }))
  for (const { id, peers } of regions) {
    const voters = peers.filter(isVoter).map(({ storeId }) => storeId)
    for (const { affected, ids } of shared) {
      const own = voters.filter((storeId) => ids.has(storeId))
      if (own.length > 1 && !hasQuorum(peers, own)) affected.add(id, own)
    }
  }
  const kind = "replicas-on-one-machine"
  return shared
    .filter(({ affected }) => affected.total > 0)
    .map(({ affected, host }) => ({
      kind,
      severity: problemSeverities[kind],
      count: affected.total,
      text: `if ${host} dies, ${count(affected, "region loses its", "regions lose their")} quorum: ${listOf(affected.stores.map((id) => `store ${id}`))} are on that machine`,
      advice: "Run stores on at least three machines, and one store on each.",
      storeIds: affected.stores,
      regionIds: affected.regionIds
    }))
}
