/** The work behind `CatchUp`, which is loaded only for a directory that has a continuous backup. */
import type { EmbeddedStore } from "@reefkv/client/embedded"
import type { CatchUp } from "@reefkv/database/internal"
import { Clock, Effect, References } from "effect"

/** A transaction on a standby repeats a failed catch-up at this interval, so that it outlasts a short outage. */
const catchUpPauseMs = 500
/** The owner gives up a guest's catch-up before this time. */
const ownerAnswerMs = 15_000

/** Repeats `attempt` as long as it returns a problem. */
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

/** For a guest without the option `backup`. An owner that is no durable standby answers at once. */
export const askOwnerToCatchUp = Effect.fnUntraced(function* ({ parts }: EmbeddedStore) {
  const deadlineMs = Number((yield* Clock.Clock).monotonicTimeNanosUnsafe()) / 1e6 + ownerAnswerMs
  const asking = parts.at(-1)?.pd.askBackupWriter?.("catch-up", deadlineMs)
  if (asking === undefined) return undefined
  return yield* Effect.match(asking, {
    onSuccess: (answer) => (typeof answer === "string" ? undefined : answer.behindBecause),
    onFailure: ({ message }) => message
  })
})
