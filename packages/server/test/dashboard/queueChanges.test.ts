import { expect, test } from "bun:test"
import { Deferred, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { makeQueueChanges } from "../../src/dashboard/queueChanges.ts"
import { routesHandler } from "../../src/port/Routes.ts"

const withRoute = (changeQueue, use) =>
  Effect.gen(function* () {
    const handler = routesHandler(yield* makeQueueChanges(Effect.succeed({ changeQueue })))
    const post = (body) =>
      Effect.map(
        handler({ method: "POST", path: "/dashboard/api/queues", body: Buffer.from(JSON.stringify(body)) }),
        ({ status }) => status
      )
    yield* Effect.gen(() => use(post))
  }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise)

test("a body that could mean something else changes nothing", () =>
  withRoute(
    () => Effect.die("not expected"),
    function* (post) {
      const queue = "mail"
      for (const body of [
        { action: "discardAll", queue, id: "7" },
        { action: "discard", queue },
        { action: "discard", queue, id: "7", position: "" },
        { action: "purge", queue },
        { action: "purge", queue, state: "waiting", count: 1, group: "ada" },
        { action: "purgeGroup", queue, count: 1 },
        { action: "purgeGroup", queue, count: 1, group: "" },
        { action: "cancel", queue },
        { action: "pause" }
      ]) {
        expect(yield* post(body)).toBe(400)
      }
    }
  ))

test("a long change goes on after its request, and only once for each queue", () => {
  const end = Deferred.makeUnsafe()
  const ended = []
  return withRoute(
    ({ action }) =>
      Effect.map(action === "pause" ? Effect.void : Deferred.await(end), () => ({ text: ended.push(action) })),
    function* (post) {
      const first = yield* Effect.forkChild(post({ action: "resendAll", queue: "mail" }))
      yield* TestClock.adjust("20 seconds")
      expect(yield* Fiber.join(first)).toBe(202)
      expect(yield* post({ action: "discardAll", queue: "mail" })).toBe(409)
      expect(yield* post({ action: "pause", queue: "mail" })).toBe(200)
      yield* Deferred.succeed(end, undefined)
      yield* TestClock.adjust("1 second")
      expect(yield* post({ action: "discardAll", queue: "mail" })).toBe(200)
      expect(ended).toEqual(["pause", "resendAll", "discardAll"])
    }
  )
})

test("long changes of different queues run side by side, up to a limit", () =>
  withRoute(
    () => Effect.never,
    function* (post) {
      const requests = []
      for (let at = 0; at < 17; at++) {
        requests.push(yield* Effect.forkChild(post({ action: "resendAll", queue: `mail ${at}` })))
      }
      yield* TestClock.adjust("20 seconds")
      expect(yield* Effect.forEach(requests, Fiber.join)).toEqual([...Array(16).fill(202), 503])
    }
  ))
