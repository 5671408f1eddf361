/**
 * Removes a node from the cluster. The request only sets the node's stores to Offline. Each later step follows from
 * saved state, so the removal continues without the caller, even after a failover:
 *
 * 1. The scheduler's replica checker moves the node's replicas away.
 * 2. The node is removed from the scheduler group (votes.ts), and its stores become tombstones.
 * 3. The node learns this from the answer to its next Join request, and exits.
 */

import type { StoreId } from "@reefkv/wire"
import { Effect } from "effect"
import { failureDomainsOf } from "../cluster/locations.ts"
import { votersAmong } from "../cluster/replicaCounts.ts"
import { type SchedulerError, schedulerError } from "../common/SchedulerError.ts"
import type { SchedulerServiceShape, StoreStatus } from "../contract/SchedulerService.ts"
import type { GroupView, MemberStatus } from "./GroupView.ts"
import { hostOf, isTombstone, isUp, isWorking, Nodes, nodeOf } from "./Nodes.ts"
import { domainsNeeded } from "./zones.ts"

export interface NodeRemoval {
  readonly address: string
  readonly state: "staying" | "leaving" | "removed"
  /** The node's stores that are not tombstones yet. */
  readonly storeIds: ReadonlyArray<StoreId>
  /** The number of replicas on these stores. */
  readonly replicas: number
  readonly hasSeat: boolean
  /** Sentences that describe how the removal reduces the cluster's fault tolerance, and what to do about it. */
  readonly costs: ReadonlyArray<string>
  /** Why the removal is refused, or why it makes no progress. */
  readonly obstacle: string | undefined
}

export const readNodes = (scheduler: SchedulerServiceShape): Effect.Effect<Nodes> =>
  Effect.zipWith(scheduler.stores, scheduler.config, (stores, config) => new Nodes(stores, config))

/** Returns why the member `old` cannot be removed from the group, or undefined if it can. */
export const whyNotLeave = (members: ReadonlyArray<MemberStatus>, old: MemberStatus): string | undefined => {
  if (!old.isVoter) return undefined
  const others = members.filter(({ id }) => id !== old.id)
  const voters = others.filter(({ isVoter }) => isVoter)
  if (voters.length === 0) {
    return others.some(({ isHealthy }) => isHealthy)
      ? undefined
      : `${old.name} is the only scheduler that answers: start another node or scheduler first`
  }
  const silent = voters.filter(({ isHealthy }) => !isHealthy)
  const healthy = voters.length - silent.length
  return healthy * 2 > voters.length
    ? undefined
    : `without ${old.name}, ${healthy} of the ${voters.length} schedulers that vote would be healthy, which is not a quorum: start or remove ${silent.map(({ name }) => name).join(" and ")} first`
}

/** Resolves `given` to the address of a node. It may be a full address, or only a host, as `--host` takes it. */
const findNode = (nodes: Nodes, members: ReadonlyArray<MemberStatus>, given: string) => {
  const known = nodes.addresses()
  const present = known.filter((address) => nodes.removedStoreIds(address).length === 0)
  const onHost = (all: ReadonlyArray<string>) => all.filter((one) => [given, `[${given}]`].includes(hostOf(one)))
  // Removed nodes count as matches too, so that repeating the command does not remove the next node on that host.
  const found = known.includes(given) ? [given] : onHost(known)
  if (found.length === 1) return Effect.succeed(found[0]!)
  const member = members.find(({ address, name }) => address === given || name === given)
  return Effect.fail(
    schedulerError(
      "notFound",
      member !== undefined
        ? `the scheduler ${member.name} has no store: remove it with \`ctl member remove ${member.name}\``
        : found.length > 1
          ? `several nodes have the host ${given}: name one of ${found.join(", ")}`
          : `no node has the address ${JSON.stringify(given)}; ${present.length === 0 ? "the cluster has only separate processes" : `there are ${present.join(", ")}`}`
    )
  )
}

const stayingStores = (nodes: Nodes, address: string) =>
  nodes.stores.filter((one) => isUp(one) && nodeOf(one) !== address)

const domainCount = (nodes: Nodes, stores: ReadonlyArray<StoreStatus>, level: number): number =>
  new Set(stores.map(({ store }) => failureDomainsOf(nodes, store.id)[level] ?? store.id)).size

/** Returns why the node's replicas cannot be moved to other stores, or undefined if they can. */
const whyNotMove = (nodes: Nodes, address: string): string | undefined => {
  const { haltScheduling, isolationLevel, locationLabels, maxReplicas } = nodes.config
  if (haltScheduling) return "scheduling is halted, so no replica moves: run `ctl config halt-scheduling false`"
  const staying = stayingStores(nodes, address)
  const wanted = Math.min(maxReplicas, staying.length)
  const silent = staying.filter((one) => !isWorking(one))
  // Refuse only if this node still works. Dead nodes can be removed in any order, because their replicas add nothing to
  // a quorum.
  if (
    staying.length - silent.length < wanted &&
    nodes.storesAt(address).some((one) => !isTombstone(one) && isWorking(one))
  ) {
    const names = new Set(silent.map((one) => nodeOf(one) || `store ${one.store.id}`))
    return `without it the quorum of regions would depend on stores that are silent, hung or cut off: repair, start or remove ${[...names].join(" and ")} first`
  }
  const domains = isolationLevel === "" ? wanted : domainCount(nodes, staying, locationLabels.indexOf(isolationLevel))
  return domains < wanted
    ? `isolation-level allows one replica in each ${isolationLevel}, and only ${domains} would be left for ${wanted} replicas: add a node in another ${isolationLevel}, or lower max-replicas first`
    : undefined
}

