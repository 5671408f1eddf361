/** Reads, locks and API versions where TiKV differs from ReefKV. */
import { expect, test } from "bun:test"
import { keyspacepb, kvrpcpb } from "@reefkv/wire"
import { toText } from "../../src/contract/Bytes.ts"
import { failureOf, withClients } from "./withClients.ts"

const texts = (values) => values.map((value) => value && toText(value))

test("a batch get that meets a lock in memory reads all its keys again", async () => {
  await using t = await withClients({ splits: ["m"] })
  const kv = await t.connect()
  await kv.transaction((tx) => ["a", "c", "x"].forEach((key) => void tx.put(key, key)))
  await kv.transaction((tx) => tx.put("b", "b"))
  t.hooks.meetMemoryLock()
  expect(texts(await kv.snapshot().getMany(["a", "b", "c", "d", "x"]))).toEqual(["a", "b", "c", undefined, "x"])
  expect(t.sent(/KvBatchGet/).filter(({ keys }) => keys.length === 4)).toHaveLength(2)

  const body = async (tx) => {
    tx.put("y", await tx.get("b"))
    t.hooks.meetMemoryLock()
  }
  await kv.transaction(body, { isolation: "serializable", attempts: 1 })
  expect(await kv.snapshot().getString("y")).toBe("b")
})

for (const apiVersion of ["V1", "V2"] as const) {
  test(`a reverse scan without an end begins at the last key, with ${apiVersion}`, async () => {
    await using t = await withClients({ apiVersion, splits: ["b"] })
    const kv = await t.connect()
    const keys = [Buffer.alloc(4_092, 0xff), Buffer.of(0xff), Buffer.from("c"), Buffer.from("a")]
    await kv.transaction((tx) => keys.forEach((key) => void tx.put(key, "v")))
    const keysOf = async (scan) => (await scan.toArray()).map(([key]) => Buffer.from(key))
    expect(await keysOf(kv.snapshot().scan({ reverse: true }))).toEqual(keys)
    expect(await keysOf(kv.snapshot().scan({ prefix: keys[1], reverse: true }))).toEqual(keys.slice(0, 2))
    expect(await kv.transaction((tx) => keysOf(tx.scan({ start: "a", reverse: true, limit: 1 })))).toEqual([keys[0]])
  })
}

test("so does a raw one", async () => {
  await using t = await withClients()
  const kv = await t.connect({ apiVersion: "V1" })
  await kv.putMany(["a", "b", "c"].map((key) => [key, key]))
  const entries = await kv.scan({ reverse: true, pageSize: 2 }).toArray()
  expect(texts(entries.map(([key]) => key))).toEqual(["c", "b", "a"])
})

test("a scan learns the size of the values from a small page, because TiKV limits no response", async () => {
  await using t = await withClients({ apiVersion: "V2" })
  const kv = await t.connect()
  const entries = Array.from({ length: 100 }, (_, i) => [`key ${i}`, "v"])
  await kv.putMany(entries)
  await kv.transaction((tx) => entries.forEach(([key, value]) => void tx.put(key, value)))
  for (const [reader, request] of [
    [kv, /^RawScan$/],
    [kv.snapshot(), /^KvScan$/]
  ]) {
    expect(await reader.scan().toArray()).toHaveLength(100)
    expect(t.sent(request).map(({ limit }) => limit)).toEqual([32, 64, 128])
  }
})

test("a lock that is lost, and taken again by a late request, hides no write", async () => {
  await using t = await withClients()
  const [kv, other] = [await t.connect(), await t.connect()]
  await kv.transaction((tx) => tx.put("n", "0"))
  let runs = 0
  await kv.transaction(async (tx) => {
    const count = Number(toText(await tx.getForUpdate("n")))
    if (runs++ === 0) {
      const sendAgain = await t.hooks.losePessimisticLocks()
      await other.transaction((inner) => inner.put("n", "10"))
      await sendAgain()
    }
    tx.put("n", `${count + 1}`)
  })
  expect([runs, await kv.snapshot().getString("n")]).toEqual([2, "11"])
})

test("a lock that has found a newer version is no conflict", async () => {
  await using t = await withClients()
  const [kv, other] = [await t.connect(), await t.connect()]
  const body = async (tx) => {
    await tx.get("a")
    await other.transaction((inner) => inner.put("n", "1"))
    tx.put("n", `${toText(await tx.getForUpdate("n"))}2`)
  }
  await kv.transaction(body, { attempts: 1 })
  expect(await kv.snapshot().getString("n")).toBe("12")
})

test("a transaction that only locks does not return values of two moments", async () => {
  await using t = await withClients()
  const [kv, other] = [await t.connect(), await t.connect()]
  const putBoth = (value: string) => other.transaction((tx) => ["b", "c"].forEach((key) => void tx.put(key, value)))
  await putBoth("old")
  let runs = 0
  const seen = await kv.transaction(async (tx) => {
    await tx.getForUpdate("a")
    // The lock of the primary key stays.
    const keepPrimary = runs++ === 0 && (await t.hooks.losePessimisticLocks())
    const b = await tx.getForUpdate("b")
    if (keepPrimary) {
      await t.hooks.losePessimisticLocks()
      await keepPrimary()
      await putBoth("new")
    }
    return texts([b, await tx.getForUpdate("c")])
  })
  expect(seen).toEqual(["new", "new"])
})

