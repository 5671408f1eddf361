/** The errors of a bad request to change a queue. */
import { expect, test } from "bun:test"
import { Effect } from "effect"
import { makeQueueChanges } from "../../src/dashboard/queueChanges.ts"

test("a purge without a count is told so, and its other fields are not blamed", async () => {
  const body = Buffer.from(JSON.stringify({ action: "purge", queue: "mail", state: "waiting" }))
  const answer = await Effect.gen(function* () {
    const [{ handler }] = yield* makeQueueChanges(Effect.die("not expected"))
    return yield* handler({ method: "POST", path: "/dashboard/api/queues", body })
  }).pipe(Effect.flip, Effect.scoped, Effect.runPromise)
  expect(answer.message).toBe('Missing key\n  at ["count"]')
})
