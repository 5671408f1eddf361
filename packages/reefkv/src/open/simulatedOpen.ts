/** Lets `open` and `connect` find a running simulation without importing its code. */
import type { LocalProcess } from "@reefkv/client"
import type { Database } from "@reefkv/database"
import type { CommonOptions } from "./CommonOptions.ts"

/**
 * Opens a simulated database. `location` identifies the database, and is undefined if the call names no directory or
 * address.
 */
export type SimulatedOpen = (call: string, location: string | undefined, options: CommonOptions) => Database

/** The `open` of each simulated process. The real process has no entry. */
export const simulatedOpenOf = new WeakMap<LocalProcess, SimulatedOpen>()
