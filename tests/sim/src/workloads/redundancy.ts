/**
 * Decides which conf changes an admin request may make while one store, the victim, may have corrupt data. The voters
 * on the other stores must still form a quorum after the change. The request is checked against the scheduler's view of
 * the region, in the same event-loop tick in which the scheduler plans the operator. If another conf change gets to the
 * region first, the operator is cancelled.
 *
 * A removal can leave two voters, both on intact stores. Such a region tolerates no damage. A different store may
 * therefore only become the victim once the region has three voters again and no removal can still be in progress.
 */
import { EngineError, type RaftLogService } from "@reefkv/engine"
import type { OperatorRequest, SchedulerEvent } from "@reefkv/scheduler"
import type { Checker, Cluster, SimStore } from "@reefkv/sim"
import { isInJointState, isVoter, type metapb, type StoreId } from "@reefkv/wire"

/** Smallest number of voters that tolerates one damaged voter. */
const votersMin = 3
/** A step of an operator that has had no effect for this long is considered lost. */
const stepLostMs = 1_500
/** `LogEntry.kind` of all entries except conf changes. */
const normalEntry = 0

export class Redundancy implements Checker {
  private readonly cluster: Cluster
  private lastRemovalMs = Number.NEGATIVE_INFINITY

  constructor(cluster: Cluster) {
    this.cluster = cluster
  }

  /** True if the region tolerates the change. `victim` is undefined if no store may be damaged now. */
  permits(region: metapb.Region, request: OperatorRequest, victim: SimStore | undefined): boolean {
    const before = region.peers.filter(isVoter).map(({ storeId }) => storeId)
    if (isInJointState(region) || before.length < votersMin) return false
    const after = votersAfter(before, region, request)
    if (after.length < votersMin && victim === undefined) return false
    const good = after.filter((storeId) => this.isGood(storeId, victim))
    if (good.length * 2 <= after.length) return false
    if (after.length < votersMin) this.lastRemovalMs = this.cluster.world.nowMs
    return true
  }

  onSchedulerEvent(event: SchedulerEvent): void {
    if (event.type === "OperatorStepSent" && event.desc === "admin-remove-peer") {
      this.lastRemovalMs = this.cluster.world.nowMs
    }
  }

  /** Describes a removal that may still be in progress; undefined if there is none. */
  whyRemovalMayCome(): string | undefined {
    const { cluster } = this
    if (cluster.world.nowMs - this.lastRemovalMs < stepLostMs) return "a removal may be under way"
    for (const { host, running } of cluster.runningStores) {
      for (const { region, appliedIndex, lastIndex } of running!.router.regions()) {
        if (lastIndex <= appliedIndex) continue
        const tail = readLog(running!.raftLog, region.id, appliedIndex + 1, lastIndex + 1)
        if (tail === undefined) return `${host.name} cannot read its log of region ${region.id}`
        if (tail.some(({ kind }) => kind !== normalEntry)) {
          return `${host.name} has not applied a conf change of region ${region.id}`
        }
      }
    }
    return undefined
  }

  /** False for the victim, and for a store that was removed. */
  private isGood(storeId: StoreId, victim: SimStore | undefined): boolean {
    const store = this.cluster.storeOf(storeId)
    return store !== undefined && store !== victim && store.storeId === storeId
  }
}

/**
 * Returns the log entries, or undefined if the log is unreadable. The entries are few, because a leader limits its
 * uncommitted entries.
 */
const readLog = (raftLog: RaftLogService, regionId: number, from: number, to: number) => {
  try {
    return raftLog.entries(regionId, from, to, Number.MAX_SAFE_INTEGER)
  } catch (error) {
    if (error instanceof EngineError) return undefined
    throw error
  }
}

/**
 * Returns the stores that have a voter after the change. For a scatter it returns the current stores: the number of
 * voters stays the same, and their new stores are not known yet.
 */
const votersAfter = (
  before: ReadonlyArray<StoreId>,
  region: metapb.Region,
  request: OperatorRequest
): ReadonlyArray<StoreId> => {
  switch (request.kind) {
    case "remove-peer":
      return before.filter((storeId) => storeId !== request.storeId)
    case "transfer-peer": {
      const isVoting = before.includes(request.fromStoreId)
      const present = region.peers.some(({ storeId }) => storeId === request.toStoreId)
      if (!isVoting || present) return before
      return [...before.filter((storeId) => storeId !== request.fromStoreId), request.toStoreId]
    }
    default:
      return before
  }
}
