/**
 * Hooks for the layers above the store, whose state depends on which regions the store has and leads. Examples are lock
 * waits, in-memory locks, deadlock detection and the highest read timestamp. The store's loop calls a hook in the same
 * synchronous step in which the change becomes visible. A hook must not throw, wait, or call the router.
 */
import type { WriteBatch } from "@reefkv/engine"
import type { metapb, RegionId, raft_serverpb } from "@reefkv/wire"

/**
 * A change of a region on this store. `region` is the state afterwards. Handle every type by name, and end the switch
 * with `change satisfies never`, so that a new type causes a compile error instead of being silently ignored.
 */
export type RegionChange =
  /** The store now has the region: after startup, a split of its parent, or its first snapshot. */
  | { readonly type: "created"; readonly regionId: RegionId; readonly region: metapb.Region }
  /** Peers were added, removed, promoted or demoted. Range and data are the same. */
  | { readonly type: "members"; readonly regionId: RegionId; readonly region: metapb.Region }
  /** A split gave a part of the range to new regions. */
  | { readonly type: "shrunk"; readonly regionId: RegionId; readonly region: metapb.Region }
  /**
   * A merge added the range and the data of a source region, whose `removed` change was reported just before. The
   * source may have had its leader on another store, so this store's in-memory leader state is not valid for the new
   * keys.
   */
  | { readonly type: "grown"; readonly regionId: RegionId; readonly region: metapb.Region }
  /** Only the epoch has risen: a merge was prepared, aborted or rolled back. Range, members and data are the same. */
  | { readonly type: "epoch"; readonly regionId: RegionId; readonly region: metapb.Region }
  /** A snapshot or a recovery replaced the peer's state. Range, members and data may all differ. The peer does not lead. */
  | { readonly type: "replaced"; readonly regionId: RegionId; readonly region: metapb.Region }
  /** The peer was destroyed. It may never have had a range. */
  | { readonly type: "removed"; readonly regionId: RegionId }

/**
 * A garbage collection safe point: versions that only reads below `ts` can see may be deleted. It applies to the
 * keyspace `keyspaceId`. With `KEYSPACE_ID_NONE` it applies to all keyspaces that have no safe point of their own.
 */
export interface SafePoint {
  readonly keyspaceId: number
  readonly ts: bigint
}

export interface RegionObserver {
  /** This store's peer began to lead the region in `term`, or stopped. */
  readonly onRole?: (regionId: RegionId, role: { readonly isLeader: boolean; readonly term: number }) => void
  readonly onChange?: (change: RegionChange) => void
  /** Called for the same changes as `onChange`, without their type. `region` is undefined if the peer was destroyed. */
  readonly onRegion?: (regionId: RegionId, region: metapb.Region | undefined) => void
  /**
   * Called on the leader when another replica requests a read index for a read at timestamp `ts`. Return false to delay
   * the answer, and then call `askAgain` once, later. `isGiven` is true if the client may have chosen `ts` itself
   * instead of getting it from the scheduler.
   */
  readonly onReplicaRead?: (regionId: RegionId, ts: bigint, askAgain: () => void, isGiven?: boolean) => boolean
  /**
   * Versions below these safe points were deleted from this store's data, or are about to be. Called immediately for
   * the safe points that are already known.
   */
  readonly onSafePoints?: (points: ReadonlyArray<SafePoint>) => void
  /**
   * Called when the store sends a snapshot of this region. Returns a range that covers the region's past range
   * deletions, which the receiver could not detect from the data.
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
