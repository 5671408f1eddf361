/** How this process opens its databases. Without a way they are in memory, on virtual time. */
import type { Way } from "../Trace.ts"

export const way = process.env["PROGRAM_WAY"] as Way | undefined

/** Other processes and threads need the real time. A program must then leave out all that depends on its speed. */
export const isRealTime: boolean = way !== undefined

/** A duration that may end during a program only on virtual time. */
export const brief = (duration: string): string => (isRealTime ? "1h" : duration)

/** A timeout that no call is meant to reach. */
export const timeoutMs: number = isRealTime ? 600_000 : 5_000
