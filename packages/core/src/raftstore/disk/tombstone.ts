import type { WriteBatch } from "@reefkv/engine"
import { putLineage } from "./lineage.ts"
import {
  type ConfChangePosition,
  deleteApplyState,
  deleteDamage,
  deleteRemoval,
  putLastSource,
  putRegionState,
  putRemoval,
  type RegionState,
  stagedRange
} from "./records.ts"

export interface Tombstone extends Pick<RegionState, "region" | "removedPeerId" | "mergedInto"> {
  /**
   * The log position of the conf change that removed the peer. Known only if the removed peer, or the peer that
   * reported the removal, has applied that conf change.
   */
  readonly removal?: ConfChangePosition | undefined
}

/** Replaces all records of a peer by its tombstone. The region's data stays. The batch must be synced before the log is destroyed. */
export const putTombstone = (batch: WriteBatch, { removal, ...state }: Tombstone): void => {
  const regionId = state.region.id
  deleteApplyState(batch, regionId)
  deleteDamage(batch, regionId)
  putLastSource(batch, regionId, undefined)
  putLineage(batch, regionId, undefined)
  const staged = stagedRange(regionId)
  batch.deleteRange("raft", staged.start, staged.end)
  putRegionState(batch, { kind: "Tombstone", ...state })
  if (removal === undefined) deleteRemoval(batch, regionId)
  else putRemoval(batch, regionId, removal)
}
