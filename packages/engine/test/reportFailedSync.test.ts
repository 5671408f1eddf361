import { expect, test } from "bun:test"
import { Effect, Exit, Scope } from "effect"
import { EngineError } from "../src/EngineError.ts"
import { reportFailedSync } from "../src/reportFailedSync.ts"

const failure = new EngineError({ reason: "io", message: "the sync failed", path: "data" })

const closeAfter = (exit: Exit.Exit<void, string>) =>
  Effect.gen(function* () {
    const scope = yield* Scope.make()
    yield* Scope.provide(
      reportFailedSync(Effect.void, () => [{ syncFailure: () => failure }]),
      scope
    )
    yield* Scope.close(scope, exit)
  }).pipe(Effect.runPromise)

test("a failed sync fails the close, unless the scope already ends with an error", async () => {
  await expect(closeAfter(Exit.void)).rejects.toBe(failure)
  await expect(closeAfter(Exit.fail("the first error"))).resolves.toBeUndefined()
})
