/** A follower forwards a request to a leader that is replaced while it serves the request. */
import { expect, test } from "bun:test"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { LEADER_WAIT_MS } from "../../src/group/Dispatch.ts"
import { memberHttp } from "../../src/group/memberHttp.ts"

const path = "/pd/api/v1/leader/transfer/c"
const request = { method: "POST", path, fullPath: path, queryText: "", headers: {}, body: new Uint8Array(0) }

/** Returns the follower's response if the former leader answers `afterMs` after its replacement. */
const forward = (afterMs: number) =>
  Effect.gen(function* () {
    const [arrived, answer] = [Promise.withResolvers(), Promise.withResolvers<Response>()]
    const serve = () => {
      arrived.resolve(undefined)
      return answer.promise
    }
    const former = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: serve })
    yield* Effect.addFinalizer(() => Effect.promise(() => former.stop(true)))
    let leader = { id: 2, address: `127.0.0.1:${former.port}` }
    const member = { confirmed: Effect.undefined, view: { self: { id: 1 }, leader: () => leader } }
    const run = Effect.runForkWith(yield* Effect.context())
    const handler = memberHttp({ member, run }, { startSeconds: 0, refusalOfPage: () => undefined })

    const response = yield* Effect.forkChild(handler(request))
    yield* Effect.promise(() => arrived.promise)
    leader = { id: 3, address: "c" }
    yield* TestClock.adjust(afterMs)
    answer.resolve(new Response("transferred"))
    const { body, status } = yield* Fiber.join(response)
    return `${status} ${Buffer.from(body)}`
  }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise)

test("a transfer of the leadership succeeds although the follower learns of the new leader first", async () => {
  expect(await forward(1_000)).toBe("200 transferred")
})

test("a former leader that stays silent does not hold up a change for long", async () => {
  expect(await forward(LEADER_WAIT_MS + 1_000)).toMatch(/^503 .*the leader has changed/)
})