const v2Settings = /storage\.api-version = 2.*apiVersion: "V2"/
const expectRefusal = async (call: Promise<unknown>) => {
  const { message, reason } = await failureOf(call)
  expect(reason).toBe("refused")
  expect(message).toMatch(v2Settings)
}
/** Without the questions for the kind of the store, which name no region. */
const commandsTo = (t) => t.sent(/^(Kv|Raw)/).filter(({ context }) => context.regionId !== 0)

test("with V1, raw calls beside transactions are refused with the settings of TiKV", async () => {
  await using t = await withClients()
  const [kv, raw] = [await t.connect(), await t.connect()]
  await kv.transaction((tx) => tx.put("a", "v"))
  await raw.get("b")
  const before = commandsTo(t).length
  await expectRefusal(kv.put("b", "v"))
  await expectRefusal(raw.transaction((tx) => tx.put("a", "v")))
  await expectRefusal(raw.put("b", "v", { ttlSeconds: 5 }))
  expect(commandsTo(t)).toHaveLength(before)
})

for (const options of [{}, { apiVersion: "V1" }] as const) {
  test(`a TiKV with V1 and TTLs gets no transaction, with ${JSON.stringify(options)}`, async () => {
    await using t = await withClients({ apiVersion: "V1TTL" })
    const kv = await t.connect(options)
    await expectRefusal(kv.transaction((tx) => tx.put("a", "v")))
    await expectRefusal(kv.snapshot().get("a"))
    expect(commandsTo(t)).toEqual([])
  })

  test(`a TiKV with V2 gets no call of V1, with ${JSON.stringify(options)}`, async () => {
    await using t = await withClients({ apiVersion: "V2" })
    const kv = await t.connect(options)
    await expectRefusal(kv.transaction((tx) => tx.put("a", "v")))
    await expectRefusal(kv.snapshot().scan().toArray())
    await expectRefusal(kv.put("a", "v"))
    for (const call of [() => kv.getTtl("a"), () => kv.put("a", "v", { ttlSeconds: 1 })]) {
      expect((await failureOf(call())).message).toContain("this TiKV has storage.api-version = 2")
    }
    await expectRefusal(kv.transaction((tx) => tx.getForUpdate("a")))
    expect(commandsTo(t)).toEqual([])
    // It does serve the keys of TiDB.
    t.intercept({ calls: { KvGet: () => kvrpcpb.GetResponse.create({ notFound: true }) } })
    expect(await kv.snapshot().get("t1")).toBeUndefined()
  })
}

test("a TiKV with V1 gets no call of V2", async () => {
  await using t = await withClients()
  const keyspace = keyspacepb.KeyspaceMeta.create({ keyspace: { case: "id", value: 0 } })
  t.intercept({ calls: { LoadKeyspace: () => keyspacepb.LoadKeyspaceResponse.create({ keyspace }) } })
  const kv = await t.connect({ apiVersion: "V2" })
  for (const call of [
    () => kv.snapshot().get("a"),
    () => kv.getTtl("a"),
    () => kv.transaction((tx) => tx.put("a", "v"))
  ]) {
    expect((await failureOf(call())).message).toMatch(/apiVersion: "V1".*storage\.api-version = 2/)
  }
  expect(commandsTo(t)).toEqual([])
})

test("a key that is too large for TiKV ends a transaction with locks at once", async () => {
  await using t = await withClients()
  const kv = await t.connect()
  const errors = [kvrpcpb.KeyError.create({ abort: "Error(KeyTooLarge { size: 9000, limit: 8192 })" })]
  t.intercept({ calls: { KvPrewrite: () => kvrpcpb.PrewriteResponse.create({ errors }) } })
  const failure = await failureOf(kv.transaction(async (tx) => tx.put("b", (await tx.getForUpdate("a")) ?? "v")))
  expect(failure).toMatchObject({ reason: "refused", code: "too-large" })
  expect(t.sent(/KvPrewrite/)).toHaveLength(1)
})

test("only the first attempt of a read from a replica of TiKV is a stale read", async () => {
  await using t = await withClients()
  const kv = await t.connect()
  await kv.transaction((tx) => tx.put("a", "v"))
  const regionError = { message: "", dataIsNotReady: { regionId: 0, peerId: 0, safeTs: 0n } }
  const KvGet = (request, next) =>
    request.context.staleRead ? kvrpcpb.GetResponse.create({ regionError }) : next(request)
  t.intercept({ calls: { KvGet } })
  expect(await kv.snapshot({ timestamp: await t.tikv.timestamp(), fromReplicas: true }).getString("a")).toBe("v")
  expect(t.sent(/KvGet/).filter(({ context }) => context.staleRead)).toHaveLength(1)
})
