import type { Clock } from "effect"

/**
 * Returns the monotonic time, which all deadlines in the client use. The wall clock can jump, which would lengthen or
 * shorten timeouts.
 */
export const monotonicMs = (clock: Clock.Clock): number => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
