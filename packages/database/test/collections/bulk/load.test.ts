/** `load` writes the rows of an iterable in batches. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { CollectionError, collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
})
afterEach(() => world.close())

const items = collection("items", { key: [Number], value: z.object({ sku: z.string() }), unique: ["sku"] })
type Pair = readonly [[number], { sku: string }]
const pair = (n: number): Pair => [[n], { sku: `s${n}` }]
const failure = (call: Promise<unknown>) => call.then(undefined, (error: unknown) => error)

test("it writes the rows of a source that reuses its objects, and reports each commit", async () => {
  const progress: Array<number> = []
  async function* rows() {
    const row: [[number], { sku: string }] = [[0], { sku: "" }]
    for (let n = 0; n < 2_500; n++) {
      // At most one batch waits in memory.
      expect(n - (progress.at(-1) ?? 0)).toBeLessThan(2_048)
      row[0][0] = n
      row[1].sku = `s${n}`
      yield row
    }
  }
  expect(await db.in(items).load(rows(), { onProgress: (written) => progress.push(written) })).toBe(2_500)
  expect(progress).toEqual([2_048, 2_500])
  expect(await db.in(items).getBy("sku", "s77")).toEqual(pair(77))
  expect(await db.in(items).load([])).toBe(0)
})

const broken = new Error("the disk is gone")
test.each([
  ["invalid-value", 0, () => [[-1], { sku: 1 }]],
  ["invalid-value", 37, () => "no pair"],
  ["invalid-key", 37, () => [["a"], { sku: "x" }]],
  ["exists", 37, () => [[3], { sku: "x" }]],
  ["taken", 2_060, () => [[-1], { sku: "s3" }]]
])("%s at %d: exactly the rows before it are written", async (reason, position, bad) => {
  let isClosed = false
  function* rows() {
    try {
      for (let n = 0; n < position + 20; n++) yield n === position ? (bad() as Pair) : pair(n)
      // The earlier row decides.
      throw broken
    } finally {
      isClosed = true
    }
  }
  const error = await failure(db.in(items).load(rows()))
  expect(error).toBeInstanceOf(CollectionError)
  expect(error).toMatchObject({ reason, position, message: expect.stringContaining(`written the ${position} before`) })
  expect([await db.in(items).count(), isClosed]).toEqual([position, true])
})

test("an error of the source is the cause", async () => {
  async function* rows() {
    yield* [pair(1), pair(2)]
    throw broken
  }
  expect(await failure(db.in(items).load(rows()))).toMatchObject({
    cause: broken,
    position: 2,
    message: "items: the disk is gone; load has stopped at row 3, and has written the 2 before it"
  })
  expect(await db.in(items).count()).toBe(2)
})

test("with overwrite the last row of a key stays, and ttl applies", async () => {
  await db.in(items).put([1], { sku: "old" })
  await db.in(items).load([pair(1), [[1], { sku: "new" }]], { overwrite: true, ttl: "5s" })
  expect(await db.in(items).list().toArray()).toEqual([[[1], { sku: "new" }]])
  world.block(6_000)
  expect(await db.in(items).count()).toBe(0)
})

test("a transaction stays within the keys and bytes of one phase", async () => {
  const posts = collection("posts", { key: [Number], value: unchecked<{ tags: Array<number> }>(), index: ["tags[]"] })
  const tags = Array.from({ length: 999 }, (_, n) => n)
  const progress: Array<number> = []
  const onProgress = (written: number) => progress.push(written)
  await db.in(posts).load(
    Array.from({ length: 10 }, (_, n) => [[n], { tags }]),
    { onProgress }
  )
  const files = collection("files", { key: [Number], value: unchecked<Uint8Array>() })
  await db.in(files).load(
    Array.from({ length: 3 }, (_, n) => [[n], new Uint8Array(800_000)]),
    { onProgress }
  )
  expect(progress).toEqual([8, 10, 2, 3])
})

test("an abort closes the source, also while the source waits", async () => {
  const stop = new AbortController()
  let closed = 0
  const silent: AsyncIterableIterator<Pair> = {
    next: () => new Promise(() => queueMicrotask(() => stop.abort(broken))),
    return: () => new Promise(() => closed++),
    [Symbol.asyncIterator]: () => silent
  }
  expect(await failure(db.in(items).load(silent, { signal: stop.signal }))).toBe(broken)
  expect(closed).toBe(1)

  const later = new AbortController()
  function* endless() {
    for (let n = 0; ; n++) yield pair(n)
  }
  const loading = db.in(items).load(endless(), { signal: later.signal, onProgress: () => later.abort(broken) })
  expect(await failure(loading)).toBe(broken)
  expect(await db.in(items).count()).toBe(2_048)
})

test("wrong arguments are refused", async () => {
  const table = db.in(items)
  await expect(table.load("rows" as never)).rejects.toThrow("load needs an iterable")
  await expect(table.load([], { overwrite: "no" as never })).rejects.toThrow("overwrite must be true or false")
  await expect(table.load([], { batch: 1 } as never)).rejects.toThrow("unknown option batch")
  await expect(db.transaction((tx) => (tx.in(items) as typeof table).load([]))).rejects.toThrow("use putMany")
})

const named = z.object({ id: z.number(), name: z.string() })
const serial = collection("serial", { key: [Number], keyFields: ["id"], generate: "serial", value: named })

test("serial ids follow the given ones, in the order of the rows, and leave no gap", async () => {
  const table = db.in(serial)
  await table.create({ name: "first" })
  const rows = Array.from({ length: 5_000 }, (_, n) => (n === 10 ? { id: 3_000, name: "given" } : { name: `${n}` }))
  expect(await table.load(rows)).toBe(5_000)
  const ids = (await table.list().values()).map(({ id }) => id)
  expect(ids).toEqual([...Array(11).keys()].map((n) => n + 1).concat([...Array(4_990).keys()].map((n) => n + 3_000)))
  expect([(await table.get(3_001))?.name, (await table.create({ name: "last" })).id]).toEqual(["11", 7_990])
})

test("an id that a row has brought is not generated after the row's deletion", async () => {
  const table = db.in(serial)
  await table.load([{ id: 41, name: "moved in" }])
  await table.delete(41)
  expect((await table.create({ name: "new" })).id).toBe(42)
})

test("a create during a load gets an id that the load does not use or give back", async () => {
  const table = db.in(serial)
  const rows = async function* () {
    yield { name: "a" }
    await table.delete((await table.create({ name: "between" })).id)
    yield { name: "b" }
  }
  await table.load(rows())
  expect([await table.list().keys(), (await table.create({ name: "c" })).id]).toEqual([[[1], [2]], 2_050])
})

test.each([
  ["create", (table, id) => table.create({ id, name: "between" })],
  ["createMany", (table, id) => table.createMany([{ id, name: "between" }])],
  ["load", (table, id) => table.load([{ id, name: "between" }])]
])("a load does not give back an id of its block that %s has stored meanwhile", async (_, store) => {
  for (const id of [3, 100, 2_048]) {
    const table = db.in(collection(`ids${id}`, { key: [Number], keyFields: ["id"], generate: "serial", value: named }))
    const rows = async function* () {
      yield { name: "a" }
      await store(table, id)
      await table.delete(id)
      yield { name: "b" }
    }
    await table.load(rows())
    expect((await table.create({ name: "c" })).id).toBe(2_049)
  }
})

test.each([
  ["given", { id: 1, name: "a" }],
  ["generated", { name: "a" }]
])(
  "an id that a load has stored after a %s id is not reused if its row is deleted during the load",
  async (_, first) => {
    const table = db.in(collection("consumed", { key: [Number], keyFields: ["id"], generate: "serial", value: named }))
    const rows = async function* () {
      yield first
      yield { id: 50_000, name: "b" }
      for (let id = 2; (await table.get(50_000)) === undefined;) {
        for (const end = id + 512; id < end; id++) yield { id, name: "c" }
      }
      await table.delete(50_000)
    }
    await table.load(rows())
    expect((await table.create({ name: "d" })).id).toBe(50_001)
  }
)

test("serial ids follow a given id that the schema converts", async () => {
  const value = named.extend({ id: z.coerce.number() })
  const table = db.in(collection("serial", { key: [Number], keyFields: ["id"], generate: "serial", value }))
  await table.load([{ name: "a" }, { id: "2", name: "b" }, { name: "c" }], { overwrite: true })
  expect((await table.list().values()).map(({ id, name }) => id + name)).toEqual(["1a", "2b", "3c"])
})

test("a row with a generated id replaces no row, also with overwrite", async () => {
  const table = db.in(serial)
  const rows = async function* () {
    yield { name: "a" }
    await table.create({ id: 2, name: "between" })
    yield { name: "b" }
  }
  expect(await failure(table.load(rows(), { overwrite: true }))).toMatchObject({ reason: "exists", position: 1 })
  expect((await table.list().values()).map(({ name }) => name)).toEqual(["a", "between"])
})

test("generated uuids keep the order of the rows", async () => {
  const value = z.object({ id: z.uuid(), n: z.number() })
  const table = db.in(collection("uuids", { key: [String], keyFields: ["id"], generate: "uuidv7", value }))
  await table.load(Array.from({ length: 300 }, (_, n) => ({ n })))
  expect((await table.list().values()).map(({ n }) => n)).toEqual([...Array(300).keys()])
})

test.each(["a bad row", "an abort", "a duplicate"])(
  "the ids that a load wrote before %s are not generated",
  async (end) => {
    const table = db.in(
      collection("ends", { key: [Number], keyFields: ["id"], generate: "serial", value: named, unique: ["name"] })
    )
    const aborting = new AbortController()
    const last = { "a bad row": { id: "bad" }, "a duplicate": { id: 1_000_000, name: "1" } }[end]
    const rows = [...Array.from({ length: 3_000 }, (_, i) => ({ id: i + 1, name: `${i + 1}` })), last]
    const onProgress = () => end === "an abort" && aborting.abort(new Error("enough"))
    expect(await failure(table.load(rows, { onProgress, signal: aborting.signal }))).toBeInstanceOf(Error)
    const written = await table.count()
    await table.delete(written)
    expect((await table.create({ name: "new" })).id).toBe(written + 1)
  }
)

test("a ttl with a fraction of a millisecond gives the expiry entry that the check expects", async () => {
  await db.in(items).load([pair(1)], { ttl: "60000.25ms" })
  await db.in(items).putMany([pair(2), pair(3)], { ttl: "60000.5ms" })
  await db.in(items).expire([3], "70000.75ms")
  expect(await db.checkIndexes(items)).toMatchObject({ faults: 0 })
})
