/** Runs `OverlapCheck.checkExisting` beside a backup, so that a slow or failing check holds up no write. */
import type { Archive } from "@reefkv/archive/internal"
import { Effect, Latch } from "effect"

const pollMs = 100
/** The first status and the close wait this long for the check, so that a short-lived program completes it too. */
const waitMsMax = 1_000

/** `isAccepted`: the database writes or follows the archive. The check must not write to another database's archive. */
export const checkServer = Effect.fnUntraced(function* (
  { overlapCheck }: Archive,
  isAccepted: () => boolean,
  onWarning: (message: string) => void
) {
  if (overlapCheck === undefined) return { warning: () => undefined, awaitBriefly: Effect.void }
  const wanted = Latch.makeUnsafe(false)
  const settled = Latch.makeUnsafe(false)
  let hasBegun = false
  const check = Effect.gen(function* () {
    while (!isAccepted()) yield* Effect.timeoutOption(wanted.await, pollMs)
    hasBegun = true
    yield* Effect.forkChild(Effect.delay(settled.open, waitMsMax))
    yield* overlapCheck.checkExisting
    const warning = overlapCheck.warning()
    if (warning !== undefined) onWarning(warning)
  })
  yield* Effect.forkScoped(Effect.ensuring(check, settled.open))
  const wait = Effect.asVoid(Effect.andThen(wanted.release, Effect.timeoutOption(settled.await, waitMsMax)))
  return {
    warning: () => (hasBegun ? overlapCheck.warning() : undefined),
    awaitBriefly: Effect.suspend(() => (hasBegun || isAccepted() ? wait : Effect.void))
  }
})
