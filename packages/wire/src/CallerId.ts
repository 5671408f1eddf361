/** The `caller_id` with which a connection identifies itself to the scheduler. */
import { Context } from "effect"
import { OWN_CALLER_ID } from "./roundedRegion.ts"

/**
 * The caller id of the client that restores a new cluster. The scheduler serves this client while all other clients
 * must wait.
 */
export const RESTORE_CALLER_ID = "reefkv-restore"

export const CallerId = Context.Reference<string>("@reefkv/wire/CallerId", { defaultValue: () => OWN_CALLER_ID })