const tolerance = (voters: number): string =>
  voters === 1
    ? "One votes, and its region stops while its store is down"
    : `${voters} vote, so any ${(voters - 1) / 2} may fail`

const costsOf = (nodes: Nodes, members: ReadonlyArray<MemberStatus>, address: string): ReadonlyArray<string> => {
  const { locationLabels, maxReplicas } = nodes.config
  const staying = stayingStores(nodes, address)
  const left = staying.length
  if (left === 0) return []
  const costs: Array<string> = []
  if (left < maxReplicas) {
    costs.push(
      `Each region keeps ${left} of the ${maxReplicas} replicas that max-replicas asks for. ${tolerance(votersAmong(left))}. \`ctl status\` warns until you add a node, or run \`ctl config max-replicas ${left}\`.`
    )
  }
  const schedulers = new Set([...staying.map(nodeOf), ...members.map((one) => one.address)])
  const candidates = [...schedulers].filter((one) => one !== "" && one !== address && !nodes.isLeaving(one)).length
  const voters = votersAmong(Math.max(1, candidates))
  if (voters < Math.max(2, members.filter(({ isVoter }) => isVoter).length)) {
    costs.push(
      voters === 1
        ? "One scheduler votes: transactions stop while its node is down. With three nodes any one may fail."
        : `Of the schedulers, ${tolerance(voters)}.`
    )
  }
  const [key = "host"] = locationLabels
  const domains = domainCount(nodes, staying, 0)
  const before = domainCount(
    nodes,
    nodes.stores.filter((one) => !isTombstone(one)),
    0
  )
  if (left >= domainsNeeded && domains < domainsNeeded && domains < before) {
    costs.push(`The loss of one ${key} can stop the cluster, until you add a node in another ${key}.`)
  }
  return costs
}

export const makeNodeRemovals = (scheduler: SchedulerServiceShape, view: GroupView) => {
  const whyNotGiveSeat = (address: string): string | undefined => {
    const members = view.members()
    const seat = members.find((one) => one.address === address)
    return seat && whyNotLeave(members, seat)
  }
  const lostQuorum = Effect.map(scheduler.problems, (problems) =>
    problems.some(({ kind }) => kind === "no-quorum")
      ? "regions have no quorum, so their replicas cannot move: do what `ctl status` says first"
      : undefined
  )

  const describe = Effect.fnUntraced(function* (given: string): Effect.fn.Return<NodeRemoval, SchedulerError> {
    const nodes = yield* readNodes(scheduler)
    const members = view.members()
    const address = yield* findNode(nodes, members, given)
    const own = nodes.storesAt(address).filter((one) => !isTombstone(one))
    const replicas = own.reduce((sum, { regionCount }) => sum + regionCount, 0)
    const hasSeat = members.some((one) => one.address === address)
    const firsts = own.filter(({ store }) => store.nodeAddress === address).map(({ store }) => store.id)
    if (firsts.length > 1 && own.some(isUp)) {
      const message = `the stores ${firsts.join(" and ")} both name the node ${address}, because a node has moved to the address of another one. Remove the one that is gone with \`ctl remove-store\` and \`ctl member remove\``
      return yield* schedulerError("refused", message)
    }
    const obstacle =
      own.length > 0 && stayingStores(nodes, address).length === 0
        ? "it is the last node, so there is nowhere to move its data"
        : (whyNotGiveSeat(address) ?? (replicas > 0 ? ((yield* lostQuorum) ?? whyNotMove(nodes, address)) : undefined))
    return {
      address,
      state: !nodes.isLeaving(address) ? "staying" : own.length > 0 || hasSeat ? "leaving" : "removed",
      storeIds: own.map(({ store }) => store.id),
      replicas,
      hasSeat,
      costs: costsOf(nodes, members, address),
      obstacle
    }
  })

  const begin = Effect.fnUntraced(function* (given: string) {
    const { address, obstacle, state, storeIds } = yield* describe(given)
    if (state === "staying") {
      if (obstacle !== undefined) return yield* schedulerError("refused", `node ${address} stays: ${obstacle}`)
      for (const id of storeIds) yield* scheduler.removeStore(id, { force: false, acceptsFewerReplicas: true })
      yield* Effect.logInfo(`node ${address} is being removed`)
    }
    return yield* describe(address)
  })

  /**
   * Removes a store. Removing a node's last store also removes the node from the scheduler group, so it is refused if
   * the group cannot do without that member.
   */
  const removeStore: SchedulerServiceShape["removeStore"] = Effect.fnUntraced(function* (storeId, options) {
    const nodes = yield* readNodes(scheduler)
    const status = nodes.stores.find(({ store }) => store.id === storeId)
    const isLast = status !== undefined && isUp(status) && nodes.storesAt(nodeOf(status)).filter(isUp).length === 1
    const obstacle = isLast && !options.force ? whyNotGiveSeat(nodeOf(status)) : undefined
    if (obstacle !== undefined) {
      return yield* schedulerError("refused", `store ${storeId} is the last one of its node, and ${obstacle}`)
    }
    yield* scheduler.removeStore(storeId, options)
  })

  return { describe, begin, removeStore }
}

export type NodeRemovals = ReturnType<typeof makeNodeRemovals>
