import { expect, test } from "bun:test"
import { once } from "node:events"
import { connect } from "node:http2"
import { Effect } from "effect"
import { makeGrpcServer } from "../../src/grpc/GrpcServer.ts"

test.each([
  ["grpc-go/1.60.0", true],
  ["Deno grpc-node-js/1.14.4", false]
])("a server that stops sends GOAWAY to %s: %p", async (agent, isSent) => {
  let goAways = 0
  const { closed } = await Effect.gen(function* () {
    const server = yield* makeGrpcServer({ bindings: [], graceMs: 1_000 })
    const { port } = yield* server.listen("127.0.0.1", 0)
    const session = connect(`http://127.0.0.1:${port}`).on("goaway", () => goAways++)
    const headers = { ":method": "POST", ":path": "/a/b", "content-type": "application/grpc", "user-agent": agent }
    yield* Effect.promise(() => once(session.request(headers).end().resume(), "close"))
    return { closed: once(session, "close") }
  }).pipe(Effect.scoped, Effect.runPromise)
  await closed
  expect(goAways).toBe(Number(isSent))
})
