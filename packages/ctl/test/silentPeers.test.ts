/** Commands whose first address accepts connections and never answers. */
import { expect, test } from "bun:test"
import { Effect, Fiber, Result } from "effect"
import { HttpClient, HttpClientResponse } from "effect/http"
import { TestClock } from "effect/testing"
import { makePdApi } from "../src/PdApi.ts"

const endless = () => new Response(new ReadableStream())
const json = (body) => () => Response.json(body)

/** `servers`: the answer of each host; the others are silent. Time passes in steps until `use` ends. */
const run = (endpoints, servers, use) => {
  const sent = []
  const http = HttpClient.make((request, url) => {
    sent.push(`${request.method} ${url.hostname}`)
    const answer = servers[url.hostname]
    return answer === undefined ? Effect.never : Effect.succeed(HttpClientResponse.fromWeb(request, answer()))
  })
  return Effect.gen(function* () {
    const fiber = yield* Effect.forkChild(Effect.result(Effect.flatMap(makePdApi(endpoints), use)))
    let ms = 0
    for (; fiber.pollUnsafe() === undefined && ms < 60_000; ms += 25) {
      yield* TestClock.adjust(25)
      yield* Effect.promise(() => new Promise(setImmediate))
    }
    if (fiber.pollUnsafe() === undefined) return { ms, sent, answer: "still waiting" }
    return { ms, sent, answer: Result.getOrElse(yield* Fiber.join(fiber), ({ message }) => message) }
  }).pipe(Effect.provideService(HttpClient.HttpClient, http), Effect.provide(TestClock.layer()), Effect.runPromise)
}

test("a read goes on to the next scheduler within a second", async () => {
  const { answer, ms } = await run("silent:1,cut:1,well:1", { cut: endless, well: json([]) }, (api) => api.operators)
  expect(answer).toEqual([])
  expect(ms).toBeLessThan(1_000)
})

test("a change is sent once, to a scheduler that answers", async () => {
  const { answer, sent } = await run("silent:1,well:1", { well: json("removed") }, (api) => api.removeStore(1))
  expect(answer).toBe("removed")
  expect(sent.filter((one) => !one.startsWith("GET"))).toEqual(["DELETE well"])
})

test("the error names the silent schedulers, and one that stops in the middle of its response", async () => {
  expect((await run("a:1,b:1", {}, (api) => api.operators)).answer).toStartWith("no answer from a:1 or b:1")
  const { answer } = await run("cut:1", { cut: endless }, (api) => api.operators)
  expect(answer).toBe("cut:1 did not complete its response within 10 s")
})
