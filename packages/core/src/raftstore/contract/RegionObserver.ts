/**
 * Hooks for state above the store that depends on which regions it has and leads: lock waits, locks in memory, deadlock
 * detection, the largest timestamp read. The store's loop calls them in the same synchronous step in which the change becomes
 * visible. A hook must not throw, wait, or call the router.
 */
import type { WriteBatch } from "@reefkv/engine"
import type { metapb, RegionId, raft_serverpb } from "@reefkv/wire"

/**
 * What has happened to a region on this store; `region` is its state afterwards. Handle every type by name, and end the switch
 * with `change satisfies never`: a new type must break the build and not the data.
 */
export type RegionChange =
  /** The store now has the region: after startup, a split of its parent, or its first snapshot. */
  | { readonly type: "created"; readonly regionId: RegionId; readonly region: metapb.Region }
  /** Peers were added, removed, promoted or demoted. Range and data are the same. */
  | { readonly type: "members"; readonly regionId: RegionId; readonly region: metapb.Region }
  /** A split gave a part of the range to new regions. */
  | { readonly type: "shrunk"; readonly regionId: RegionId; readonly region: metapb.Region }
  /**
   * A merge added the range and the data of another region, whose `removed` came just before. That region may have had
   * another leader, so this store's leader state is not valid for the new keys.
   */
  | { readonly type: "grown"; readonly regionId: RegionId; readonly region: metapb.Region }
  /** Only the epoch has risen: a merge was prepared, aborted or rolled back. Range, members and data are the same. */
  | { readonly type: "epoch"; readonly regionId: RegionId; readonly region: metapb.Region }
  /** A snapshot or a recovery replaced the peer's state. Range, members and data may all differ. The peer does not lead. */
  | { readonly type: "replaced"; readonly regionId: RegionId; readonly region: metapb.Region }
  /** The peer was destroyed. It may never have had a range. */
  | { readonly type: "removed"; readonly regionId: RegionId }

/**
 * Versions may be deleted if they are visible only to reads below `ts`. A safe point applies to one keyspace, or with
 * `KEYSPACE_ID_NONE` to all other keyspaces.
 */
export interface SafePoint {
  readonly keyspaceId: number
  readonly ts: bigint
}

export interface RegionObserver {
  /** This store's peer began to lead the region in `term`, or stopped. */
  readonly onRole?: (regionId: RegionId, role: { readonly isLeader: boolean; readonly term: number }) => void
  readonly onChange?: (change: RegionChange) => void
  /** Called for the same changes as `onChange`, without their type. Undefined: the peer was destroyed. */
  readonly onRegion?: (regionId: RegionId, region: metapb.Region | undefined) => void
  /**
   * Another replica asks this store's peer, the leader, for a read index, to read at timestamp `ts`. Return false to
   * delay the answer, and then call `askAgain` once, later. `isGiven` means that `ts` might not come from the
   * scheduler.
   */
  readonly onReplicaRead?: (regionId: RegionId, ts: bigint, askAgain: () => void, isGiven?: boolean) => boolean
  /**
   * Versions below these safe points were deleted from this store's data, or are about to be. Called immediately for
   * the safe points that are already known.
   */
  readonly onSafePoints?: (points: ReadonlyArray<SafePoint>) => void
  /**
   * Called when the store sends a snapshot of this region. The result covers the region's range deletions, which leave
   * no trace in the data.
   */
  readonly deletedRangeIn?: (region: metapb.Region) => raft_serverpb.DeletedRange | undefined
  /**
   * Called on the receiver of a snapshot, with the result of the sender's `deletedRangeIn`. `batch` is durable before
   * the snapshot is applied.
   */
  readonly onDeletedRange?: (range: raft_serverpb.DeletedRange, batch: WriteBatch) => void
}

/** Calls the hooks of `observer` that are about a change. For implementations of the router. */
export const notifyOfChange = (observer: RegionObserver, change: RegionChange): void => {
  observer.onChange?.(change)
  observer.onRegion?.(change.regionId, change.type === "removed" ? undefined : change.region)
}
