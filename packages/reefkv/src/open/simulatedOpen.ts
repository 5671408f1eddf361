/** How `open` and `connect` find the simulation, without loading it. */
import type { LocalProcess } from "@reefkv/client/internal"
import type { Database } from "@reefkv/database/internal/api"
import type { CommonOptions } from "./CommonOptions.ts"

/** `location` tells databases apart. It is undefined if the call names no directory or address. */
export type SimulatedOpen = (call: string, location: string | undefined, options: CommonOptions) => Database

/** Only simulated processes have an entry. */
export const simulatedOpenOf = new WeakMap<LocalProcess, SimulatedOpen>()
