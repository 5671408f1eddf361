/**
 * A large snapshot of a range in which this store has no region is direct: its rows are written to the data families as
 * they arrive. There is no old data to protect, and staging would write everything twice.
 *
 * The rows belong to no region until one synced batch writes the region's records (applySnapshot.ts). That is safe
 * because of these rules:
 *
 * - No region can get a part of the range meanwhile. Other snapshots and the recovery respect the range's reservation
 *   (IncomingSnapshots.ts), and splits and merges only rearrange the ranges that the store has.
 * - If the snapshot is not applied, the range passes from its reservation to the garbage ranges in one step of the
 *   loop, after the stream's last write. A worker then deletes the rows.
 * - After a crash, the start deletes all rows that no region owns. Every release does that.
 */
import type { KeyRange } from "@reefkv/engine"
import type { metapb } from "@reefkv/wire"
import type { StoreState } from "../state/StoreState.ts"
import type { SnapshotHead } from "../workers/snapshot/stage.ts"

/**
 * A snapshot of up to this many chunks is staged. Its chunks are usually deleted before they leave the memtable, and a
 * failure leaves no range to clear.
 */
export const stagedChunksMax = 16

export const mayBeDirect = (store: StoreState, { estimatedBytes, region }: SnapshotHead): boolean =>
  estimatedBytes > stagedChunksMax * store.config.snapshotChunkBytes &&
  store.regions.overlapping(region.startKey, region.endKey).length === 0

export const rangeOf = ({ endKey, startKey }: metapb.Region): KeyRange => ({ start: startKey, end: endKey })
