import { expect, test } from "bun:test"
import { denokv, encode } from "@reefkv/wire"
import { open } from "../../../packages/reefkv/src/index.ts"
import { serveKvConnect } from "../../../packages/reefkv/src/kvConnect/serve.ts"

test("a watch turns off the buffering of a proxy", async () => {
  await using db = await open()
  await using server = await serveKvConnect(db, { port: 0 })
  const metadata = await fetch(server.url, { method: "POST", body: JSON.stringify({ supportedVersions: [3] }) })
  const watch = await fetch(`${server.url}/v2/watch`, {
    method: "POST",
    headers: { "x-denokv-version": "3", "x-denokv-database-id": (await metadata.json()).databaseId },
    body: encode(denokv.Watch, { keys: [{ key: Buffer.from("\x02news\0") }] })
  })
  await watch.body.cancel()
  expect([watch.status, watch.headers.get("x-accel-buffering")]).toEqual([200, "no"])
})
