/** The order of writes that a program does not await, and their end at `close`. `judge` covers the rows of collections. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import { closeTransactionsMsMax, closeWritesMsMax, startingMax } from "../../../client/src/facade/WriteQueue.ts"
import { collection, type Database, KvError, queue, unchecked } from "../../../reefkv/src/index.ts"
import { keyvStore } from "../../../reefkv/src/keyv.ts"
import driver from "../../../reefkv/src/unstorage.ts"

const items = collection("items", { key: [Number], value: unchecked<number>() })
const mail = queue("mail", { value: unchecked<string>() })
const checkedBy = (check: (value: number) => Promise<unknown>) =>
  collection("checked", { key: [Number], value: z.number().refine((value) => check(value).then(() => true)) })
const outcomes = (calls: ReadonlyArray<Promise<unknown>>) =>
  Promise.all(calls.map((call) => call.then(() => "done").catch(({ reason }) => reason)))
const never = () => new Promise<never>(() => {})

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
})
afterEach(() => world.close())

/** Each raw put takes as many milliseconds as its value says. */
const withSlowPuts = () =>
  world.process({}, { put: (key, value) => world.clock.pause(Number(value)).then(() => world.store.put(key, value)) })

test("each kind of raw write waits for an earlier put, with the bytes that it had at its call", async () => {
  const { raw } = withSlowPuts()
  const buffer = Buffer.from("d")
  const calls = [
    ...[..."abcdef"].map((key) => raw.put(key, "50")),
    raw.put("a", "1"),
    raw.delete("b"),
    raw.deleteMany(new Set(["c"]).values()),
    raw.putMany([[buffer, buffer]]),
    raw.deleteRange({ prefix: "e" }),
    raw.put("e2", "2"),
    raw.compareAndSwap("f", "50", "swapped")
  ]
  buffer.write("x")
  await Promise.all(calls)
  expect(Object.fromEntries(await Array.fromAsync(raw.scan().strings()))).toEqual({
    a: "1",
    d: "d",
    e2: "2",
    f: "swapped"
  })
})

test("a waiting write ends at its own timeout, and the next one still waits for the first", async () => {
  const { raw } = withSlowPuts()
  const calls = [raw.put("a", "500"), raw.put("a", "1", { timeoutMs: 20 }), raw.put("a", "2")]
  expect(await outcomes(calls)).toEqual(["done", "deadline", "done"])
  expect(await raw.getString("a")).toBe("2")
})

test("writes of one key may take longer than the timeout together, but wait only once for a dead cluster", async () => {
  const put = async (key) => {
    await world.clock.pause(100)
    if (key[0] === 0) throw new KvError({ reason: "unavailable", message: "no store answers" })
  }
  const { raw } = world.process({ timeoutMs: 100 }, { put })
  const thrice = (key: number) => outcomes([1, 2, 3].map(() => raw.put(Uint8Array.of(key), "")))
  expect(await thrice(1)).toEqual(["done", "done", "done"])
  expect(await thrice(0)).toEqual(["unavailable", "deadline", "deadline"])
})

test("a clear waits for earlier writes of its range, and later ones wait for it", async () => {
  const table = db.in(checkedBy((ms) => world.clock.pause(ms)))
  await table.put([3], 0)
  await Promise.all([table.put([1], 50), table.put([9], 50), table.clear({ from: [0], to: [5] }), table.put([3], 1)])
  expect(await table.getMany([[1], [3], [9]])).toEqual([undefined, 1, 50])
})

test("the adapters keep the order of their calls", async () => {
  const keyv = keyvStore(db)
  keyv.namespace = "n"
  await Promise.all([keyv.set("n:a", 1), keyv.clear(), keyv.set("n:b", 2), keyv.set("n:c", 3), keyv.delete("n:c")])
  expect(await keyv.getMany(["n:a", "n:b", "n:c"])).toEqual([undefined, 2, undefined])
  const storage = driver({ database: db, collection: "files" })
  await Promise.all([
    storage.setItems(["a:1", "a:2", "b", "c"].map((key) => ({ key, value: "first" }))),
    storage.clear("a:"),
    storage.setItem("a:2", "second"),
    storage.removeItem("b")
  ])
  expect([await storage.getKeys(), await storage.getItem("a:2")]).toEqual([["a:2", "c"], "second"])
})

test("the calls of a queue that name one id keep their order", async () => {
  const sendAndCancel = (jobs) => Promise.all([jobs.send("hi", { id: "a" }), jobs.cancel("a")])
  expect(await sendAndCancel(db.in(mail))).toEqual(["a", true])
  expect(await db.transaction((tx) => sendAndCancel(tx.in(mail)))).toEqual(["a", true])
  await Promise.all([db.in(mail).repeat("daily", "hi", { cron: "0 3 * * *" }), db.in(mail).stopRepeating("daily")])
  expect(await db.in(mail).repeating()).toEqual([])
})

test("the functions of an update and of a transaction can write the same row through db.outside", async () => {
  const table = db.in(items)
  let inner: Promise<unknown> | undefined
  void table.put([1], 1)
  await table.update([1], (n) => {
    inner = table.update([1], (m) => 10 * m)
    return n + 1
  })
  expect(await db.transaction(() => db.outside(() => table.update([1], (n) => n + 3)))).toBe(23)
  expect(await inner).toBe(20)
  const sums = [
    db.add(["n"], 1n),
    db.add(["n"], 1n),
    db.transaction(() => db.outside(() => db.add(["n"], 1n))),
    db.add(["n"], 1n)
  ]
  expect(await Promise.all(sums)).toEqual([1n, 2n, 3n, 4n])
})

