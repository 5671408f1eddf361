/**
 * Decides whether the disk is full. The store checks at startup, with each store heartbeat, and after many writes: on a
 * small volume, the writes between two heartbeats can be more than the reserve.
 */
import { EngineError, type EngineStats, roomOnDisk } from "@reefkv/engine"
import { reserveOf, usualReserveBytes } from "@reefkv/engine/internal"
import { orFailedRead } from "../disk/unreadable.ts"
import type { StoreState } from "../state/StoreState.ts"

/**
 * Writes may take this share of the free space before the next check. Each byte is in a log, a journal and the data
 * file.
 */
const unseenShare = 1 / 32
/**
 * The maximum number of copies of a write on the disk: in two journals of the log and of the data, in their files, and
 * in their write-ahead logs.
 */
const copiesMax = 8
/** While space is short, a region's log may have this share of the volume. A slow follower then gets a snapshot. */
const logShareMax = 1 / 16

/** After a failed read, the previous statistics serve until the next call. Throws EngineError if there are none. */
export const readStats = (store: StoreState): EngineStats => {
  const stats = orFailedRead(() => store.engine.stats())
  if (!(stats instanceof EngineError)) store.engineStats = stats
  if (store.engineStats === undefined) throw stats
  return store.engineStats
}

/** Returns the space for new data, including the reserve; undefined without a disk. Throws EngineError. */
export const checkDiskRoom = (store: StoreState, stats: EngineStats = readStats(store)): number | undefined => {
  const reserveBytes = reserveOf(stats, store.config.diskReserveBytes)
  if (reserveBytes !== store.disk.reserveBytes) store.engine.setReserve?.(reserveBytes)
  const availableBytes = roomOnDisk(stats, reserveBytes)
  const roomBytes = availableBytes ?? Number.POSITIVE_INFINITY
  const isShort = roomBytes < 2 * reserveBytes
  const isSmall = store.config.diskReserveBytes === 0 && reserveBytes < usualReserveBytes
  store.disk = {
    reserveBytes,
    writeBytesMax: isSmall ? roomBytes / copiesMax : Number.POSITIVE_INFINITY,
    logBytesMax: isShort && stats.capacityBytes ? stats.capacityBytes * logShareMax : Number.POSITIVE_INFINITY,
    lookAtBytes: store.counters.bytesWritten + Math.max(roomBytes, reserveBytes) * unseenShare
  }
  const isFull = roomBytes < reserveBytes
  if (availableBytes === undefined || isFull === store.diskFull) return availableBytes
  store.diskFull = isFull
  store.emit({ type: isFull ? "DiskFull" : "DiskHasRoom", storeId: store.storeId, availableBytes })
  return availableBytes
}
