/** Raw keys, without any transaction. */
import { deepEqual, equal, match, ok } from "node:assert/strict"
import { until } from "../PdApi.ts"
import { type Context, decodeUtf8 } from "./Scenario.ts"

export const rawKeys = async ({ cluster, db: { raw }, name }: Context): Promise<void> => {
  const [a, b, c] = [`${name}a`, `${name}b`, `${name}c`]
  const range = { prefix: name }
  await raw.putMany([a, b, c].map((key) => [key, "1"]))
  equal((await raw.compareAndSwap(b, "1", "2")).swapped, true)
  equal((await raw.compareAndSwap(b, undefined, "3")).swapped, false)
  await raw.delete(c)
  deepEqual((await raw.getMany([a, b, c])).map(decodeUtf8), ["1", "2", undefined])
  deepEqual((await Array.fromAsync(raw.scan({ ...range, reverse: true }).strings())).flat(), [b, "2", a, "1"])
  equal((await raw.checksum(range)).totalKvs, 2)
  if (cluster.options.apiVersion === "V2") {
    await raw.put(a, "", { ttlSeconds: 3_600 })
    ok(Number(await raw.getTtl(a)) > 3_000)
    deepEqual([await raw.getString(a), await raw.getTtl(b), await raw.getTtl(c)], ["", Infinity, undefined])
    await raw.put(c, "brief", { ttlSeconds: 1 })
    await until("the key expires", async () => (await raw.get(c)) === undefined)
  } else match(await raw.put(a, "", { ttlSeconds: 1 }).then(String, String), /enable-ttl/)
  await raw.deleteRange(range)
  deepEqual(await raw.scan(range).toArray(), [])
}
