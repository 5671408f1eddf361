/** Watchers against a TiKV store that each test plays by hand, for orders of events that a front cannot force. */
import { afterEach, expect, test } from "bun:test"
import { cdcpb, EMPTY, encodeMemcomparable, KEYSPACE_ID_NONE, kvrpcpb, makeKeyCodec, metapb } from "@reefkv/wire"
import { Clock, Effect } from "effect"
import { TestClock } from "effect/testing"
import { KvError } from "../../src/contract/KvError.ts"
import { RegionCache } from "../../src/routing/RegionCache.ts"
import { starved } from "../../src/watch/tikv/TikvSpans.ts"
import { prewrittenBytesMax } from "../../src/watch/tikv/TikvStream.ts"
import { Watcher } from "../../src/watch/Watcher.ts"
import { turn } from "../clock.ts"

const { ChangeDataEvent, Event, Event_LogType: Log, Event_Row: Row, Event_Row_OpType: Op } = cdcpb
const bytes = (text: string) => new Uint8Array(Buffer.from(text, "latin1"))
const text = (value?: Uint8Array) => value && new TextDecoder().decode(value)
const watchers: Array<Watcher> = []
afterEach(() => {
  for (const watcher of watchers.splice(0)) watcher.close()
})

/** Region 1 has the keys before "m", and region 2 the others. Watches begin at timestamp 10. */
const start = async () => {
  const codec = makeKeyCodec("V1", "txn")
  const keyspace = { case: "keyspaceId", value: KEYSPACE_ID_NONE }
  const cache = new RegionCache({ codec, context: { apiVersion: 0, keyspace, keyspaceName: "" }, regionsMax: 9 })
  const peer = metapb.Peer.create({ id: 3, storeId: 1 })
  const m = encodeMemcomparable(bytes("m"))
  const fillCache = () => {
    for (const bounds of [
      { id: 1, endKey: m },
      { id: 2, startKey: m }
    ]) {
      cache.insert(metapb.Region.create({ ...bounds, regionEpoch: { version: 1, confVer: 1 }, peers: [peer] }), peer)
    }
  }
  fillCache()
  const clock = await Effect.runPromise(Effect.scoped(TestClock.make()))
  const t = {
    streams: [],
    requests: [],
    lockSearches: [],
    longWaits: [],
    now: 100n,
    safePoint: 0n,
    clearLocks: () => Effect.succeed(undefined),
    registrations: () => t.requests.filter(({ request }) => request === undefined),
    send: (message) => t.streams.at(-1).listener.message(ChangeDataEvent.create(message)),
    event: ({ regionId, requestId }, event) => t.send({ events: [Event.create({ regionId, requestId, event })] }),
    rows: (to, ...rows) => t.event(to, { case: "entries", value: { entries: rows } }),
    error: (to, error) => t.event(to, { case: "error", value: cdcpb.Error.create(error) }),
    resolve: ({ regionId, requestId }, ts) => t.send({ resolvedTs: { regions: [regionId], requestId, ts } }),
    initialize: async (...all) => {
      for (const one of all) t.rows(one, Row.create({ type: Log.INITIALIZED }))
      await t.pass(0)
    },
    pass: async (ms) => {
      await Effect.runPromise(clock.adjust(ms))
      await Effect.runPromise(turn)
    },
    watch: (from, to) => {
      const watcher = new Watcher(parts, { start: bytes(from), end: bytes(to) }, 10n)
      watchers.push(watcher)
      return watcher
    }
  }
  const connection = {
    storeId: 1,
    feed: (listener, features) => {
      const stream = { listener, features, isCancelled: false }
      t.streams.push(stream)
      return { write: (one) => t.requests.push(one) > 0, cancel: () => Object.assign(stream, { isCancelled: true }) }
    }
  }
  const routing = {
    cache,
    codec,
    pd: {
      clusterId: 7n,
      servers: { known: () => ({ name: "TiKV", isV1Ttl: false }) },
      timestamp: () => Effect.sync(() => t.now),
      gcSafePoint: () => Effect.sync(() => t.safePoint)
    },
    locator: {
      locate: (key, _, done) => {
        fillCache()
        done({ _tag: "Success", success: cache.locate(key) })
      }
    },
    runner: { nowMs: () => clock.currentTimeMillisUnsafe() },
    fork: (effect) => Effect.runFork(Effect.provideService(effect, Clock.Clock, clock)),
    settings: { watchBytesMax: 4 * prewrittenBytesMax, timeoutMs: 1_000 },
    stores: { connected: () => connection, suspect: () => {} }
  }
  const parts = {
    routing,
    monitor: { isSilent: () => false },
    random: () => 0,
    onLongWait: ({ lockVersion }) => t.longWaits.push(lockVersion),
    clearLocks: ({ start }, ts) => {
      t.lockSearches.push(`${text(start)} ${ts}`)
      return t.clearLocks()
    }
  }
  return t
}
const row = (type, key, startTs, commitTs = 0n, value = "") =>
  Row.create({ type, opType: Op.PUT, key: bytes(key), startTs, commitTs, value: bytes(value) })
