/** The `caller_id` with which a connection identifies itself to the scheduler. */
import { Context } from "effect"
import { OWN_CALLER_ID } from "./roundedRegion.ts"

/**
 * The caller id of a client that checks, restores or backs up a cluster that does not serve yet. The scheduler and the
 * stores serve this client while all other clients are kept out.
 */
export const RESTORE_CALLER_ID = "reefkv-restore"

export const CallerId = Context.Reference<string>("@reefkv/wire/CallerId", { defaultValue: () => OWN_CALLER_ID })
