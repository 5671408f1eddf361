import { expect, test } from "bun:test"
import { hostname } from "node:os"
import { Effect } from "effect"
import { openPdPort } from "../../src/PdServer.ts"
import { json } from "../../src/port/HttpServer.ts"
import { makeStatusServer } from "../../src/store/status/statusServer.ts"

const known = [
  "127.0.0.1:1",
  "[::1]:1",
  "[::1]",
  "localhost",
  "a.localhost:1",
  "DB.example:1",
  "proxy.example",
  hostname()
]
const unknown = [
  "other.example",
  "other.example:1",
  "127.0.0.1.example",
  "notlocalhost",
  "a.db.example",
  "a.example:",
  "a:b"
]

test("a request with an Origin reaches a route only under a known host name, and one without it under any", () =>
  Effect.gen(function* () {
    const { address } = yield* openPdPort(
      { bindings: [], http: () => Effect.succeed(json("done")) },
      { host: "127.0.0.1", port: 0, advertiseAddress: "db.example:1", dashboard: { publicNames: ["Proxy.example"] } }
    )
    for (const method of ["GET", "POST", "DELETE"]) {
      const statusOf = (headers: Record<string, string>) =>
        Effect.promise(async () => (await fetch(`http://${address}/any`, { method, headers })).status)
      for (const host of [...known, ...unknown]) {
        expect(yield* statusOf({ host }), host).toBe(200)
        expect(yield* statusOf({ host, origin: `http://${host}` }), host).toBe(known.includes(host) ? 200 : 403)
      }
    }
  }).pipe(Effect.scoped, Effect.runPromise))

test.each([
  ["db.example", 200],
  ["other.example", 403]
])("the status port of a store at db.example answers a page under %s with %d", (host, status) =>
  Effect.gen(function* () {
    const handler = () => Effect.succeed(json("done"))
    const { address } = yield* makeStatusServer({ host: "127.0.0.1", port: 0 }, handler, "db.example")
    const headers = { host, origin: `http://${host}` }
    expect((yield* Effect.promise(() => fetch(`http://${address}/any`, { headers }))).status).toBe(status)
  }).pipe(Effect.scoped, Effect.runPromise)
)