const taken = (watcher) => {
  const rows = watcher.take(() => {}) ?? []
  return rows instanceof KvError ? rows : rows.map(({ key, value }) => `${text(key)}=${text(value)}`)
}

test("every request has the header, and all watches of a store share one multiplexed stream", async () => {
  const t = await start()
  const [one, other] = [t.watch("a", "b"), t.watch("c", "d")]
  one.close()
  expect(t.streams).toMatchObject([{ features: "stream-multiplexing", isCancelled: false }])
  const header = { clusterId: 7n, ticdcVersion: "7.5.0" }
  expect(t.requests).toMatchObject([
    { header, regionId: 1, requestId: 1, wantsRangeDeletions: false },
    { header, regionId: 1, requestId: 2 },
    { header, regionId: 1, requestId: 1, request: { case: "deregister" } }
  ])
  // TiKV answers a deregistration with this error.
  t.error(t.requests[0], { regionNotFound: { regionId: 1 } })
  await t.pass(1_000)
  expect(t.requests).toHaveLength(3)
  other.close()
  expect(t.streams[0].isCancelled).toBe(true)
})

test("a batch resolves the regions of its request id, and no later registration of them", async () => {
  const t = await start()
  const [wide, narrow] = [t.watch("a", "q"), t.watch("a", "b")]
  const [left, right, other] = t.requests
  expect(left.requestId).toBe(right.requestId)
  await t.initialize(left, right, other)
  const batch = (ts) => t.send({ resolvedTs: { regions: [1, 2], requestId: left.requestId, ts } })
  batch(20n)
  expect([wide.orderedTs, narrow.orderedTs]).toEqual([20n, 10n])
  t.error(left, { congested: { regionId: 1 } })
  await t.pass(10)
  const again = t.requests.at(-1)
  expect(again).toMatchObject({ regionId: 1, checkpointTs: 20n })
  await t.initialize(again)
  batch(40n)
  expect(wide.orderedTs).toBe(20n)
  t.resolve(again, 30n)
  expect(wide.orderedTs).toBe(30n)
})

test.each([
  [{ clusterIdMismatch: { current: 8n, request: 7n } }, "it belongs to cluster 8, this client to 7"],
  [{ compatibility: { requiredVersion: "6.2.0" } }, "it needs 6.2.0"],
  [{ duplicateRequest: { regionId: 1 } }, "duplicateRequest"]
])("an error that no retry mends is named: %#", async (error, why) => {
  const t = await start()
  const watcher = t.watch("a", "b")
  t.error(t.requests[0], error)
  expect(taken(watcher)).toMatchObject({ reason: "refused", message: expect.stringContaining(why) })
})

test("after a busy store, a merge and a lost stream, all watches register again", async () => {
  const t = await start()
  const both = [t.watch("a", "b"), t.watch("c", "d")]
  t.error(t.requests[0], {
    serverIsBusy: { reason: "too many pending incremental scans", backoffMs: 0, estimatedWaitMs: 0 }
  })
  t.error(t.requests[1], { epochNotMatch: { currentRegions: [] } })
  await t.pass(1_000)
  t.streams[0].listener.ended(undefined)
  await t.pass(1_000)
  expect([t.streams.length, t.registrations().length, ...both.map(taken)]).toEqual([2, 6, [], []])
})

test("TiKV accepts a checkpoint below the safe point, so the client refuses it", async () => {
  const t = await start()
  const watcher = t.watch("a", "b")
  t.safePoint = 11n
  t.rows(t.requests[0], row(Log.COMMITTED, "a", 12n, 13n, "what is left"))
  await t.initialize(t.requests[0])
  expect(taken(watcher)).toMatchObject({ reason: "too-old", code: "history-collected" })
})

test("a long value comes from the last PREWRITE after INITIALIZED, and is otherwise left to a read", async () => {
  const t = await start()
  const watcher = t.watch("a", "m")
  const [to] = t.requests
  const [x, y] = ["x".repeat(256), "y".repeat(256)]
  const prewrite = (key, value) => row(Log.PREWRITE, key, 11n, 0n, value)
  // The scan's row is older than the live one before it.
  t.rows(to, prewrite("a", y), prewrite("a", x), row(Log.COMMIT, "b", 11n, 12n), prewrite("b", x))
  await t.initialize(to)
  t.rows(to, prewrite("c", x), prewrite("c", y), prewrite("d", x), prewrite("d", ""), prewrite("e", x))
  t.rows(to, row(Log.ROLLBACK, "e", 11n), Row.create({}), row(Log.COMMITTED, "f", 13n, 14n, x))
  t.rows(to, ...["a", "c", "d"].map((key) => row(Log.COMMIT, key, 11n, 12n)), row(Log.COMMITTED, "f", 13n, 14n, x))
  t.resolve(to, 20n)
  expect(taken(watcher)).toEqual(["a=undefined", "b=undefined", `c=${y}`, "d=undefined", `f=${x}`])
  const half = "h".repeat(prewrittenBytesMax / 2)
  t.rows(to, row(Log.PREWRITE, "g", 21n, 0n, half), row(Log.PREWRITE, "h", 21n, 0n, half))
  t.rows(to, row(Log.COMMIT, "g", 21n, 22n), row(Log.COMMIT, "h", 21n, 22n))
  t.resolve(to, 30n)
  expect(watcher.take(() => {}).map(({ value }) => value?.length)).toEqual([undefined, half.length])
})

