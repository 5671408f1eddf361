/**
 * Why a store rejected a request to a region. These are answers of the protocol, not failures: plain values inside the core,
 * turned into `errorpb.Error` when a reply is encoded.
 * Source: kvproto errorpb; when each is sent: tikv raftstore `check_store_id … check_region_epoch`.
 */
import type { metapb, RegionId, StoreId } from "@reefkv/wire"

export type RegionError =
  | { readonly _tag: "NotLeader"; readonly regionId: RegionId; readonly leader: metapb.Peer | undefined }
  | { readonly _tag: "RegionNotFound"; readonly regionId: RegionId }
  | { readonly _tag: "KeyNotInRegion"; readonly key: Uint8Array; readonly region: metapb.Region }
  /** `currentRegions`: the region as it is now, and regions that were split from it since the caller's epoch. */
  | { readonly _tag: "EpochNotMatch"; readonly currentRegions: ReadonlyArray<metapb.Region> }
  /** Rejected before it was proposed or read. The caller may retry later. */
  | { readonly _tag: "ServerIsBusy"; readonly reason: string }
  /** Certainly not applied: the request's term was too old, or another entry was applied at its index (see proposals.ts). */
  | { readonly _tag: "StaleCommand"; readonly message: string }
  | { readonly _tag: "StoreNotMatch"; readonly requestStoreId: StoreId; readonly actualStoreId: StoreId }
  | { readonly _tag: "MismatchPeerId"; readonly requestPeerId: number; readonly actualPeerId: number }
  | {
      readonly _tag: "RaftEntryTooLarge"
      readonly regionId: RegionId
      readonly entryBytes: number
      readonly maxBytes: number
    }
  | { readonly _tag: "RegionNotInitialized"; readonly regionId: RegionId }
  /** The region is the frozen source of a merge. It will soon be removed, or serve requests again. */
  | { readonly _tag: "Merging"; readonly regionId: RegionId }
  | { readonly _tag: "ReadIndexNotReady"; readonly regionId: RegionId; readonly reason: string }
  | { readonly _tag: "DiskFull"; readonly storeId: StoreId; readonly message: string }
  /** The deadline passed before the request was proposed or read, so nothing was written. */
  | { readonly _tag: "DeadlineExceeded" }
  /**
   * The write was proposed, and may or may not be applied. Before its outcome was known, the deadline passed, the
   * leader changed, a snapshot replaced the log, the peer was destroyed, or the store stopped.
   */
  | { readonly _tag: "UndeterminedResult"; readonly message: string }
  /** Any other reason, in words for an operator: an invalid admin request, a rejected conf change. */
  | { readonly _tag: "Refused"; readonly message: string }
