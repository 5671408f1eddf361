/** The owner's side of door.ts: it looks for knocks, and lets guests in. */
import { writeFileSync } from "node:fs"
import { Effect, Scope } from "effect"
import type { HostedPart } from "../Host.ts"
import { isKnocking, knockPath, removeSocket } from "./door.ts"
import type { Guests } from "./Guests.ts"

/** A guest waits this long at most until the owner notices it. */
const lookEveryMs = 100

/**
 * The caller has the lock of the directory. Returns the longest time that a guest wants old versions to be kept;
 * 0 without guests.
 */
export const answerKnocks = Effect.fnUntraced(function* (
  directory: string,
  parts: ReadonlyArray<HostedPart>
): Effect.fn.Return<() => number, never, Scope.Scope> {
  // Closed after the fiber below has ended.
  const guestsScope = yield* Scope.fork(yield* Effect.scope)
  let guests: Guests | undefined
  // That of an owner that was killed. If it cannot be removed, listening fails and says so.
  yield* Effect.ignore(Effect.try(() => removeSocket(directory)))

  const letIn = Effect.gen(function* () {
    const { makeGuests } = yield* Effect.tryPromise(() => import("./Guests.ts"))
    guests ??= yield* Scope.provide(makeGuests(directory, parts), guestsScope)
    yield* guests.letIn
  })
  const tellWhyNot = (error: Error) =>
    Effect.try(() => writeFileSync(knockPath(directory), String(error.cause ?? error), { flag: "r+" }))
  const look = Effect.flatMap(
    Effect.try(() => isKnocking(directory)),
    (isAsked) => (isAsked ? Effect.catch(letIn, tellWhyNot) : Effect.void)
  )
  // If the directory cannot be read or written, its store reports that, and a guest ends with its own timeout.
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(Effect.ignore(look), Effect.sleep(lookEveryMs))))
  return () => guests?.historyMs() ?? 0
})
