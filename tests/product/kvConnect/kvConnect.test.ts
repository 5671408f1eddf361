/** The server for KV Connect, used by the client that Deno publishes for other runtimes. package.system.test.ts uses Deno itself. */
import { afterAll, describe, expect, spyOn, test } from "bun:test"
import { once } from "node:events"
import { connect as connectHttp2 } from "node:http2"
import { type Kv, type KvService, KvU64, makeLimitedV8Serializer, openKv } from "@deno/kv"
import { Alarm } from "@reefkv/database"
import { denokv } from "@reefkv/wire"
import { KvError, open } from "../../../packages/reefkv/src/index.ts"
import { DenoStore } from "../../../packages/reefkv/src/kvConnect/DenoStore.ts"
import { serveKvConnect } from "../../../packages/reefkv/src/kvConnect.ts"

const token = "a token of this test"
const db = await open()
const server = await serveKvConnect(db, { port: 0, token })
// The client retries after 503 up to maxRetries times; no test here expects that.
const clientOptions = { accessToken: token, maxRetries: 0, ...makeLimitedV8Serializer() }
const openClient = (): ReturnType<KvService["openKv"]> => openKv(server.url, clientOptions)
const kv: Kv = await openClient()
afterAll(async () => {
  kv.close()
  await server.close()
  await db.close()
})

const all = async (selector: Parameters<Kv["list"]>[0], options?: Parameters<Kv["list"]>[1]) => {
  const found: Array<ReadonlyArray<unknown>> = []
  for await (const { key, value } of kv.list(selector, options)) found.push([key, value])
  return found
}

describe("values", () => {
  test("a value is read with the versionstamp of its write", async () => {
    const written = await kv.set(["user", 1], "Ada")
    expect(await kv.get(["user", 1])).toEqual({ key: ["user", 1], value: "Ada", versionstamp: written.versionstamp })
    await kv.delete(["user", 1])
    expect(await kv.get(["user", 1])).toEqual({ key: ["user", 1], value: null, versionstamp: null })
  })

  test("a later write has a greater versionstamp, also after a write with locks", async () => {
    const stamps: Array<string> = []
    for (let i = 0; i < 10; i++) {
      const write = i % 2 === 0 ? kv.set(["stamped"], "a") : kv.atomic().sum(["sum"], 1n).set(["stamped"], "b").commit()
      const result = await write
      if (result.ok) stamps.push(result.versionstamp)
    }
    expect(stamps).toEqual(stamps.toSorted())
    expect(new Set(stamps).size).toBe(10)
  })

  test("lists have the order of Deno's keys, with prefix, limit, cursor and reverse", async () => {
    for (const id of [10, 2, 1]) await kv.set(["list", id], String(id))
    await kv.set(["list2", 1], "other")
    const rows = [
      [["list", 1], "1"],
      [["list", 2], "2"],
      [["list", 10], "10"]
    ]
    expect(await all({ prefix: ["list"] })).toEqual(rows)
    expect(await all({ prefix: ["list"] }, { reverse: true, limit: 2 })).toEqual(rows.toReversed().slice(0, 2))
    expect(await all({ prefix: ["list"], start: ["list", 2] }, { batchSize: 1 })).toEqual(rows.slice(1))
    const first = kv.list({ prefix: ["list"] }, { limit: 1 })
    await first.next()
    expect(await all({ prefix: ["list"] }, { cursor: first.cursor })).toEqual(rows.slice(1))
  })

  test("expired values are not returned, and deleted by a sweep", async () => {
    const before = await db.raw.snapshot().scan().toArray()
    await kv.set(["short"], "gone", { expireIn: 1 })
    await kv.set(["renewed"], "old", { expireIn: 1 })
    await kv.set(["renewed"], "new")
    while ((await kv.get(["short"])).value !== null) {}
    expect(await all({ prefix: ["short"] })).toEqual([])
    const { DenoStore } = await import("../../../packages/reefkv/src/kvConnect/DenoStore.ts")
    await new DenoStore(db.raw).sweep()
    expect(await all({ start: ["renewed"], end: ["short", 1] })).toEqual([[["renewed"], "new"]])
    expect(await db.raw.snapshot().scan().toArray()).toHaveLength(before.length + 1)
  })
})

