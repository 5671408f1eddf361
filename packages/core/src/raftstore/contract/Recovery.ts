/**
 * The changes that recover a region after most of its voters are permanently lost. They do not go through the log,
 * because no entry can be committed. See command/recover.ts and docs/internals/decisions/0021-lost-quorum.md.
 */
import type { metapb, PeerId, RegionId } from "@reefkv/wire"

export type RecoveryRequest =
  | {
      /** The replica on this store becomes the only member of its region. */
      readonly type: "keepAlone"
      readonly regionId: RegionId
      /** The epoch that the caller knows. The request is rejected if the region has changed since. */
      readonly epoch: metapb.RegionEpoch
      /**
       * The minimum epoch and term after the recovery. They are above those of any replica that may still be running.
       */
      readonly next: metapb.RegionEpoch
      readonly term: number
      /** Members that the caller has found unable to vote for this replica, although their stores run. */
      readonly unusablePeerIds?: ReadonlyArray<PeerId>
      /** The replica gives up its keys outside this range, because newer regions have them. */
      readonly within?: Pick<metapb.Region, "startKey" | "endKey">
      /** Unused ids under which the replica continues, because its region may have merged into another one. */
      readonly newIds?: { readonly regionId: RegionId; readonly peerId: PeerId } | undefined
    }
  | {
      /** Destroys a replica from which no region continues, if it still has this id and epoch. */
      readonly type: "discard"
      readonly regionId: RegionId
      readonly peerId: PeerId
      readonly epoch: metapb.RegionEpoch
    }
  | {
      /** A new region without data. `region` has one peer, on this store. */
      readonly type: "createEmpty"
      readonly region: metapb.Region
    }

export type RecoveryAnswer =
  | { readonly _tag: "Recovered"; readonly region: metapb.Region }
  /** `isTemporary`: the same request can succeed a moment later. */
  | { readonly _tag: "RecoveryRefused"; readonly reason: string; readonly isTemporary: boolean }

/** A request that waits for the end of a pass of the store's loop. */
export interface RecoveryDue {
  readonly request: RecoveryRequest
  readonly answer: (answer: RecoveryAnswer) => void
}
