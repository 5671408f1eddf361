/** A call that fails after it has committed a part of its work says in `rowsChanged` how many rows that were. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import { CollectionError, collection, type Database, KvError, queue, unchecked } from "../../../reefkv/src/index.ts"
import { keyvStore } from "../../../reefkv/src/keyv.ts"

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
})
afterEach(() => world.close())

const shape = { key: [Number], value: unchecked() } as const
const [rows, copies] = [collection("rows", shape), collection("copies", shape)]
const jobs = queue("jobs", { value: unchecked() })
const range = (length: number) => Array.from({ length }, (_, i) => i)
const pairs = (length: number) => range(length).map((id) => [[id], { id }] as const)
const inBatches = { batchSize: 128 }
const failure = (call: Promise<unknown>) => call.then(expect.unreachable, (error) => error)

/** A database whose transactions fail with `error` once `changed` is above 0. With `commits`, the failing one is applied. */
const failingAfterPart = (changed: () => Promise<number>, error: unknown, commits = false): Database =>
  world.process(
    {},
    {
      transaction: async (body, options) => {
        if ((await changed()) === 0) return world.store.transaction(body, options)
        if (commits) await world.store.transaction(body, options)
        throw error
      }
    }
  )

const fill = (length: number) => () => db.in(rows).putMany(pairs(length))
const deleted = (length: number) => async () => length - (await db.in(rows).count())
const marked = () =>
  db
    .in(rows)
    .list({ where: (row) => row.isNew })
    .count()
const send = (length: number) => db.transaction((tx) => Promise.all(range(length).map((i) => tx.in(jobs).send(i))))
const bury = async () => {
  await send(65)
  const consumer = db.in(jobs).consume(() => Promise.reject("no"), { attempts: 1, concurrency: 65 })
  while ((await db.in(jobs).counts()).dead < 65) await world.clock.pause(100)
  await consumer.stop()
}
const unburied = async () => 65 - (await db.in(jobs).counts()).dead

describe("the error of the store has the count", () => {
  const cached = collection("keyv", { key: [String], value: unchecked() })
  test.each([
    [
      "update",
      fill(130),
      marked,
      (db) =>
        db
          .in(rows)
          .list()
          .update(() => ({ isNew: true }), inBatches)
    ],
    ["patch", fill(130), marked, (db) => db.in(rows).list().patch({ isNew: true }, inBatches)],
    ["delete", fill(130), deleted(130), (db) => db.in(rows).list().delete()],
    ["clear", fill(520), deleted(520), (db) => db.in(rows).clear()],
    ["copyFrom", fill(520), () => db.in(copies).count(), (db) => db.in(copies).copyFrom(db.in(rows))],
    ["load", fill(0), () => db.in(rows).count(), (db) => db.in(rows).load(pairs(2_100))],
    ["purge", () => send(260), async () => 260 - (await db.in(jobs).counts()).waiting, (db) => db.in(jobs).purge()],
    ["resendAll", bury, unburied, (db) => db.in(jobs).resendAll()],
    ["discardAll", bury, unburied, (db) => db.in(jobs).discardAll()],
    [
      "clear of an adapter",
      () => db.in(cached).putMany(range(260).map((i) => [[`k${i}`], i])),
      async () => 260 - (await db.in(cached).count()),
      (db) => keyvStore(db).clear()
    ]
  ])("%s", async (_, prepare, changed, call) => {
    await prepare()
    const error = await failure(call(failingAfterPart(changed, new KvError({ reason: "refused", message: "full" }))))
    expect(error).toBeInstanceOf(KvError)
    expect([error.reason, error.rowsChanged]).toEqual(["refused", await changed()])
  })
})

test("the rows of an undetermined last transaction are not counted", async () => {
  await fill(130)()
  const lost = new KvError({ reason: "undetermined", message: "no answer" })
  const error = await failure(failingAfterPart(marked, lost, true).in(rows).list().patch({ isNew: true }, inBatches))
  expect([error.reason, error.rowsChanged < 130, (await marked()) > error.rowsChanged]).toEqual([
    "undetermined",
    true,
    true
  ])
})