test("a change that waits for the interval causes no search for locks; a timestamp that stands still does", async () => {
  const t = await start()
  const watcher = t.watch("a", "b")
  const [to] = t.requests
  await t.initialize(to)
  t.rows(to, row(Log.COMMITTED, "a", 11n, 12n, "1"))
  await t.pass(1_000)
  t.resolve(to, 20n)
  expect([taken(watcher), t.lockSearches]).toEqual([["a=1"], []])
  // No change waits. The lock may be all that a dead client has left of a committed transaction.
  t.clearLocks = () => Effect.succeed(kvrpcpb.LockInfo.create({ lockVersion: 20n }))
  for (const ms of [4_000, 1_000, 0]) {
    expect(t.longWaits).toEqual([])
    t.resolve(to, 20n)
    await t.pass(ms)
  }
  expect([t.lockSearches, t.longWaits]).toEqual([["a 20", "a 20", "a 20"], [20n]])
})

test("keys that begin with r are polled, up to a timestamp from before the scan or its oldest lock", async () => {
  const t = await start()
  t.clearLocks = () => Effect.fail(new KvError({ reason: "unavailable", message: "a commit is being written" }))
  const watcher = t.watch("room/", "room0")
  await t.pass(0)
  expect(t.registrations()).toEqual([])
  t.clearLocks = () => Effect.succeed(undefined)
  await t.pass(10)
  const [first] = t.registrations()
  t.rows(first, row(Log.PREWRITE, "room/1", 50n, 0n, "late"), row(Log.COMMITTED, "room/2", 30n, 31n, "2"))
  t.rows(first, row(Log.COMMITTED, "room/3", 60n, 61n, "3"))
  await t.initialize(first)
  expect([taken(watcher), watcher.orderedTs]).toEqual([["room/2=2"], 50n])
  t.now = 200n
  // TiKV does not know the locks and commits of these keys, so its timestamp only sets the pace.
  t.resolve(first, 150n)
  await t.pass(0)
  const second = t.registrations()[1]
  expect([second.checkpointTs, watcher.orderedTs, t.lockSearches.at(-1)]).toEqual([50n, 50n, "room/ 200"])
  t.rows(second, row(Log.COMMITTED, "room/1", 50n, 55n, "late"), row(Log.COMMITTED, "room/3", 60n, 61n, "3"))
  await t.initialize(second)
  expect([taken(watcher), watcher.orderedTs]).toEqual([["room/1=late", "room/3=3"], 200n])
})

test("a watch whose registrations all end before they resolve is refused with the cause", async () => {
  const t = await start()
  const watcher = t.watch("n", "o")
  const lose = async (times) => {
    for (let i = 0; i < times; i++) {
      t.error(t.registrations().at(-1), { regionNotFound: { regionId: 2 } })
      await t.pass(starved.ms / (starved.errors - 1) + 1)
    }
  }
  await lose(starved.errors - 1)
  await t.initialize(t.registrations().at(-1))
  t.resolve(t.registrations().at(-1), 20n)
  await lose(starved.errors - 1)
  expect(taken(watcher)).toEqual([])
  await lose(1)
  expect(taken(watcher)).toMatchObject({ reason: "refused", message: expect.stringContaining('begins with "r"') })
})

test("an open end is above a start that is longer than any key", async () => {
  const t = await start()
  t.watch("\xff".repeat(9_000), "")
  expect(t.requests.map(({ endKey, startKey }) => Buffer.compare(startKey, endKey))).toEqual([-1])
})

test("no bound is empty, and the keys that begin with r are registered apart", async () => {
  const t = await start()
  t.watch("", "")
  await t.pass(0)
  const stored = (key) => encodeMemcomparable(bytes(key))
  expect(t.requests.map(({ endKey, startKey }) => [startKey, endKey])).toEqual([
    [encodeMemcomparable(EMPTY), stored("m")],
    [stored("m"), stored("r")],
    [stored("r"), stored("s")],
    [stored("s"), encodeMemcomparable(new Uint8Array(8_193).fill(0xff))]
  ])
})
