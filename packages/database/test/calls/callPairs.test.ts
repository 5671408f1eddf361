/**
 * Two calls of one transaction that start together give the result of the same calls in their order. The loop runs
 * every pair both ways, and compares what the calls return and what the transaction has written.
 */
import { expect, test } from "bun:test"
import { z } from "zod"
import { sampleOf } from "../../../../scripts/sample.ts"
import { virtualStore } from "../../../../tests/product/virtualStore.ts"
import { collection, queue, unchecked } from "../../../reefkv/src/index.ts"

type Calls = Record<string, (tx) => unknown>

const outcomeOf = async (call, tx) => {
  try {
    return { value: await call(tx) }
  } catch (error) {
    if (error.reason === undefined) throw error
    return { reason: error.reason }
  }
}
const inOrder = async (tx, first, second) => [await outcomeOf(first, tx), await outcomeOf(second, tx)]
const together = (tx, first, second) => Promise.all([outcomeOf(first, tx), outcomeOf(second, tx)])

/** Returns the pairs whose results differ. `run` makes the calls on the same initial data each time, and describes the result. */
const differingPairs = async (calls: Calls, run: (both) => Promise<string>, firsts = Object.keys(calls)) => {
  const differing: Array<string> = []
  for (const firstName of firsts) {
    const first = calls[firstName]
    for (const [secondName, second] of Object.entries(calls)) {
      const expected = await run((tx) => inOrder(tx, first, second))
      const found = await run((tx) => together(tx, first, second))
      if (found !== expected) differing.push(`${firstName} + ${secondName}`)
    }
  }
  return differing
}

/** The methods of the object that no call is named after. */
const untested = (prefix: string, methods: ReadonlyArray<string>, calls: Calls) =>
  methods.filter((method) => !Object.keys(calls).some((name) => name.split(" ")[0] === prefix + method))
const methodsOf = (object) => Object.keys(object).filter((name) => typeof object[name] === "function")
const textOf = (value: unknown) => JSON.stringify(value, (_, part) => (typeof part === "bigint" ? `${part}n` : part))

/** Replaces the transaction's timestamp, and the message numbers that the database has counted up, by their ranks. */
const comparable = (text: string, timestamp: bigint, before: ReadonlySet<string>) => {
  const pattern = /\b1000\d{6}\b/g
  const numbers = [...new Set(text.match(pattern))].filter((number) => !before.has(number)).sort()
  return text
    .replaceAll(`${timestamp}`, "timestamp")
    .replace(pattern, (number) => (before.has(number) ? number : `#${numbers.indexOf(number)}`))
}

let checks = 0
const slowly = z.any().refine(async () => {
  checks++
  for (let step = 0; step < 20; step++) await null
  return true
})

const schemas = [
  ["no schema", unchecked()],
  ["an asynchronous schema", slowly]
]

