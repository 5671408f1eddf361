/** With API V2, TiKV 8.5.7 answers RawGetKeyTTL for a deleted key as for a key without a TTL. */
import { expect, test } from "bun:test"
import { withClients } from "./withClients.ts"

test("a deleted raw key has no TTL, and one that is written again has its new TTL", async () => {
  await using tikv = await withClients({ apiVersion: "V2" })
  const kv = await tikv.connect()
  const afterReply: Array<() => Promise<void>> = []
  tikv.intercept({
    calls: {
      RawGetKeyTTL: async (request, next) => {
        const reply = await next(request)
        await afterReply.pop()?.()
        return { ...reply, notFound: false }
      }
    }
  })
  await kv.put("key", "")
  expect(await kv.getTtl("key")).toBe(Infinity)
  await kv.delete("key")
  expect(await kv.getTtl("key")).toBeUndefined()
  afterReply.push(() => kv.put("key", "new", { ttlSeconds: 3_600 }))
  expect(await kv.getTtl("key")).toBeWithin(1, 3_602)
})
