import { expect, test } from "bun:test"
import { once } from "node:events"
import { connect } from "node:http2"
import { open } from "../../../packages/reefkv/src/index.ts"
import { serveKvConnect } from "../../../packages/reefkv/src/kvConnect/serve.ts"

test.each([
  ["other.example", { origin: "http://other.example" }, 403],
  ["other.example", {}, 200],
  ["localhost", { origin: "http://localhost" }, 200]
])("KV Connect answers under the name %s with the headers %j by status %d", async (host, headers, status) => {
  await using db = await open()
  await using server = await serveKvConnect(db, { port: 0 })
  const body = JSON.stringify({ supportedVersions: [3] })
  expect((await fetch(server.url, { method: "POST", headers: { ...headers, host }, body })).status).toBe(status)

  const session = connect(server.url)
  const request = session.request({ ...headers, ":method": "POST", ":authority": host })
  request.end(body)
  const [answer] = await once(request, "response").finally(() => session.destroy())
  expect(answer[":status"]).toBe(status)
})
