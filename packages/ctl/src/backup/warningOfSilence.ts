import { terminalLine } from "@reefkv/wire"
import { Effect } from "effect"
import { backups } from "../openEndpoint.ts"

/** Prints a warning while the command waits for an S3 server that does not answer. */
export const warningOfSilence = <A, E, R>(command: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.flatMap(backups, ({ tellingSilence }) =>
    tellingSilence(command, (message) => console.error(`warning: ${terminalLine(message)}`))
  )
