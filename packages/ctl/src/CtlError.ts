/**
 * A failed command, with a message for the user. The message is empty if the command has already printed the problem.
 * The process exits with 3 if the reason is `unavailable`, otherwise with `exitCode`, which defaults to 1.
 */

import { messageOf } from "@reefkv/wire"
import { Effect, Schema } from "effect"

export class CtlError extends Schema.TaggedError<CtlError>()("CtlError", {
  message: Schema.String,
  reason: Schema.optionalKey(Schema.Literal("unavailable")),
  exitCode: Schema.optionalKey(Schema.Number)
}) {}

/** Runs a file operation and adds the path to its error message. */
export const onFile = <A>(path: string, use: () => Promise<A>): Effect.Effect<A, CtlError> =>
  Effect.tryPromise({ try: use, catch: (cause) => new CtlError({ message: `${path}: ${messageOf(cause)}` }) })