test.each(sampleOf(schemas, ([, value]) => value === slowly))(
  "every pair of calls on collections, counters, queues and a job, with %s",
  async (_, value) => {
    await using world = await virtualStore()
    const db = world.process({ leaseMs: 3_600_000 })
    const shape = { key: [Number], keyFields: ["id"], value }
    const rows = collection("rows", { ...shape, generate: "serial", index: ["size"], unique: ["name"] })
    const source = collection("source", shape)
    const work = queue("work", { value })
    const row = (id: number, size = 1, name = `row ${id}`) => ({ id, name, size })
    await db.in(rows).createMany([1, 2].map((id) => ({ name: `row ${id}`, size: 1 })))
    await db.in(source).put(3, row(3, 7))
    await db.add(["count"], 5n)
    await db.in(work).send("running", { id: "own", keepId: "1d", group: "a" })
    await db.in(work).send("delayed", { id: "other", group: "a", delay: "1h" })
    const started = Promise.withResolvers()
    const ended = Promise.withResolvers<void>()
    const handle = (job) => {
      started.resolve(job)
      return ended.promise
    }
    db.in(work).consume(handle, { keepOrder: true, lease: "1d" })
    const job = await started.promise

    const grow = (old) => ({ ...old, size: old.size * 2 + 1 })
    const lists: Calls = {
      "list.toArray": (list) => list.toArray(),
      "list.first": (list) => list.first(),
      "list.keys": (list) => list.keys(),
      "list.values": (list) => list.values(),
      "list.page": (list) => list.page({ total: true }),
      "list.count": (list) => list.count(),
      "list.sum": (list) => list.sum("size"),
      "list.groupBy": (list) => list.groupBy(({ size }) => ({ size })),
      "list.update": (list) => list.update(grow),
      "list.patch": (list) => list.patch({ size: 4 }),
      "list.delete": (list) => list.delete()
    }
    const tables: Calls = {
      "table.get": (table) => table.get(1),
      "table.expiresIn": (table) => table.expiresIn(1),
      "table.getMany": (table) => table.getMany([1, 3]),
      "table.join": (table) => table.join([{ to: 1 }], { on: "to", as: "row" }),
      "table.list": (table) => Array.fromAsync(table.list()),
      "table.find": (table) => table.find({ size: 1 }).toArray(),
      "table.count": (table) => table.count(),
      "table.getBy": (table) => table.getBy("name", "row 1"),
      "table.by": (table) => table.by("size", 1).toArray(),
      "table.byAny": (table) => table.byAny("size", [1, 3]).toArray(),
      "table.listBy": (table) => table.listBy("size").toArray(),
      "table.put": (table) => table.put(1, row(1, 2, "new")),
      "table.insert": (table) => table.insert(3, row(3, 1, "new")),
      "table.putMany": (table) => table.putMany([1, 3].map((id) => [id, row(id, 5)])),
      "table.insertMany": (table) => table.insertMany([[1, row(1, 6)]]),
      "table.load": (table) => table.load([[3, row(3, 8)]]),
      "table.update": (table) => table.update(1, grow),
      "table.patch": (table) => table.patch(1, { size: 3 }),
      "table.upsert": (table) => table.upsert(3, (old = row(3)) => grow(old)),
      "table.create": (table) => table.create({ name: "new", size: 1 }),
      "table.createMany": (table) => table.createMany([{ name: "many", size: 1 }]),
      "table.expire": (table) => table.expire(1, "1h"),
      "table.delete": (table) => table.delete(1),
      "table.deleteMany": (table) => table.deleteMany([1, 3]),
      "table.clear": (table) => table.clear()
    }
    const on = (some: Calls, objectOf) =>
      Object.fromEntries(Object.entries(some).map(([name, call]) => [name, (tx) => call(objectOf(tx))]))
    const calls: Calls = {
      ...on(tables, (tx) => tx.in(rows)),
      ...on(lists, (tx) => tx.in(rows).by("size", 1)),
      "table.copyFrom": (tx) => tx.in(rows).copyFrom(tx.in(source)),
      "table.copyFrom as the source": (tx) => tx.in(source).copyFrom(tx.in(rows), { overwrite: true }),
      add: (tx) => tx.add(["count"], 2n),
      "add with a TTL": (tx) => tx.add(["new"], 1n, { ttl: "1h" }),
      total: (tx) => tx.total(["count"]),
      expiresIn: (tx) => tx.expiresIn(["new"]),
      counters: (tx) => tx.counters().toArray(),
      deleteCounter: (tx) => tx.deleteCounter(["count"]),
      timestamp: (tx) => tx.timestamp(),
      "queue.send": (tx) => tx.in(work).send("plain"),
      "queue.send to a group": (tx) => tx.in(work).send("grouped", { group: "a" }),
      "queue.send with a delay": (tx) => tx.in(work).send("soon", { group: "a", delay: "1m" }),
      "queue.send with the job's id": (tx) => tx.in(work).send("same", { id: "own" }),
      "queue.send with a used id": (tx) => tx.in(work).send("twice", { id: "other" }),
      "queue.cancel": (tx) => tx.in(work).cancel("other"),
      "queue.cancel of the job's id": (tx) => tx.in(work).cancel("own"),
      "job.done": (tx) => job.done(tx),
      "job.again": (tx) => job.again("next", { delay: "2h" }, tx),
      "job.postpone": (tx) => job.postpone("3h", tx)
    }
    await db.transaction((tx) => {
      const missing = [
        ...untested("", methodsOf(tx), { ...calls, in: () => {} }),
        ...untested("table.", methodsOf(tx.in(rows)), calls),
        ...untested("list.", methodsOf(tx.in(rows).by("size", 1)), calls),
        ...untested("queue.", methodsOf(tx.in(work)), calls),
        ...untested("job.", methodsOf(job), calls)
      ]
      expect(missing).toEqual([])
    })

    const stateIn = async (tx) => [
      await tx.in(rows).list().toArray(),
      await tx.in(rows).listBy("size").keys(),
      await tx.in(rows).listBy("name").keys(),
      await tx.in(rows).expiresIn(1),
      await tx.in(source).list().toArray(),
      [await tx.total(["count"]), await tx.total(["new"])],
      await tx.in(work.messages).list().toArray()
    ]
    const before = new Set(textOf(await db.transaction(stateIn)).match(/\d+/g))
    const rollBack = new Error("rolled back")
    const run = async (both) => {
      let text = ""
      const body = async (tx) => {
        text = comparable(textOf([await both(tx), await stateIn(tx)]), await tx.timestamp(), before)
        throw rollBack
      }
      expect(await db.transaction(body).catch((error) => error)).toBe(rollBack)
      return text
    }
    const failing: Array<string> = []
    const firsts: Array<string> = []
    for (const [name, call] of Object.entries(calls)) {
      checks = 0
      if ((await run((tx) => outcomeOf(call, tx))).startsWith('[{"reason"')) failing.push(name)
      // A slow schema adds a case only if the first call waits for it.
      if (value !== slowly || checks > 0) firsts.push(name)
    }
    // The insert of an existing row succeeds only after a delete, and a transaction refuses `load`.
    expect(failing).toEqual(["table.insertMany", "table.load"])
    expect(firsts).toContain("job.again")
    const differing = await differingPairs(calls, run, firsts)
    ended.resolve()
    expect(differing).toEqual([])
  },
  120_000
)

test("every pair of calls on a raw key", async () => {
  await using world = await virtualStore()
  const { raw } = world.process()
  const calls: Calls = {
    get: (txn) => txn.get("key"),
    getString: (txn) => txn.getString("key"),
    getMany: (txn) => txn.getMany(["key"]),
    scan: (txn) => txn.scan({ prefix: "key" }).toArray(),
    put: (txn) => txn.put("key", "put"),
    insert: (txn) => txn.insert("key", "inserted"),
    delete: (txn) => txn.delete("key"),
    getForUpdate: (txn) => txn.getForUpdate("key"),
    lock: (txn) => txn.lock(["key"])
  }
  for (const isStored of [false, true]) {
    const run = async (both) => {
      await raw.transaction((txn) => (isStored ? txn.put("key", "old") : txn.delete("key")))
      return textOf([await outcomeOf(() => raw.transaction(both), undefined), await raw.snapshot().getString("key")])
    }
    expect(await differingPairs(calls, run)).toEqual([])
  }
})
