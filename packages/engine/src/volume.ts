/** The sizes on disk that scale with the size of the volume. */
import type { EngineStats } from "./Engine.ts"

const mib = 1024 * 1024
export const usualReserveBytes = 256 * mib
/** The reserve holds what journals, logs and memtables still write after the store has begun to reject writes. */
const reserveShareMax = 1 / 4
/**
 * On a volume of at least this size, these files have their usual sizes. On a smaller one, they fit into the reserve
 * together.
 */
const roomyBytes = 2048 * mib
const fileShareMin = 1 / 128

/**
 * Some file systems report a capacity of 0, which says nothing. `givenBytes` is 0 if the reserve scales with the
 * volume.
 */
export const reserveOf = ({ capacityBytes }: Pick<EngineStats, "capacityBytes">, givenBytes: number): number =>
  givenBytes || Math.min(usualReserveBytes, Math.ceil((capacityBytes || Number.POSITIVE_INFINITY) * reserveShareMax))

/** The size of a journal or a log that has `usualBytes` on a large volume. */
export const onVolume = (capacityBytes: number | undefined, usualBytes: number): number =>
  Math.ceil(usualBytes * Math.min(1, Math.max(fileShareMin, (capacityBytes || roomyBytes) / roomyBytes)))

/** Lowers a size that the user may have raised above `usualBytes`, but only on a small volume. */
export const fittingVolume = (capacityBytes: number | undefined, bytes: number, usualBytes: number): number => {
  const bytesMax = onVolume(capacityBytes, usualBytes)
  return bytesMax < usualBytes ? Math.min(bytes, bytesMax) : bytes
}
