/**
 * Decides whether the disk is full. The store checks at startup, with each store heartbeat, and after many writes: on a
 * small volume, the writes between two heartbeats can be more than the reserve.
 */
import { EngineError, type EngineStats, reserveOf, roomOnDisk, usualReserveBytes } from "@reefkv/engine"
import { orFailedRead } from "../disk/unreadable.ts"
import type { StoreState } from "../state/StoreState.ts"

/**
 * The free space is checked again once writes have reached this fraction of it. The fraction is small because each byte
 * is stored several times: in the Raft log, a journal and the data file.
 */
const unseenShare = 1 / 32
/**
 * The maximum number of copies of one write on the disk. The Raft log and the data each keep up to four: two in
 * journals, one in the main file, and one in its write-ahead log.
 */
const copiesMax = 8
/**
 * While disk space is short, a region's log is limited to this fraction of the volume. A follower that falls further
 * behind gets a snapshot.
 */
const logShareMax = 1 / 16

/**
 * Reads the engine's statistics. If the read fails, returns the previous statistics, or throws EngineError if there are
 * none.
 */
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
