/** Calls on `db` inside a transaction's function: reads are checked, and awaited writes are refused. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { AsyncLocalStorage } from "node:async_hooks"
import { EventEmitter } from "node:events"
import { Effect } from "effect"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import { collection, type Database, type DatabaseEvent, queue, unchecked } from "../../../reefkv/src/index.ts"
import { keyvStore } from "../../../reefkv/src/keyv.ts"
import driver from "../../../reefkv/src/unstorage.ts"
import { writingMethods } from "../../src/collections/tables/publicTables.ts"

const fields = { key: [Number], keyFields: ["id"], generate: "serial", unique: ["mail"], index: ["n"] }
const rows = collection("rows", { ...fields, value: unchecked() })
const [results, log] = ["results", "log"].map((name) => collection(name, { key: [Number], value: unchecked() }))
const mails = queue("mails", { value: unchecked() })
const failure = (call: Promise<unknown>) => call.then(expect.unreachable, (error) => error)

let world: VirtualStore
let db: Database
let other: Database
let events: Array<DatabaseEvent>
beforeEach(async () => {
  world = await virtualStore()
  events = []
  db = world.process({ onEvent: (event) => events.push(event) })
  other = world.process()
  await db.indexed(rows)
  await db.in(rows).put(1, { id: 1, n: 0, mail: "a" })
  await Promise.all([db.in(results).put(0, 0), db.in(log).put(0, 0), db.add("visits", 1n)])
})
afterEach(() => world.close())

const setN = (n: number) => other.in(rows).patch(1, { n })
const insert = () => other.in(rows).put(2, { id: 2, n: 0, mail: "b" })
const remove = () => other.in(rows).delete(2)

/** Runs a transaction that writes. `first` is the rest of its first run. */
const runsOf = async (first: (tx) => Promise<unknown>, options?: object) => {
  let runs = 0
  await db.transaction(async (tx) => {
    if (++runs === 1) await first(tx)
    await tx.in(results).put(0, runs)
  }, options)
  return runs
}

