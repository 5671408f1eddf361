import { expect, test } from "bun:test"
import { request } from "node:http"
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

const statusOf = (address: string, method: string, headers: Record<string, string>) =>
  Effect.callback((resume) => {
    request(`http://${address}/any`, { agent: false, method, headers }, (response) =>
      resume(Effect.succeed(response.resume().statusCode))
    )
      .on("error", (error) => resume(Effect.die(error)))
      .end()
  })

/** What a browser sends with a GET to a page's own origin, also if the page replaces the user agent or asks for a range. */
const ofBrowsers = [
  { "user-agent": "Mozilla/5.0" },
  { "user-agent": "curl/8", "accept-encoding": "gzip, deflate" },
  { "user-agent": "curl/8", "accept-encoding": "identity" }
]

test("a browser reaches a route only under a known host name, and a program under any", () =>
  Effect.gen(function* () {
    const { address } = yield* openPdPort(
      { bindings: [], http: () => Effect.succeed(json("done")) },
      { host: "127.0.0.1", port: 0, advertiseAddress: "db.example:1", dashboard: { publicNames: ["Proxy.example"] } }
    )
    for (const host of [...known, ...unknown]) {
      const forPages = known.includes(host) ? 200 : 403
      for (const method of ["GET", "POST", "DELETE"]) {
        expect(yield* statusOf(address, method, { host }), host).toBe(200)
        expect(yield* statusOf(address, method, { host, origin: `http://${host}` }), host).toBe(forPages)
      }
      expect(yield* statusOf(address, "GET", { host, "accept-encoding": "gzip" }), host).toBe(200)
      for (const headers of ofBrowsers)
        expect(yield* statusOf(address, "GET", { host, ...headers }), host).toBe(forPages)
    }
  }).pipe(Effect.scoped, Effect.runPromise))

test.each([
  ["db.example", 200],
  ["other.example", 403]
])("the status port of a store at db.example answers a page under %s with %d", (host, status) =>
  Effect.gen(function* () {
    const handler = () => Effect.succeed(json("done"))
    const { address } = yield* makeStatusServer({ host: "127.0.0.1", port: 0 }, handler, "db.example")
    for (const headers of ofBrowsers) expect(yield* statusOf(address, "GET", { host, ...headers })).toBe(status)
  }).pipe(Effect.scoped, Effect.runPromise)
)
