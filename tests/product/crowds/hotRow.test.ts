/** Several clients write one row of one store, on virtual time. The tests count their runs and their messages. */
import { expect, test } from "bun:test"
import { makeClients, makeKv } from "@reefkv/client"
import { kvrpcpb, PLAIN_STORE_FEATURES, STORE_FEATURES, StoreFeature, services, TURN_MS_MAX } from "@reefkv/wire"
import { Effect } from "effect"
import { makeDatabase } from "../../../packages/database/src/database/makeDatabase.ts"
import { packKey } from "../../../packages/database/src/format/key.ts"
import { allIndexesOf, rowKeyOf } from "../../../packages/database/src/format/layout.ts"
import { formOf } from "../../../packages/embedded/src/inProcess/StorePart.ts"
import { collection } from "../../../packages/reefkv/src/index.ts"
import { virtualStore } from "../virtualStore.ts"
import { upTo } from "./crowds.ts"

const travelMs = 1
const of014 = STORE_FEATURES & ~StoreFeature.turns
/** `wait` delays the schema's answer. */
const define = (name: string, options = {}, wait?: (value) => Promise<void>) => {
  const validate = (value) => wait?.(value).then(() => ({ value })) ?? { value }
  return collection(name, {
    key: [String],
    value: { "~standard": { version: 1, vendor: "test", validate } },
    ...options
  })
}
const rows = define("rows")
const increment = (row) => ({ n: row.n + 1 })
const counting =
  (seen: { runs: number }, fields = {}) =>
  (row) => {
    seen.runs++
    return { ...increment(row), ...fields }
  }

/** `commitMs` delays each request that writes, as a slow disk does. */
const start = async (commitMs = 0) => {
  const virtual = await virtualStore()
  const { clock, parts, run } = virtual
  const [part] = parts
  const store = part.stores.connected(part.storeId)
  const sent: Array<string> = []
  const databases = []
  let context: kvrpcpb.Context | undefined
  const connect = async (features = STORE_FEATURES, options = {}) => {
    const lane = {
      features,
      send: (ticket) => {
        const { request } = ticket
        context = request.value.context
        // Leave out the background's search for expired rows, with its timestamp.
        if (request.case === "scan") sent.splice(sent.lastIndexOf("timestamp"), 1)
        else sent.push(request.value.endsTurn ? "end" : request.value.takesTurn ? "take" : request.case)
        const isWrite = ["prewrite", "commit", "pessimisticLock"].includes(request.case)
        const waiter = { onReply: (reply) => clock.pause(travelMs).then(() => ticket.waiter?.onReply(reply)) }
        void clock.pause(travelMs + (isWrite ? commitMs : 0)).then(() => store.lane().send({ request, id: 0, waiter }))
      },
      withdraw: (ticket) => {
        ticket.waiter = undefined
        return true
      }
    }
    const connection = { ...store, lane: () => lane }
    const stores = { ...part.stores, connected: () => connection, readNow: undefined, isEmbedded: false }
    const counted = <A>(ask: () => A): A => {
      sent.push("timestamp")
      return ask()
    }
    const pd = {
      ...part.pd,
      timestamp: (deadlineMs) => Effect.suspend(() => counted(() => part.pd.timestamp(deadlineMs))),
      timestampAtOnce: (...given) => counted(() => part.pd.timestampAtOnce(...given))
    }
    const clients = await run(makeClients({ pd, makeStores: () => Effect.succeed(stores), ...formOf(part), options }))
    const db = makeDatabase(
      makeKv(clients, async () => {}),
      { leaseMs: 3_600_000, onEvent: () => {}, clock }
    )
    databases.push(db)
    return db
  }
  const owner = virtual.process({ leaseMs: 3_600_000 })
  /** Creates the row, and lets each client load its shape. */
  const prepare = async (dbs, of = rows) => {
    for (const db of dbs) await db.in(of).put("hot", { n: 0 }, { fresh: true })
    await clock.pause(50)
    sent.length = 0
  }
  const close = async () => {
    await Promise.all(databases.map((db) => db.close()))
    await virtual.close()
  }
  const count = (kind: string) => sent.filter((one) => one === kind).length
  const splitAt = async (key: Uint8Array) => {
    const request = kvrpcpb.SplitRegionRequest.create({ context, splitKeys: [formOf(part).txnCodec.encodeKey(key)] })
    expect((await run(store.call(services.Tikv.methods.SplitRegion, request, 0))).regionError).toBeUndefined()
  }
  return { clock, connect, count, owner, prepare, sent, splitAt, store: virtual.store, [Symbol.asyncDispose]: close }
}