describe("a read through db", () => {
  /** Each read, a change of its result, and a change that restores the result. */
  const reads = {
    get: [(from) => from.in(rows).get(1), () => setN(1), () => setN(0)],
    "get of a missing row": [(from) => from.in(rows).get(2), insert, remove],
    getMany: [(from) => from.in(rows).getMany([1, 2]), insert, remove],
    getBy: [(from) => from.in(rows).getBy("mail", "b"), insert, remove],
    list: [(from) => from.in(rows).list().values(), () => setN(1), () => setN(0)],
    "a loop": [(from) => Array.fromAsync(from.in(rows).list()), insert, remove],
    count: [(from) => from.in(rows).count(), insert, remove],
    by: [(from) => from.in(rows).by("n", 0).keys(), insert, remove],
    find: [(from) => from.in(rows).find({ n: 0 }).count(), insert, remove],
    total: [(from) => from.total("visits"), () => other.add("visits", 1n), () => other.add("visits", -1n)],
    counters: [(from) => from.counters().toArray(), () => other.add("new", 1n), () => other.deleteCounter("new")]
  }

  test.each(Object.keys(reads))("%s is checked at the commit, whatever else has read the same", async (name) => {
    // The changes belong to another request, so they must not have the async context of the function.
    const [read, ...changes] = reads[name]
    const [change, undo] = changes.map((one) => AsyncLocalStorage.bind(one))
    const inTransaction = () => db.transaction(read)
    const scripts = [
      [1, () => read(db)],
      [2, () => read(db), change],
      [2, inTransaction, change],
      [2, () => failure(db.transaction(async (tx) => Promise.reject(await read(tx)))), change],
      [2, () => failure(db.transaction(async () => Promise.reject(await read(db)))), change],
      [2, (tx) => tx.timestamp(), change, () => read(db), undo],
      [2, read, change, () => read(db), undo],
      [2, (tx) => tx.timestamp(), change, () => read(db), read],
      [2, () => read(db), change, () => read(db), undo],
      [1, (tx) => tx.timestamp(), change, () => read(db)],
      [1, () => read(db.snapshot()), change],
      [1, () => db.outside(() => read(db)), change]
    ]
    for (const [at, [expected, ...steps]] of scripts.entries()) {
      const runs = await runsOf(async (tx) => {
        for (const step of steps) await step(tx)
      })
      expect([at, runs]).toEqual([at, expected])
      if (steps.includes(change) && !steps.includes(undo)) await undo()
    }
  })

  test.each(["serializable", "snapshot"])("loses no update with %s isolation", async (isolation) => {
    const helpers = [
      () => db.in(results).get(0),
      () => db.transaction((tx) => tx.in(results).get(0)),
      () => Effect.runPromise(Effect.promise(() => db.in(results).get(0)))
    ]
    const deposit = (i: number) =>
      db.transaction(async (tx) => tx.in(results).put(0, (await helpers[i % 3]()) + 1), { isolation })
    await Promise.all(Array.from({ length: 9 }, (_, i) => deposit(i)))
    expect(await db.in(results).get(0)).toBe(9)
  })

  test("returns the newest committed data", async () => {
    await db.transaction(async (tx) => {
      await tx.in(rows).get(1)
      await tx.in(log).put(0, "own")
      expect(await db.in(log).get(0)).toBe(0)
    })
    const seen = await db.transaction(async (tx) => {
      await tx.timestamp()
      await setN(1)
      return [(await tx.in(rows).get(1)).n, (await db.in(rows).get(1)).n]
    })
    expect(seen).toEqual([0, 1])
  })

  test("of a row that expires before the commit causes a rerun", async () => {
    for (const read of [() => db.in(log).get(1), () => db.transaction((tx) => tx.in(log).get(1))]) {
      await db.in(log).put(1, 1, { ttl: "50ms" })
      expect(await runsOf(async () => [await read(), await world.clock.pause(60)])).toBe(2)
    }
  })

  test("between two writes of the row is refused, because it does not show the first write", async () => {
    const twice = (read) =>
      db.transaction(async (tx) => {
        for (let i = 0; i < 2; i++) await tx.in(results).put(0, (await read()) + 1)
      })
    const list = async () => (await db.in(results).list().values())[0]
    for (const read of [() => db.in(results).get(0), list, () => db.transaction((tx) => tx.in(results).get(0))])
      expect((await failure(twice(read))).message).toContain("has written results[0], read the old value through `db`")
    await twice(() => db.snapshot().in(results).get(0))
    await db.transaction(async (tx) => [await tx.add("n", 1n), await db.total("n"), await tx.add("n", 1n)])
    expect([await db.in(results).get(0), await db.total("n")]).toEqual([1, 2n])
  })

  test("by a timer that only the first run has started does not fail a function that writes the row twice", async () => {
    let timer: Promise<unknown> | undefined
    const twice = async (tx) => {
      timer ??= world.clock.pause(1).then(() => db.in(results).list().values())
      await tx.in(results).update(0, (n) => n + 1)
      await world.clock.pause(10)
      await tx.in(results).update(0, (n) => n + 1)
    }
    await db.transaction(twice)
    expect([await timer, await db.in(results).get(0)]).toEqual([[0], 2])
    timer = undefined
    expect(await failure(db.transaction(twice, { attempts: 1 }))).toMatchObject({ reason: "invalid-argument" })
  })

  test("by a task that writes the row during the commit is not taken for a mistake of the function", async () => {
    for (let microtasks = 0; microtasks < 40; microtasks += 4) {
      const tasks: Array<Promise<unknown>> = []
      await db.transaction(async (tx) => {
        await tx.in(results).put(0, microtasks)
        const n = await db.in(log).get(0)
        tasks.push(db.outside(() => db.in(log).put(0, n + 1)))
        for (let i = 0; i < microtasks; i++) await undefined
      })
      await Promise.all(tasks)
    }
    expect(await db.in(results).get(0)).toBe(36)
  })

  test("by a task that then writes the row through db causes no rerun", async () => {
    const count = async () => db.in(log).put(0, (await db.in(log).get(0)) + (await db.in(log).count()))
    expect(await runsOf(async () => [void count(), await world.clock.pause(10)])).toBe(1)
    expect(await db.in(log).get(0)).toBe(1)
  })
})

