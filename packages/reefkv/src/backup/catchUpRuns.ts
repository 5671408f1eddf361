/** Implements `CatchUp`. This file is loaded only for a directory that has a continuous backup. */

import type { CatchUp } from "@reefkv/database"
import type { EmbeddedStore } from "@reefkv/embedded"
import { Clock, Effect, References } from "effect"

/**
 * A transaction on a standby retries a failed catch-up at this interval, so that it survives a short outage of the
 * archive.
 */
const catchUpPauseMs = 500
/** How long a guest process waits for the directory's owner to catch up. The owner itself times out earlier. */
const ownerAnswerMs = 15_000

/** Retries `attempt` until it returns no problem. */
export const catchUpUntilDone =
  (attempt: Effect.Effect<string | undefined>): CatchUp["run"] =>
  (signal, onProblem) =>
    Effect.runPromise(
      Effect.gen(function* () {
        for (let why = yield* attempt; why !== undefined; why = yield* attempt) {
          onProblem(why)
          yield* Effect.sleep(catchUpPauseMs)
        }
      }).pipe(Effect.provideService(References.LogToStderr, true)),
      { signal }
    )

/**
 * Asks the process that owns the directory to catch up, and returns the problem if that fails. It is used by a guest
 * process without the option `backup`. An owner that is not a durable standby answers at once.
 */
export const askOwnerToCatchUp = Effect.fnUntraced(function* ({ parts }: EmbeddedStore) {
  const deadlineMs = Number((yield* Clock.Clock).monotonicTimeNanosUnsafe()) / 1e6 + ownerAnswerMs
  const asking = parts.at(-1)?.pd.askBackupWriter?.("catch-up", deadlineMs)
  if (asking === undefined) return undefined
  return yield* Effect.match(asking, {
    onSuccess: (answer) => (typeof answer === "string" ? undefined : answer.behindBecause),
    onFailure: ({ message }) => message
  })
})