describe("atomic writes", () => {
  test("sum, min and max", async () => {
    const value = async () => (await kv.get<KvU64>(["n"])).value?.value
    await kv.atomic().sum(["n"], 5n).sum(["n"], 5n).commit()
    expect(await value()).toBe(10n)
    await kv.atomic().min(["n"], 3n).commit()
    expect(await value()).toBe(3n)
    await kv.atomic().max(["n"], 7n).min(["n"], 9n).commit()
    expect(await value()).toBe(7n)
    await kv
      .atomic()
      .sum(["n"], 2n ** 64n - 1n)
      .commit()
    expect(await value()).toBe(6n)
    await kv.set(["text"], "text")
    await expect(kv.atomic().sum(["text"], 1n).commit()).rejects.toThrow("Deno.KvU64")
  })

  test("concurrent sums are all counted", async () => {
    await Promise.all(Array.from({ length: 50 }, () => kv.atomic().sum(["visits"], 1n).commit()))
    expect((await kv.get<KvU64>(["visits"])).value).toEqual(new KvU64(50n))
  })

  test("a failed check writes nothing", async () => {
    const { versionstamp } = await kv.set(["checked"], "1")
    const stale = kv
      .atomic()
      .check({ key: ["checked"], versionstamp: null })
      .set(["checked"], "2")
    expect(await stale.commit()).toEqual({ ok: false })
    expect((await kv.get(["checked"])).value).toBe("1")
    expect(
      await kv
        .atomic()
        .check({ key: ["checked"], versionstamp })
        .set(["checked"], "2")
        .commit()
    ).toMatchObject({ ok: true })
  })

  test("an atomic write can have 100 checks, as in Deno", async () => {
    const write = (count: number) => {
      const checks = Array.from({ length: count }, (_, i) => ({ key: ["absent", i], versionstamp: null }))
      return kv
        .atomic()
        .check(...checks)
        .set(["many checks"], "1")
        .commit()
    }
    expect((await write(100)).ok).toBe(true)
    await expect(write(101)).rejects.toThrow("at most 100 checks")
  })

  test("of two writes that each check what the other changes, one fails", async () => {
    for (let round = 0; round < 20; round++) {
      const [a, b] = [
        ["skew", round, "a"],
        ["skew", round, "b"]
      ] as const
      const results = await Promise.all([
        kv
          .atomic()
          .check({ key: [...a], versionstamp: null })
          .set([...b], "1")
          .commit(),
        kv
          .atomic()
          .check({ key: [...b], versionstamp: null })
          .set([...a], "1")
          .commit()
      ])
      expect(results.filter(({ ok }) => ok)).toHaveLength(1)
    }
  })
})

test("a watch sends the values, and each later state", async () => {
  await kv.set(["watched", 1], "first")
  const reader = kv
    .watch<Array<string>>([
      ["watched", 1],
      ["watched", 2]
    ])
    .getReader()
  const next = async () => (await reader.read()).value?.map(({ value }) => value)
  expect(await next()).toEqual(["first", null])
  await kv.set(["watched", 2], "second")
  expect(await next()).toEqual(["first", "second"])
  await kv.delete(["watched", 1])
  expect(await next()).toEqual([null, "second"])
  await reader.cancel()
})

test("a change wakes only the watches of its key, and all watches share one of the store", async () => {
  using watch = spyOn(db.raw, "watch")
  const store = new DenoStore(db.raw)
  const [a, b] = [Uint8Array.of(2, 0x61, 0), Uint8Array.of(2, 0x62, 0)]
  const waiters = [[a], [a, a], [a, b], [b]].map((keys) => {
    const stop = new AbortController()
    const rung = spyOn(store.changes(keys, stop.signal), "ring")
    const next = () => new Promise<void>((resolve) => rung.mockImplementation(resolve))
    return { next, rung, stop }
  })
  const [left, ofA, ofBoth, ofB] = waiters
  // The start of the store's watch wakes all, because a change may have preceded it.
  await Promise.all(waiters.map(({ next }) => next()))
  left.stop.abort()
  for (const { rung } of waiters) rung.mockClear()
  await kv.set(["c"], "1")
  await Promise.all([ofA.next(), kv.set(["a"], "1")])
  await Promise.all([ofB.next(), kv.set(["b"], "1")])
  expect([left, ofA, ofBoth, ofB].map(({ rung }) => rung.mock.calls.length)).toEqual([0, 1, 2, 1])
  const signals = () => watch.mock.calls.map(([{ signal }]) => signal.aborted)
  expect(signals()).toEqual([false])
  for (const { stop } of waiters) stop.abort()
  expect(signals()).toEqual([true])
})

test("a watch waits no longer than until the first of its keys expires", async () => {
  const nowMs = Date.now()
  using _now = spyOn(Date, "now").mockReturnValue(nowMs)
  await kv.set(["expiring", 1], "late", { expireIn: 3_000 })
  await kv.set(["expiring", 2], "early", { expireIn: 2_000 })
  await kv.set(["expiring", 3], "never")
  using wait = spyOn(Alarm.prototype, "wait")
  const reader = kv.watch([1, 2, 3, 4].map((id) => ["expiring", id])).getReader()
  await reader.read()
  // The server begins its next wait before the client gets a message.
  expect(wait).toHaveBeenCalledWith(2_000)
  await reader.cancel()
})

