/**
 * Timestamps of the cluster: milliseconds since the epoch, and an 18-bit counter. All programs have the same ones, so times that
 * are stored are compared with them and not with the clock of a machine.
 */
const counterBits = 18n

export const msOf = (timestamp: bigint): number => Number(timestamp >> counterBits)

export const later = (timestamp: bigint, ms: number): bigint => timestamp + (BigInt(Math.floor(ms)) << counterBits)