describe("a write through db", () => {
  const row = { id: 5, n: 5, mail: "e" }
  const tableWrites = {
    put: (table) => table.put(5, row),
    insert: (table) => table.insert(5, row),
    putMany: (table) => table.putMany([[5, row]]),
    insertMany: (table) => table.insertMany([[5, row]]),
    create: (table) => table.create({ n: 5 }),
    createMany: (table) => table.createMany([{ n: 5 }]),
    update: (table) => table.update(1, (one) => ({ ...one, n: 5 })),
    patch: (table) => table.patch(1, { n: 5 }),
    upsert: (table) => table.upsert(5, () => row),
    expire: (table) => table.expire(1, "1h"),
    delete: (table) => table.delete(1),
    deleteMany: (table) => table.deleteMany([1]),
    clear: (table) => table.clear(),
    load: (table) => table.load([[5, row]]),
    copyFrom: (table) => table.copyFrom(db.snapshot().in(rows), { overwrite: true })
  }
  const writes = {
    ...Object.fromEntries(
      Object.entries(tableWrites).map(([name, write]) => [`rows.${name}`, () => write(db.in(rows))])
    ),
    "rows.list.delete": () => db.in(rows).list().delete(),
    "rows.by.patch": () => db.in(rows).by("n", 0).patch({ n: 5 }),
    "rows.find.update": () =>
      db
        .in(rows)
        .find({ n: 0 })
        .update((one) => ({ ...one, n: 5 })),
    "mails.send": () => db.in(mails).send(1),
    "mails.cancel": () => db.in(mails).cancel("a"),
    "mails.purge": () => db.in(mails).purge(),
    "mails.pause": () => db.in(mails).pause(),
    "mails.repeat": () => db.in(mails).repeat("daily", 1, { cron: "0 0 * * *" }),
    "db.add": () => db.add("visits", 1n),
    "db.deleteCounter": () => db.deleteCounter("visits"),
    "db.deleteCounters": () => db.deleteCounters({ prefix: "visits" }),
    "db.deleteExpired": () => db.deleteExpired(rows),
    "db.transaction": () => db.transaction((tx) => tx.in(log).put(1, 1))
  }
  const refusalOf = (name: string) => ({
    reason: "invalid-argument",
    message: expect.stringContaining(`its function awaits ${name.replace(/\..*\./, ".")}, which writes through db`)
  })
  const stored = () => db.raw.snapshot().scan().toArray()

  test("that the function awaits is refused, and changes nothing", async () => {
    expect(Object.keys(tableWrites).sort()).toEqual(writingMethods.toSorted())
    await db.in(mails).send(0, { id: "a" })
    const before = await stored()
    for (const [name, write] of Object.entries(writes))
      expect(await failure(runsOf(write)), name).toMatchObject(refusalOf(name))
    await world.clock.pause(100)
    expect(await stored()).toEqual(before)
    expect(events.filter(({ type }) => type === "write-outside-transaction")).toEqual([])
  })

  test("passes in outside, and if the function does not await it", async () => {
    for (const write of Object.values(writes)) {
      const unawaited: Array<Promise<unknown>> = []
      for (const first of [() => db.outside(write), async () => void unawaited.push(write())]) {
        await Promise.all([other.in(rows).deleteMany([5]), other.in(rows).put(1, { id: 1, n: 0 })])
        expect(await runsOf(first)).toBe(1)
        await Promise.all(unawaited)
      }
    }
  })

  const put = (key = 1) => db.in(log).put(key, key)
  const helper = async () => {
    await world.clock.pause(1)
    await put()
  }
  test.each([
    ["in a helper", helper],
    ["in Promise.all", () => Promise.all([helper(), put(2)])],
    ["in Promise.allSettled", () => Promise.allSettled([put(), put(2)])],
    ["in the function of a lock", () => db.lock("report", { ttl: "1s" }, helper)],
    ["in a nested transaction", () => db.transaction(helper)],
    [
      "whose error is caught",
      async () => {
        try {
          await put()
        } catch (error) {
          expect(error).toMatchObject(refusalOf("log.put"))
        }
      }
    ]
  ])("%s fails the transaction", async (_, first) => {
    expect(await failure(runsOf(first))).toMatchObject(refusalOf("log.put"))
    expect([await db.in(log).count(), await db.in(results).get(0)]).toEqual([1, 0])
  })

  test.each([
    ["a listener", () => new EventEmitter().on("sold", helper).emit("sold")],
    ["a timer", () => void world.clock.pause(1).then(helper)],
    ["the function of a lock that is not awaited", () => void db.lock("report", { ttl: "1s" }, helper)],
    ["a transaction that is not awaited", () => void db.transaction((tx) => tx.in(log).put(1, 1))],
    ["a transaction in outside", () => db.outside(() => db.transaction((tx) => tx.in(log).put(1, 1)))],
    ["a consumer", () => db.outside(() => db.in(mails).send(1)).then(() => void db.in(mails).consume(helper))]
  ])("of %s passes", async (_, start) => {
    expect(await runsOf(async () => [await start(), await world.clock.pause(1_000)])).toBe(1)
    expect(await db.in(log).get(1)).toBe(1)
  })

  test("that passes takes its arguments and its place at the call", async () => {
    const buffer = new Map([[1, { text: "first" }]])
    await runsOf(async () => {
      const calls = [db.in(log).putMany(buffer), db.in(log).put(2, "early"), db.add("n", 1n)]
      buffer.get(1).text = "changed"
      buffer.clear()
      calls.push(
        db.outside(() => db.in(log).put(2, "late")),
        db.outside(() => db.add("n", 1n))
      )
      void Promise.all(calls.map((call) => call.then()))
      await world.clock.pause(100)
    })
    expect([await db.in(log).getMany([1, 2]), await db.total("n")]).toEqual([[{ text: "first" }, "late"], 2n])
  })

  test("that passes causes an event if the run is lost, unless it is in outside", async () => {
    const lose = (write) => async (tx) => [await tx.in(rows).get(1), write(), await setN(events.length + 1)]
    const fail = (write) => failure(runsOf(async () => [write(), await world.clock.pause(1), await Promise.reject(1)]))
    const reported = () => events.filter(({ type }) => type === "write-outside-transaction")
    await runsOf(async () => [void put(), await world.clock.pause(1)])
    await fail(() => void db.outside(put))
    expect(reported()).toEqual([])
    expect(await runsOf(lose(() => void db.in(mails).send(1)))).toBe(2)
    await fail(() => void put())
    expect(reported()).toMatchObject([
      { call: "mails.send", outcome: "repeated" },
      { call: "log.put", outcome: "failed" }
    ])
  })

  test("of an event listener causes no further event", async () => {
    const seen: Array<string> = []
    const watched: Database = world.process({
      onEvent: ({ type }) => type === "write-outside-transaction" && seen.push(type) && watched.in(log).put(7, type)
    })
    const inner = () =>
      watched.transaction(async () => [void watched.add("n", 1n), await world.clock.pause(1), await Promise.reject(1)])
    await failure(watched.transaction(inner))
    await world.clock.pause(10)
    expect([seen.length, await db.in(log).get(7)]).toEqual([1, "write-outside-transaction"])
  })
})