test("a watch marks no key as unchanged, because Deno would show it as deleted", async () => {
  using created = spyOn(denokv.WatchOutput, "create")
  await kv.set(["same"], "1")
  const reader = kv.watch([["same"], ["other"]]).getReader()
  await reader.read()
  await kv.set(["other"], "2")
  await reader.read()
  await reader.cancel()
  expect(created.mock.lastCall[0].keys.map(({ changed }) => changed)).toEqual([true, true])
})

describe("refusals", () => {
  test("a wrong token", async () => {
    await expect(openKv(server.url, { ...clientOptions, accessToken: "guess" })).rejects.toThrow(
      "401 the access token is wrong"
    )
    expect((await fetch(server.url, { method: "POST" })).status).toBe(401)
  })

  test("a client without version 2", () =>
    expect(openKv(server.url, { ...clientOptions, supportedVersions: [1] })).rejects.toThrow("version 2 or 3"))

  test("queues, long values and keys, and too many mutations", async () => {
    await expect(kv.enqueue("message")).rejects.toThrow("has no queues")
    await expect(kv.set(["long"], new KvU64(1n)).then(() => kv.set(["k".repeat(3000)], "v"))).rejects.toThrow(
      "the limit is 2048"
    )
    const many = kv.atomic()
    for (let i = 0; i <= 1000; i++) many.set(["many", i], "v")
    await expect(many.commit()).rejects.toThrow("at most 1000 mutations")
  })

  test("what is no request of KV Connect", async () => {
    const headers = { authorization: `Bearer ${token}`, "x-denokv-version": "3" }
    const post = async (path: string, more: Record<string, string> = {}, body = "") => {
      const response = await fetch(server.url + path, { method: "POST", body, headers: { ...headers, ...more } })
      return `${response.status} ${await response.text()}`
    }
    expect(await post("/", {}, "{")).toStartWith("400 the request is not valid JSON")
    expect(await post("/", {}, "null")).toStartWith("400 the client must support")
    expect(await post("/v2/snapshot_read")).toStartWith("400 this address has another database")
    const metadata = await fetch(server.url, { method: "POST", headers, body: '{"supportedVersions":[2,3,4]}' })
    const { databaseId, version } = (await metadata.json()) as { databaseId: string; version: number }
    expect(version).toBe(3)
    const right = { "x-denokv-database-id": databaseId }
    expect(await post("/v2/snapshot_read", right, "\xff")).toStartWith(
      "400 the request is not a valid denokv.SnapshotRead"
    )
    expect(await post("/v2/nothing", right)).toStartWith("404")
    expect(await post("/v2/atomic_write", right, "x".repeat(2_000_001))).toStartWith("413")
    for (const [method, status] of Object.entries({ GET: 405, HEAD: 405, OPTIONS: 204 })) {
      const reply = await fetch(server.url, { method })
      expect([reply.status, reply.headers.get("allow")]).toEqual([status, "POST, OPTIONS"])
    }
  })
})

test("a misspelt option is refused, because the server would accept every token", async () => {
  await using own = await open()
  const serving = serveKvConnect(own, { port: 0, accessToken: "secret" } as object).then((started) => started.close())
  await expect(serving).rejects.toThrow("unknown option accessToken")
})

test.each([
  ["denied", undefined, 403],
  ["refused", undefined, 400],
  ["invalid-argument", undefined, 400],
  ["undetermined", undefined, 400],
  ["refused", "half-restored", 503],
  ["unavailable", undefined, 503],
  ["deadline", undefined, 503],
  ["conflict", undefined, 503],
  ["closed", undefined, 503]
])("clients retry only an error that can pass: %s (%p) has the status %d", async (reason, code, status) => {
  using _ = spyOn(DenoStore.prototype, "write").mockRejectedValue(new KvError({ reason, code, message: "the cause" }))
  const request = { method: "POST", headers: { authorization: `Bearer ${token}` }, body: '{"supportedVersions":[3]}' }
  const { databaseId } = await (await fetch(server.url, request)).json()
  const headers = { ...request.headers, "x-denokv-version": "3", "x-denokv-database-id": databaseId }
  const response = await fetch(`${server.url}/v2/atomic_write`, { method: "POST", headers })
  expect([response.status, await response.text()]).toEqual([status, "the cause"])
})

test("HTTP/2 lets a client send the largest write without a pause", async () => {
  const session = connectHttp2(server.url)
  const [settings] = await once(session, "remoteSettings")
  session.close()
  expect(settings.initialWindowSize).toBeGreaterThan(819_200)
})
