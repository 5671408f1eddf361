/**
 * A cluster timestamp consists of the milliseconds since the epoch and an 18-bit counter. All programs get their
 * timestamps from the same source, so stored times are compared with timestamps and not with a machine's clock.
 */
const counterBits = 18n

export const msOf = (timestamp: bigint): number => Number(timestamp >> counterBits)

export const later = (timestamp: bigint, ms: number): bigint => timestamp + (BigInt(Math.floor(ms)) << counterBits)
