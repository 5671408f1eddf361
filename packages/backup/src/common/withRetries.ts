/** Retries a call of a backup or a restore, so that a store that dies or restarts does not end the command. */
import type { KvError } from "@reefkv/client"
import { doubledMs, terminalLine } from "@reefkv/wire"
import { Console, Effect } from "effect"

export const attemptsMax = 7
const firstPauseMs = 200
const repeated: ReadonlyArray<KvError["reason"]> = ["conflict", "deadline", "unavailable", "undetermined"]

/**
 * Retries `call`, which must be idempotent, with exponential backoff. Each failure except a conflict is printed,
 * because all attempts together can take minutes.
 */
export const withRetries = <A>(call: Effect.Effect<A, KvError>, attempt = 1): Effect.Effect<A, KvError> =>
  Effect.catch(
    call,
    Effect.fnUntraced(function* (error) {
      if (attempt === attemptsMax || !repeated.includes(error.reason)) return yield* error
      if (error.reason !== "conflict")
        yield* Console.error(
          `warning: ${terminalLine(error.message)}; attempt ${attempt + 1} of ${attemptsMax} follows`
        )
      yield* Effect.sleep(doubledMs(firstPauseMs, attempt - 1))
      return yield* withRetries(call, attempt + 1)
    })
  )