test("outside returns the result of its function, and needs one", async () => {
  const result = db.in(log).list()
  expect(db.outside(() => result)).toBe(result)
  expect(await db.transaction(() => db.outside(() => result) === result)).toBe(true)
  expect(() => db.outside(db.in(log).put(1, 1))).toThrow("the argument must be a function")
})

test("the adapters read and write outside", async () => {
  const [keyv, storage] = [keyvStore(db), driver({ database: db, collection: "items" })]
  const [otherKeyv, otherStorage] = [keyvStore(other), driver({ database: other, collection: "items" })]
  const change = AsyncLocalStorage.bind(() => Promise.all([otherKeyv.set("c", 1), otherStorage.setItem("c", "1")]))
  const runs = await runsOf(async () => {
    await Promise.all([keyv.set("a", 1), storage.setItem("a", "1"), storage.setItems([{ key: "b", value: "1" }])])
    await Promise.all([keyv.get("c"), Array.fromAsync(keyv.iterator()), storage.getItem("c"), storage.getKeys()])
    await change()
  })
  expect([runs, await keyv.get("a"), await storage.getKeys()]).toEqual([1, 1, ["a", "b", "c"]])
})

describe("a rerun gets the items of an iterator", () => {
  /** Returns the result of the second run. */
  const rerun = async (call: (tx) => Promise<unknown>) => {
    let runs = 0
    const result = await db.transaction(async (tx) => {
      await tx.in(results).update(0, (n) => n + 1)
      const own = await call(tx)
      if (++runs === 1) await other.in(results).update(0, (n) => n + 1)
      return own
    })
    expect(runs).toBe(2)
    return result
  }
  const keys = () => db.in(log).list().keys()
  const pairs = [1, 2].map((key) => [key, key])

  test.each([
    ["putMany", pairs, (tx, items) => tx.in(log).putMany(items), undefined, [[0], [1], [2]]],
    ["insertMany", pairs, (tx, items) => tx.in(log).insertMany(items), undefined, [[0], [1], [2]]],
    ["deleteMany", [0], (tx, items) => tx.in(log).deleteMany(items), 1, []],
    ["getMany", [0, 1], (tx, items) => tx.in(log).getMany(items), [0, undefined], [[0]]],
    ["byAny", [0], (tx, items) => tx.in(rows).byAny("n", items).keys(), [[1]], [[0]]]
  ])("in %s", async (_, items, call, result, left) => {
    const iterator = items.values()
    expect([await rerun((tx) => call(tx, iterator)), await keys()]).toEqual([result, left])
  })

  test("as they were when it yielded them, and only once in each run", async () => {
    const values = (function* () {
      for (const row = { n: 7 }; row.n < 9; row.n++) yield row
    })()
    const twice = async (tx) => [await tx.in(rows).createMany(values), await tx.in(rows).createMany(values)]
    expect(await rerun(twice)).toMatchObject([[{ n: 7 }, { n: 8 }], []])
  })

  test("and then its error", async () => {
    const error = new Error("the file is cut off")
    const items = (function* () {
      yield [1, 1]
      throw error
    })()
    expect([await rerun((tx) => failure(tx.in(log).putMany(items))), await keys()]).toEqual([error, [[0]]])
  })

  test("in a raw transaction", async () => {
    const wanted = ["a"].values()
    let runs = 0
    const found = await db.raw.transaction(async (tx) => {
      const values = await tx.getMany(wanted)
      if (++runs === 1) await other.raw.transaction((rival) => rival.put("a", "1"))
      tx.put("a", "2")
      return values.length
    })
    expect([runs, found]).toEqual([2, 1])
  })
})
