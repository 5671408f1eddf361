/** Random admin requests during the load: operators of the scheduler, and requests to leaders as a control tool sends them. */
import type { AdminRequest } from "@reefkv/core"
import type { OperatorRequest } from "@reefkv/scheduler"
import type { Cluster, Rng } from "@reefkv/sim"
import { composeTimestamp, epochOf, equalBytes, type metapb, whyNotMergeable, whyRangesCannotMerge } from "@reefkv/wire"
import { Effect } from "effect"
import { keyName } from "./KvClient.ts"
import type { AdminName, RunOptions } from "./options.ts"

/**
 * Lets a workload veto an operator. Returns false for a conf change after which the cluster could not recover from the
 * damage that the workload causes.
 */
export type Permits = (region: metapb.Region, request: OperatorRequest) => boolean

/** Chooses a key at which a region is split. */
export type SplitKey = (rng: Rng) => Uint8Array

/**
 * Returns true if the regions are adjacent. This cheap test comes before `whyRangesCannotMerge`, whose message is
 * costly to format.
 */
const touch = (a: metapb.Region, b: metapb.Region): boolean =>
  equalBytes(a.endKey, b.startKey) || equalBytes(b.endKey, a.startKey)

export class Admin {
  private readonly cluster: Cluster
  private readonly permits: Permits
  private readonly splitKey: SplitKey
  private readonly rng: Rng
  private readonly timestamps: Rng

  constructor(cluster: Cluster, permits: Permits = () => true, splitKey?: SplitKey) {
    this.cluster = cluster
    this.permits = permits
    this.splitKey = splitKey ?? ((rng) => new TextEncoder().encode(keyName(rng.below(cluster.options.keys))))
    this.rng = cluster.world.rng("admin")
    this.timestamps = cluster.world.rng("timestamps")
  }

  /** Sends a random request to a random region. */
  act(weights: RunOptions["admin"]): void {
    const { rng, cluster } = this
    if (weights.length === 0) return
    const regions = cluster.knownRegions()
    if (regions.length === 0) return
    this.do(rng.weighted(weights), rng.pick(regions))
  }

  /**
   * Merges two random adjacent regions. Either sends the merge command directly to the source's leader, or adds an
   * operator, which first moves the replicas of both regions onto the same stores.
   */
  merge(): void {
    const regions = this.cluster.knownRegions()
    const pairs = regions.flatMap((source) =>
      regions.flatMap((target) =>
        touch(source, target) && whyRangesCannotMerge(source, target, "V1") === undefined ? [{ source, target }] : []
      )
    )
    if (pairs.length === 0) return
    const { source, target } = this.rng.pick(pairs)
    this.cluster.world.log(`admin merge region ${source.id} into ${target.id}`)
    if (whyNotMergeable(source, target, "V1") === undefined && this.rng.chance(0.7)) {
      this.atLeader(source.id, { type: "merge", target })
    } else this.change({ kind: "merge-region", regionId: source.id, targetRegionId: target.id })
  }

  /** Requests timestamps and checks their order. */
  askTimestamp(): void {
    const { cluster } = this
    const few = 1 + this.rng.below(3)
    // Sometimes request almost all timestamps of one millisecond, so that the next request must advance to another
    // millisecond.
    const count = this.timestamps.chance(0.2) ? this.timestamps.between(100_000, 2 ** 18 - 1) : few
    const floor = cluster.timestamps.floor()
    // Call the scheduler's service directly, because its RPC port refuses requests for so many timestamps.
    cluster.scheduler.ask((scheduler) =>
      Effect.map(scheduler.tso(count), ({ logical, physical }) =>
        cluster.timestamps.onAnswer(cluster.world, floor, composeTimestamp(physical, logical), count)
      )
    )
  }

  private do(what: AdminName, region: metapb.Region): void {
    const { rng, cluster } = this
    const { scheduler } = cluster
    const regionId = region.id
    const storeId = rng.pick(cluster.stores).storeId
    const key = this.splitKey(rng)
    if (storeId === 0) return
    const peer = region.peers.find((one) => one.storeId === storeId)
    cluster.world.log(`admin ${what} region ${regionId} store ${storeId}`)
    switch (what) {
      case "split":
        scheduler.ask((s) => s.addOperator({ kind: "split-region", regionId, policy: "usekey", keys: [key] }))
        break
      case "transferLeader":
        scheduler.ask((s) => s.addOperator({ kind: "transfer-leader", regionId, toStoreId: storeId }))
        break
      case "movePeer": {
        const from = rng.pick(region.peers).storeId
        const free = cluster.stores.filter((one) => region.peers.every((held) => held.storeId !== one.storeId))
        const to = free.length > 0 ? rng.pick(free).storeId : storeId
        this.change({ kind: "transfer-peer", regionId, fromStoreId: from, toStoreId: to })
        break
      }
      case "addPeer":
        scheduler.ask((s) => s.addOperator({ kind: "add-peer", regionId, storeId }))
        break
      case "removePeer":
        this.change({ kind: "remove-peer", regionId, storeId })
        break
      case "addLearner":
        scheduler.ask((s) => s.addOperator({ kind: "add-learner", regionId, storeId }))
        break
      case "scatter":
        this.change({ kind: "scatter-region", regionId, group: "" })
        break
      case "allocId":
        this.allocIds()
        break
      case "splitAtStore":
        this.atLeader(regionId, { type: "split", splitKeys: [key] })
        break
      case "transferLeaderAtStore":
        if (peer !== undefined) this.atLeader(regionId, { type: "transferLeader", peer })
        break
      case "consistencyCheck":
        this.atLeader(regionId, { type: "consistencyCheck" })
        break
      case "compactLog": {
        const applied = cluster.leaderOf(regionId)?.status.appliedIndex ?? 0
        if (applied >= 8) this.atLeader(regionId, { type: "compactLog", index: applied - rng.below(4) })
        break
      }
    }
  }

  /** Adds the operator if the workload permits it for the scheduler's current region. */
  private change(request: OperatorRequest): void {
    this.cluster.scheduler.ask((s) =>
      Effect.flatMap(s.regions, (regions) => {
        const known = regions.find(({ region }) => region?.id === request.regionId)?.region
        return known !== undefined && this.permits(known, request) ? s.addOperator(request) : Effect.void
      })
    )
  }

  private allocIds(): void {
    const { cluster } = this
    const count = 1 + this.rng.below(20)
    cluster.scheduler.ask((s) =>
      Effect.map(s.allocId(count), (last) => cluster.ids.onAnswer(cluster.world, last, count))
    )
  }

  /** Sends the command to the leader's store. The result is only logged. AnswerCount checks that the store answers. */
  private atLeader(regionId: number, command: AdminRequest["command"]): void {
    const { world } = this.cluster
    const leader = this.cluster.leaderOf(regionId)
    if (leader === undefined) return
    const { store, status } = leader
    world.after(0, store.host, () => {
      store.running?.router.admin(
        {
          header: { regionId, epoch: epochOf(status.region), peer: undefined, term: 0, deadlineMs: 0 },
          command
        },
        (result) => world.log(`${store.host.name} admin ${command.type}: ${result._tag}`)
      )
    })
  }
}