test("a CollectionError keeps its reason, and has no count if nothing was committed", async () => {
  const unique = db.in(collection("unique", { ...shape, unique: ["id"] }))
  await unique.putMany([...pairs(130), [[999], { id: -129 }]])
  const negate = (from: number) =>
    failure(unique.list({ from: [from], to: [130] }).update(({ id }) => ({ id: -id }), inBatches))
  expect(await negate(129)).not.toHaveProperty("rowsChanged")
  const error = await negate(1)
  expect([error.reason, error.rowsChanged]).toEqual(["taken", await unique.listBy("id", { from: -128, to: 0 }).count()])
  expect(error.rowsChanged).toBeGreaterThan(0)
  expect(
    await failure(
      unique.load([
        [[500], { id: 500 }],
        [[0], {}]
      ])
    )
  ).toMatchObject({ reason: "exists", rowsChanged: 1 })
})

test("calls that fail with one shared error each get their own count", async () => {
  await fill(130)()
  const shared = new CollectionError("other-shape", "a newer program has used it", { collection: "rows" })
  const failing = failingAfterPart(marked, shared).in(rows)
  const first = await failure(failing.list().patch({ isNew: true }, inBatches))
  const second = await failure(failing.list().patch({ isNew: true }, inBatches))
  expect([first.rowsChanged, second.rowsChanged, shared.rowsChanged]).toEqual([await marked(), undefined, undefined])
})

test.each([
  ["an error", new Error("no"), 3],
  ["a frozen error", Object.freeze(new Error("no")), undefined],
  ["a frozen CollectionError", Object.freeze(new CollectionError("taken", "no", { collection: "rows" })), undefined],
  ["an object with a count of its own", { rowsChanged: "mine" }, "mine"],
  ["a string", "no", undefined],
  ["null", null, undefined]
])("%s that the program throws keeps its identity", async (_, thrown, count) => {
  const table = db.in(rows)
  const error = await failure(table.load(pairs(3), { onProgress: () => Promise.reject(thrown) }))
  expect(error).toBe(thrown)
  expect(error?.rowsChanged).toBe(count)
  if (thrown instanceof CollectionError) return

  await fill(130)()
  const wrapped = await failure(
    table.list().update(({ id }) => {
      if (id === 129) throw thrown
      return { isNew: true }
    }, inBatches)
  )
  expect(wrapped.cause).toBe(thrown)
  expect(wrapped.rowsChanged).toBe(await marked())
})

test("the reason of an aborted load has the count", async () => {
  const stop = new AbortController()
  const error = await failure(db.in(rows).load(pairs(2_100), { signal: stop.signal, onProgress: () => stop.abort() }))
  expect(error).toBe(stop.signal.reason)
  expect(error.rowsChanged).toBe(await db.in(rows).count())
})

test("a schema change counts the rows that it has rewritten, and keeps its reason", async () => {
  await fill(130)()
  const value = z.object({ id: z.number(), isNew: z.boolean().default(true) })
  const newer = collection("rows", { key: [Number], value })
  const failing = failingAfterPart(marked, new KvError({ reason: "deadline", message: "timed out" }))
  const error = await failure(failing.checkIndexes(newer, { repair: true }))
  expect([error.reason, error.rowsChanged]).toEqual(["deadline", await marked()])
})

test("a downgrade counts the rows that it has rewritten", async () => {
  const migrations = [{ up: ({ id }) => ({ id }), down: ({ id }) => ({ id, isNew: true }) }]
  const newer = collection("rows", { ...shape, migrations })
  await db.upgrade(newer)
  await db.in(newer).putMany(pairs(130))
  const rewritten = async () => {
    const stored = await world.store.snapshot().scan().toArray()
    return stored.filter(([, value]) => Buffer.from(value).includes("isNew")).length
  }
  const failing = failingAfterPart(rewritten, new KvError({ reason: "refused", message: "full" }))
  const error = await failure(failing.downgrade(newer, { migrations: 0 }))
  expect(error.rowsChanged).toBe(await rewritten())
  expect(error.rowsChanged).toBeWithin(1, 130)
})