test("an asynchronous schema can use the transaction or the database that waits for it", async () => {
  const writeWith = async (scope) => {
    const table = scope.in(checkedBy((n) => (n === 1 ? scope.in(items).put([1], 7) : scope.in(items).count())))
    const [, updated] = await Promise.all([
      table.put([1], 1),
      table.put([1], 2).then(() => table.update([1], (n) => n + 1))
    ])
    return [updated, await scope.in(items).delete(1)]
  }
  expect(await db.transaction(writeWith)).toEqual([3, true])
  expect(await writeWith(db)).toEqual([3, true])
})

test("writes that wait for one row do not delay those of other rows", async () => {
  const slow = Promise.withResolvers<void>()
  const table = db.in(checkedBy(async (n) => n === 0 && slow.promise))
  const waiting = [table.put([0], 0), ...Array.from({ length: startingMax + 1 }, () => table.delete(0))]
  await table.put([1], 1)
  slow.resolve()
  expect((await Promise.all(waiting)).lastIndexOf(true)).toBe(1)
})

test("close refuses new writes, and closes the store after the accepted ones", async () => {
  const count = startingMax + 300
  let seen: unknown
  const close = async () => {
    seen = [
      await db.in(items).count(),
      await db.total(["n"]),
      await db.raw.getString("a"),
      (await db.in(mail).counts()).waiting
    ]
  }
  const closed = world.process({}, { close })
  const table = closed.in(items)
  const writeAll = () => [
    table.delete(0),
    closed.add(["n"], 1n),
    closed.add(["n"], 1n),
    closed.raw.put("a", "1"),
    closed.in(mail).send("hi"),
    closed.raw.transaction(() => world.clock.pause(200)),
    closed.transaction(async (tx) => {
      await world.clock.pause(100)
      await Promise.all([tx.in(items).put([-1], 1), closed.outside(() => table.put([-2], 1))])
    })
  ]
  const accepted = outcomes([...Array.from({ length: count }, (_, n) => table.put([n], n)), ...writeAll()])
  const closing = closed.close()
  expect(new Set(await outcomes(writeAll()))).toEqual(new Set(["closed"]))
  await closing
  expect(new Set(await accepted)).toEqual(new Set(["done"]))
  expect(seen).toEqual([count + 1, 2n, "1", 1])
})

test("close gives up at its bounds, and a transaction that ends later writes nothing", async () => {
  const msToClose = async (one: Database) => {
    const startMs = world.clock.nowMs()
    await one.close()
    return world.clock.nowMs() - startMs
  }
  const late = db.transaction(async (tx) => {
    await tx.in(items).put([1], 1)
    await world.clock.pause(closeTransactionsMsMax + 100)
  })
  expect(await msToClose(db)).toBe(closeTransactionsMsMax)
  expect([await outcomes([late]), await world.process().in(items).count()]).toEqual([["closed"], 0])
  const stuck = world.process({}, { put: never })
  void stuck.raw.put("a", "1")
  expect(await msToClose(stuck)).toBe(closeWritesMsMax)
})

test("a serializable loop depends on a row that it locks before it reaches the row's page", async () => {
  const keys = Array.from({ length: 600 }, (_, n) => `k${1_000 + n}`)
  await db.raw.transaction((txn) => keys.map((key) => txn.put(key, "old")))
  const started = Promise.withResolvers<void>()
  const other = started.promise.then(() => db.raw.transaction((txn) => txn.put("k1599", "new")))
  const lastSeen = async (txn) => {
    let last = ""
    for await (const [key, value] of txn.scan({ prefix: "k" }).strings()) {
      last = value
      if (key !== keys[0]) continue
      started.resolve()
      await other
      await txn.lock(["k1599"])
    }
    txn.put("result", last)
    return last
  }
  expect(await db.raw.transaction(lastSeen, { isolation: "serializable" })).toBe("new")
})

test("a putMany holds its place for each key while its schema waits", async () => {
  const table = db.in(checkedBy((ms) => world.clock.pause(ms)))
  await Promise.all([table.putMany([1, 2].map((id) => [[id], 50])), table.delete(2)])
  expect(await table.getMany([[1], [2]])).toEqual([50, undefined])
})

test("a refusal waits for a call that starts when an unawaited one ends", async () => {
  const slow = checkedBy((ms) => world.clock.pause(ms))
  let task: Promise<unknown> | undefined
  const running = db.transaction((tx) => {
    task = tx
      .in(slow)
      .put([1], 5)
      .then(() => tx.in(slow).put([2], 50))
  })
  await expect(running).rejects.toThrow("nothing was written")
  await task
  expect(await db.in(slow).count()).toBe(0)
})

test("a loop does not see its first write on a later page", async () => {
  const rows = Array.from({ length: 600 }, (_, n) => [[n], n])
  const seen = []
  await db.in(items).putMany(rows)
  await db.transaction(async (tx) => {
    // The view of an empty buffer would not need its history.
    await tx.in(items).put([0], 0)
    for await (const row of tx.in(items).list()) if (seen.push(row) === 1) await tx.in(items).put([599], -1)
  })
  expect(seen).toEqual(rows)
})
