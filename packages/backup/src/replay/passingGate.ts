/** While a new cluster is restored, its scheduler serves only the client of the restore (`ClientGate` of the server). */
import { CallerId, RESTORE_CALLER_ID } from "@reefkv/wire"
import { Effect } from "effect"

/**
 * Marks the connections that `connect` opens as belonging to the restore, so that the scheduler serves them while it
 * refuses other clients.
 */
export const passingGate = <A, E, R>(connect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.provideService(connect, CallerId, RESTORE_CALLER_ID)
