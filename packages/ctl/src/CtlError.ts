/**
 * A failed command, with a message for the user; an empty one if the command has printed what is wrong. The process exits with 3
 * if the reason is `unavailable`, otherwise with `exitCode`, or with 1.
 */
import { Effect, Schema } from "effect"

export class CtlError extends Schema.TaggedError<CtlError>()("CtlError", {
  message: Schema.String,
  reason: Schema.optionalKey(Schema.Literal("unavailable")),
  exitCode: Schema.optionalKey(Schema.Number)
}) {}

export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error))

/** An operation on a file, with the path in its error. */
export const onFile = <A>(path: string, use: () => Promise<A>): Effect.Effect<A, CtlError> =>
  Effect.tryPromise({ try: use, catch: (cause) => new CtlError({ message: `${path}: ${messageOf(cause)}` }) })
