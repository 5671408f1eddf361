/**
 * What happens in a store, as typed values: elections, splits, merges, snapshots. The playground prints them, the
 * simulator records them, tests assert on them. A hot path checks `listening` before it builds an event.
 */
import type { metapb, PeerId, RegionId, StoreId } from "@reefkv/wire"
import { Context } from "effect"

interface AtRegion {
  readonly storeId: StoreId
  readonly regionId: RegionId
}

/** Why a region splits. A large region is measured by samples, so `measured` can be slightly below `limit`. */
export type SplitCause =
  | { readonly type: "size" | "keys"; readonly measured: number; readonly limit: number }
  | { readonly type: "client" | "scheduler" }

export type StoreEvent =
  | { readonly type: "StoreStarted"; readonly storeId: StoreId; readonly regions: number }
  /** A graceful stop has begun; `leaders` is the number of regions that the store leads. */
  | { readonly type: "StoreStopping"; readonly storeId: StoreId; readonly leaders: number }
  /** `DiskFull`: less than the reserve is free, so writes are rejected. `DiskHasRoom`: they are accepted again. */
  | { readonly type: "DiskFull" | "DiskHasRoom"; readonly storeId: StoreId; readonly availableBytes: number }
  | { readonly type: "StoreBootstrapped"; readonly storeId: StoreId; readonly region: metapb.Region }
  | (AtRegion & { readonly type: "LeaderElected"; readonly peerId: PeerId; readonly term: number })
  | (AtRegion & { readonly type: "LeaderLost"; readonly peerId: PeerId; readonly term: number })
  | (AtRegion & {
      readonly type: "SplitChecked"
      readonly bytes: number
      readonly keys: number
      readonly splitKeys: number
    })
  /** The scheduler asked to halve the region, but the region is empty, or its last key holds most of its data. */
  | (AtRegion & { readonly type: "SplitKeyNotFound" })
  | (AtRegion & {
      readonly type: "SplitAsked"
      readonly cause: SplitCause
      readonly version: number
      readonly splitKeys: ReadonlyArray<Uint8Array>
    })
  | (AtRegion & { readonly type: "SplitRefused"; readonly reason: string })
  | (AtRegion & {
      readonly type: "SplitProposed"
      readonly index: number
      readonly newRegionIds: ReadonlyArray<RegionId>
    })
  | (AtRegion & { readonly type: "SplitApplied"; readonly regions: ReadonlyArray<metapb.Region> })
  /**
   * The source's leader has rejected the merge, and nothing has changed. In all merge events with a `targetId`,
   * `regionId` is the source.
   */
  | (AtRegion & { readonly type: "MergeRefused"; readonly targetId: RegionId; readonly reason: string })
  /** The source's leader has proposed PrepareMerge. */
  | (AtRegion & { readonly type: "MergePrepared"; readonly targetId: RegionId; readonly index: number })
  /**
   * A replica of the source has applied PrepareMerge, and serves no requests. `version` is the source's new epoch
   * version.
   */
  | (AtRegion & { readonly type: "MergeFrozen"; readonly targetId: RegionId; readonly version: number })
  /** A replica of the target `regionId` has taken over the source's keys. `region` is the target afterwards. */
  | (AtRegion & { readonly type: "MergeCommitted"; readonly source: metapb.Region; readonly region: metapb.Region })
  /** A replica of the target `regionId` has raised its version to `version`, so that the merge can never be committed. */
  | (AtRegion & { readonly type: "MergeAborted"; readonly sourceId: RegionId; readonly version: number })
  /** A replica of the source serves requests again. `version` is the source's new epoch version. */
  | (AtRegion & { readonly type: "MergeRolledBack"; readonly targetId: RegionId; readonly version: number })
  | (AtRegion & {
      readonly type: "RegionCreated"
      readonly peerId: PeerId
      readonly cause: "bootstrap" | "split" | "message" | "restart"
    })
  | (AtRegion & {
      readonly type: "RegionDestroyed"
      readonly peerId: PeerId
      readonly cause: "removed" | "stale" | "merged"
    })
  | (AtRegion & { readonly type: "ConfChangeProposed"; readonly index: number; readonly summary: string })
  | (AtRegion & { readonly type: "ConfChangeApplied"; readonly region: metapb.Region; readonly summary: string })
  | (AtRegion & { readonly type: "LeaderTransferStarted"; readonly toPeerId: PeerId })
  | (AtRegion & { readonly type: "SnapshotGenerated"; readonly index: number; readonly toPeerId: PeerId })
  | (AtRegion & {
      readonly type: "SnapshotSent"
      readonly index: number
      readonly toPeerId: PeerId
      readonly ok: boolean
      readonly bytes: number
      /**
       * Why the transfer failed. It can fail even after the snapshot has arrived, if the leader truncates the entries
       * after the snapshot before the peer has received them.
       */
      readonly reason?: string
    })
  | (AtRegion & { readonly type: "SnapshotApplied"; readonly index: number; readonly bytes: number })
  | (AtRegion & { readonly type: "SnapshotRefused"; readonly reason: string; readonly wasReceiving?: true })
  | (AtRegion & { readonly type: "LogCompacted"; readonly index: number })
  | (AtRegion & { readonly type: "ConsistencyChecked"; readonly index: number; readonly hash: string })
  /**
   * The replicas' hashes differ, but no hash has a majority, so no replica is halted. `hashes` lists each store's hash.
   */
  | (AtRegion & { readonly type: "ReplicasDiffer"; readonly index: number; readonly hashes: string })
  | (AtRegion & { readonly type: "OperatorStepReceived"; readonly step: string })
  | (AtRegion & {
      readonly type: "PeerDamaged"
      readonly peerId: PeerId
      readonly message: string
      /** The peer is not halted, because no other replica can replace it. */
      readonly isServing?: true
      /** Pages could not be read, but no wrong data was found. The damage ends if they become readable again. */
      readonly isUnreadable?: true
    })

export interface StoreEventSink {
  readonly listening: () => boolean
  readonly emit: (event: StoreEvent) => void
}

/** One sink per process. The default one drops all events. */
export const StoreEvents = Context.Reference<StoreEventSink>("@reefkv/core/StoreEvents", {
  defaultValue: () => ({ listening: () => false, emit: () => {} })
})
