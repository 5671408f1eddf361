/** Scales the disk reserve and the sizes of journals, logs and memtables to the size of the volume. */
import type { EngineStats } from "./Engine.ts"

const mib = 1024 * 1024
export const usualReserveBytes = 256 * mib
/**
 * The largest fraction of a volume that the reserve may take. The reserve is the space for what journals, logs and
 * memtables still write after the store has begun to reject writes.
 */
const reserveShareMax = 1 / 4
/**
 * On a volume of at least this size, journals, logs and memtables have their usual sizes. On a smaller volume they are
 * scaled down, so that together they fit into the reserve.
 */
const roomyBytes = 2048 * mib
const fileShareMin = 1 / 128

/**
 * Returns the disk space to reserve: `givenBytes`, or a size that scales with the volume if `givenBytes` is 0. A
 * capacity of 0, which some file systems report, is treated as unknown.
 */
export const reserveOf = ({ capacityBytes }: Pick<EngineStats, "capacityBytes">, givenBytes: number): number =>
  givenBytes || Math.min(usualReserveBytes, Math.ceil((capacityBytes || Number.POSITIVE_INFINITY) * reserveShareMax))

/** The size of a journal or a log that has `usualBytes` on a large volume. */
export const onVolume = (capacityBytes: number | undefined, usualBytes: number): number =>
  Math.ceil(usualBytes * Math.min(1, Math.max(fileShareMin, (capacityBytes || roomyBytes) / roomyBytes)))

/**
 * Caps `bytes` at the scaled size if the volume is small. On a large volume `bytes` is returned unchanged, even if the
 * user has set it above `usualBytes`.
 */
export const fittingVolume = (capacityBytes: number | undefined, bytes: number, usualBytes: number): number => {
  const bytesMax = onVolume(capacityBytes, usualBytes)
  return bytesMax < usualBytes ? Math.min(bytes, bytesMax) : bytes
}
