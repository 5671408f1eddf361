import { Effect } from "effect"
import { clients } from "./client.ts"
import { noteWrite } from "./noteWrite.ts"

/** Opens the clients for a command that writes. */
export const clientsForWrite = Effect.tap(clients, () => noteWrite)
