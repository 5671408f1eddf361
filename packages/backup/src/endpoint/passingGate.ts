/** While a starting cluster keeps clients out, it serves only its backup and restores (`ClientGate` of the server). */
import { CallerId, RESTORE_CALLER_ID } from "@reefkv/wire"
import { Effect } from "effect"

/**
 * Marks the connections that `connect` opens as belonging to the restore, so that the scheduler serves them while it
 * refuses other clients.
 */
export const passingGate = <A, E, R>(connect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.provideService(connect, CallerId, RESTORE_CALLER_ID)