/** Each client runs twelve callers with `each` updates. Returns the runs of the function for each update. */
const updateAll = async (dbs, each: number, of = rows) => {
  const seen = { runs: 0 }
  const caller = async (db) => {
    for (const _ of upTo(each)) await db.in(of).update("hot", counting(seen))
  }
  await Promise.all(dbs.flatMap((db) => upTo(12).map(() => caller(db))))
  return seen.runs / (dbs.length * 12 * each)
}
const four = (connect: () => Promise<unknown>) => Promise.all(upTo(4).map(() => connect()))

test("on a hot row, each function runs once, with two messages", async () => {
  await using world = await start()
  const dbs = await four(world.connect)
  await world.prepare(dbs)
  expect(await updateAll(dbs, 1)).toBe(1)
  expect([world.count("take"), world.count("prewrite"), world.sent.length]).toEqual([48, 48, 96])
  expect(await world.owner.in(rows).get("hot")).toEqual({ n: 48 })
})

test("updates stay in a queue that takes most of their time", async () => {
  await using world = await start(30)
  const dbs = await four(() => world.connect(undefined, { timeoutMs: 160 }))
  await world.prepare(dbs)
  const seen = { runs: 0 }
  await Promise.all(dbs.map((db) => db.in(rows).update("hot", counting(seen))))
  expect([seen.runs, world.sent.length]).toEqual([4, 8])
})

test("an update that loses despite its turn stays ahead of the queue", async () => {
  await using world = await start(10)
  const dbs = await four(world.connect)
  await world.prepare([world.owner, ...dbs])
  const updates = dbs.map((db) => db.in(rows).update("hot", increment))
  await world.clock.pause(5)
  await world.owner.transaction((tx) => tx.in(rows).update("hot", increment))
  expect((await Promise.all(updates)).map(({ n }) => n)).toEqual([2, 3, 4, 5])
  expect([world.count("take"), world.count("prewrite"), world.sent.length]).toEqual([5, 5, 10])
})

test("with groupCommit, each function runs once too, and a group takes one turn", async () => {
  await using world = await start()
  const grouped = define("grouped", { groupCommit: true })
  const dbs = await four(world.connect)
  await world.prepare(dbs, grouped)
  expect(await updateAll(dbs, 2, grouped)).toBe(1)
  expect(world.sent.length).toBeLessThanOrEqual(96 / 4)
  expect(await world.owner.in(grouped).get("hot")).toEqual({ n: 96 })
})

test("a row whose index entries lie in another region passes its turn on with its own commit", async () => {
  await using world = await start()
  const indexed = define("indexed", { index: ["n"] })
  const dbs = await four(world.connect)
  await world.prepare(dbs, indexed)
  await world.splitAt(allIndexesOf("indexed"))
  await world.prepare(dbs, indexed)
  expect(await updateAll(dbs, 1, indexed)).toBe(1)
  expect(world.count("commit")).toBeGreaterThanOrEqual(2 * 47)
  expect(world.count("get") + world.count("checkTxnStatus")).toBe(0)
})

test.each([
  ["add", (db) => db.add("counter", 1n)],
  ["patch", (db, n) => db.in(rows).patch("hot", { n })],
  ["put", (db, n) => db.in(rows).put("hot", { n })],
  ["upsert", (db) => db.in(rows).upsert("hot", increment)],
  ["expire", (db, n) => db.in(rows).expire("hot", `${n + 1}m`)]
])("%s takes turns", async (_, call) => {
  await using world = await start()
  const dbs = await four(world.connect)
  await world.prepare(dbs)
  await Promise.all(dbs.map(call))
  expect(world.sent.toSorted().join()).toBe("prewrite,prewrite,prewrite,prewrite,take,take,take,take")
})

test("an update that throws or finds no row passes its turn on at once", async () => {
  await using world = await start()
  const dbs = await four(world.connect)
  await world.prepare(dbs)
  const sinceMs = world.clock.nowMs()
  const fail = () => {
    throw new Error("sold out")
  }
  const outcomes = await Promise.allSettled(dbs.map((db) => db.in(rows).update("hot", fail)))
  expect(outcomes.map(({ reason }) => reason.message)).toEqual(upTo(4).map(() => "sold out"))
  await Promise.all(dbs.map((db) => db.in(rows).update("missing", increment)))
  expect(world.count("end")).toBe(8)
  expect(world.clock.nowMs() - sinceMs).toBeLessThan(TURN_MS_MAX / 4)
})

