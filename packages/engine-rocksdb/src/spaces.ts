/**
 * The first byte of each RocksDB key selects a space: either one of our column families, or the engine's own records. A
 * space ends where the next number begins.
 */
import type { ColumnFamily } from "@reefkv/engine"

/** Records of the engine itself: see tombstoneRecords.ts and RocksdbJournal.ts. */
export const ownSpace = 1

export const spaceOf: Readonly<Record<ColumnFamily, number>> = {
  default: 2,
  lock: 3,
  write: 4,
  raft: 5,
  raw: 6,
  raw_lock: 7,
  raw_write: 8
}