test("a slow schema stalls the row for one turn, and a hasty update waits for a quarter of its time", async () => {
  await using world = await start()
  const { clock } = world
  const [slowDb, db, hasty] = [
    await world.connect(),
    await world.connect(),
    await world.connect(undefined, { timeoutMs: 100 })
  ]
  let delayMs = 0
  const slow = define("slow", {}, (value) => clock.pause(value.isSlow ? delayMs : 0))
  await world.prepare([slowDb, db, hasty], slow)
  delayMs = 1_000
  const seen = { runs: 0 }
  const slowly = slowDb.in(slow).update("hot", counting(seen, { isSlow: true }))
  await clock.pause(10)
  const sinceMs = clock.nowMs()
  await hasty.in(slow).update("hot", increment)
  expect(clock.nowMs() - sinceMs).toBeLessThan(50)
  await db.in(slow).update("hot", increment)
  expect(clock.nowMs() - sinceMs).toBeLessThan(1.25 * TURN_MS_MAX)
  expect([await slowly, seen.runs]).toEqual([{ n: 3, isSlow: true }, 2])
  // The second run of the slow update had a lock instead of a turn.
  expect([world.count("take"), world.count("pessimisticLock")]).toEqual([3, 1])
})

test("an update whose schema keeps writing its row is refused as early as without turns", async () => {
  await using world = await start()
  const runs = []
  for (const features of [STORE_FEATURES, of014]) {
    const db = await world.connect(features)
    const write = () => db.transaction((tx) => tx.in(meddling).put("hot", { n: 0 }))
    const meddling = define("meddling", {}, async (value) => value.meddles && (await db.outside(write)))
    await world.prepare([db], meddling)
    const seen = { runs: 0 }
    const updating = db.in(meddling).update("hot", counting(seen, { meddles: true }))
    expect(await updating.catch(({ reason }) => reason)).toBe("invalid-argument")
    runs.push(seen.runs)
  }
  expect(runs[0]).toBe(runs[1])
})

test("a store without the scheduler's leader is asked for turns only while the row is busy", async () => {
  await using world = await start()
  const dbs = await four(() => world.connect(PLAIN_STORE_FEATURES))
  await world.prepare(dbs)
  await dbs[0].in(rows).update("hot", increment)
  expect(world.sent).toEqual(["timestamp", "get", "timestamp", "prewrite"])
  await updateAll(dbs, 1)
  world.sent.length = 0
  expect(await updateAll(dbs, 1)).toBe(1)
  expect(world.sent.length).toBe(3 * 48)
  await world.clock.pause(2_000)
  world.sent.length = 0
  await dbs[0].in(rows).update("hot", increment)
  expect(world.count("take")).toBe(0)
})

test("the owner of a directory queues with its guests", async () => {
  await using world = await start()
  const guests = await four(world.connect)
  await world.prepare([world.owner, ...guests])
  let isOver = false
  const owned = { runs: 0, updates: 0 }
  const owning = (async () => {
    for (; !isOver; owned.updates++, await world.clock.pause(1))
      await world.owner.in(rows).update("hot", counting(owned))
  })()
  await updateAll(guests, 1)
  const before = { ...owned }
  expect(await updateAll(guests, 1)).toBe(1)
  isOver = true
  await owning
  const updates = owned.updates - before.updates
  expect(updates).toBeWithin(10, 20)
  expect(owned.runs - before.runs).toBeLessThanOrEqual(updates)
  expect(await world.owner.in(rows).get("hot")).toEqual({ n: 96 + owned.updates })
})

test.each([
  ["clients of 0.14", of014, (db) => db.in(rows).update("hot", increment)],
  ["transactions", STORE_FEATURES, (db) => db.transaction((tx) => tx.in(rows).update("hot", increment))]
])("beside %s, no one starves", async (_, features, write) => {
  await using world = await start(10)
  const [dbs, others] = [await four(world.connect), [await world.connect(features), await world.connect(features)]]
  await world.prepare([...dbs, ...others])
  const endMs = world.clock.nowMs() + 600
  const writeUntilEnd = async (one: () => Promise<unknown>) => {
    let writes = 0
    for (; world.clock.nowMs() < endMs; writes++) await one()
    return writes
  }
  const writes = await Promise.all([
    ...dbs.map((db) => writeUntilEnd(() => db.in(rows).update("hot", increment))),
    ...others.map((db) => writeUntilEnd(() => write(db)))
  ])
  expect(await world.owner.in(rows).get("hot")).toEqual({ n: writes.reduce((a, b) => a + b) })
  expect(Math.min(...writes)).toBeGreaterThanOrEqual(Math.max(...writes) / 3)
})

test("after a long lock has made all updates take locks, the row returns to turns", async () => {
  await using world = await start(10)
  const dbs = await four(world.connect)
  await world.prepare(dbs)
  const locking = world.store.transaction(async (txn) => {
    await txn.getForUpdate(rowKeyOf("rows", packKey(["hot"])))
    await world.clock.pause(1_500)
  })
  await Promise.all([locking, updateAll(dbs, 1)])
  expect(world.count("pessimisticLock")).toBeGreaterThanOrEqual(4)
  // Only the first update of each client has run twice.
  expect(world.count("prewrite")).toBe(48 + 4)
})
