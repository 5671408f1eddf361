/** Outside a transaction, a list's `update` and `patch` change all rows or none, unless they get `batchSize`. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { readSetBounds } from "../../../../client/src/txn/reads/ReadSet.ts"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"
import { rewrittenRowsMax } from "../../../src/collections/lists/changeList.ts"

const rows = collection("rows", { key: [Number], value: unchecked(), index: ["n"] })

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
})
afterEach(() => world.close())

const fill = (length: number) => db.in(rows).putMany(Array.from({ length }, (_, id) => [[id], { id, n: 0, hits: 0 }]))
const changed = () => db.in(rows).by("n", 1).count()
const all = (options = {}) => db.in(rows).list(options)
const raise = (row) => ({ ...row, n: row.n + 1 })
const raiseUntil = (id: number) => (row) => {
  if (row.id === id) throw new Error("too dear")
  return raise(row)
}
const failure = (call: Promise<unknown>) => call.then(expect.unreachable, (error) => error)

test("an error at a late row changes no row, and has no rowsChanged", async () => {
  await fill(700)
  const error = await failure(all().update(raiseUntil(600)))
  expect([error.reason, error.key, error.rowsChanged, await changed()]).toEqual(["invalid-value", [600], undefined, 0])
})

test("a list above the limit is refused before any function runs, and the error names batchSize", async () => {
  await fill(rewrittenRowsMax + 1)
  for (const call of [all().update(expect.unreachable), all({ limit: 1e6 }).patch({ n: 1 })].map(failure)) {
    const error = await call
    expect([error.reason, error.code, error.rowsChanged]).toEqual(["invalid-argument", "too-large", undefined])
    expect(error.message).toContain("{ batchSize: n }")
  }
  expect(await changed()).toBe(0)
  expect(await all({ limit: rewrittenRowsMax }).patch({ hits: 1 })).toBe(rewrittenRowsMax)
  expect(await all().update(raise, { batchSize: rewrittenRowsMax })).toBe(rewrittenRowsMax + 1)
  expect(await changed()).toBe(rewrittenRowsMax + 1)
})

test("new rows above 64 MiB are refused, and fit into batches", async () => {
  await fill(13)
  const fields = { n: 1, bytes: new Uint8Array(5 * 2 ** 20) }
  const [whole, batch] = [await failure(all().patch(fields)), await failure(all().patch(fields, { batchSize: 13 }))]
  expect([whole.code, batch.code, await changed()]).toEqual(["too-large", "too-large", 0])
  expect([whole.message, batch.message]).toEqual([
    expect.stringContaining("{ batchSize: n }"),
    expect.stringContaining("Lower batchSize")
  ])
  expect(await all().patch(fields, { batchSize: 1 })).toBe(13)
})

test("an update that reads too much for its commit names batchSize, and each refusal names it once", async () => {
  await fill(rewrittenRowsMax + 1)
  const { readsMax } = readSetBounds
  readSetBounds.readsMax = 20
  try {
    const found = (limit) => db.in(rows).by("n", 0, { limit })
    const errors = [await failure(found(100).patch({ hits: 1 })), await failure(all().patch({ hits: 1 }))]
    expect(errors[0].message).toContain("read too much")
    for (const { code, message } of errors) expect([code, message.match(/batchSize/g).length]).toEqual(["too-large", 1])
    expect(await found(100).patch({ hits: 1 }, { batchSize: 5 })).toBe(100)
  } finally {
    readSetBounds.readsMax = readsMax
  }
})

test("a list at the limit commits beside steady writers of its rows, and loses none of their writes", async () => {
  await fill(rewrittenRowsMax)
  const other = world.process()
  let [isOver, hits, calls] = [false, 0, 0]
  const writing = (async () => {
    for (; !isOver; hits++)
      await other.in(rows).update([(hits * 37) % rewrittenRowsMax], (row) => ({ ...row, hits: row.hits + 1 }))
  })()
  const count = await all()
    .update((row) => {
      calls++
      return raise(row)
    })
    .finally(() => (isOver = true))
  await writing
  expect(calls).toBeGreaterThan(rewrittenRowsMax)
  expect([count, await changed(), await all().sum("hits")]).toEqual([rewrittenRowsMax, rewrittenRowsMax, hits])
})

/** Runs an update that pauses at its first row until `meanwhile` has ended. */
const updateAround = (list, meanwhile: () => Promise<unknown>) => {
  let pause: Promise<unknown> | undefined
  gate = () => (pause ??= meanwhile())
  return list.update((row) => ({ ...row, hits: 1 }))
}
let gate: () => Promise<unknown>
const validate = async (value) => {
  if (value.hits === 1) await gate()
  return { value }
}
const gated = collection("gated", {
  key: [Number],
  keyFields: ["id"],
  generate: "serial",
  value: { "~standard": { version: 1, vendor: "test", validate } },
  index: ["n"]
})
const hitIds = async () =>
  (
    await db
      .in(gated)
      .list({ where: (row) => row.hits === 1 })
      .keys()
  ).flat()

test.each([
  ["takes the place of the only row", [1], [2]],
  ["joins the list", [], [1, 2]]
])("an update changes the rows of one moment if another row %s", async (_, leaving, expected) => {
  await db.in(gated).createMany([{ n: 1 }, { n: 0 }])
  const other = world.process()
  const count = await updateAround(db.in(gated).by("n", 1), () =>
    other.transaction(async (tx) => {
      for (const id of leaving) await tx.in(gated).patch(id, { n: 0 })
      await tx.in(gated).patch(2, { n: 1 })
    })
  )
  expect([count, await hitIds()]).toEqual([expected.length, expected])
})

test("a rerun skips the rows of later writes through the same db, but not those of others", async () => {
  const table = db.in(gated)
  await table.createMany([{ n: 1 }, { n: 0 }])
  const other = world.process()
  const [paused, written] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const updating = updateAround(table.by("n", 1), () => {
    paused.resolve()
    return written.promise
  })
  await paused.promise
  await table.patch(2, { n: 1 })
  await table.create({ n: 1 })
  await table.createMany([{ n: 1 }, { n: 1 }])
  await other.in(gated).create({ n: 1 })
  written.resolve()
  expect([await updating, await hitIds()]).toEqual([2, [1, 6]])
})

test("with a limit, a row that stops matching leaves its place to a later row of the same batch", async () => {
  await fill(10)
  const run = (change) => {
    let steps = 0
    const transaction = async (body, options) => {
      // The first transaction of the call is empty, and the second one begins after the rows were selected.
      if (++steps === 2) await db.in(rows).patch([1], { n: 5 })
      return world.store.transaction(body, options)
    }
    return world.process({}, { transaction }).in(rows).by("n", 0, { limit: 3 }).update(change, { batchSize: 3 })
  }
  expect((await failure(run(raiseUntil(3)))).key).toEqual([3])
  expect(await changed()).toBe(0)
  await db.in(rows).patch([1], { n: 0 })
  expect(await run(raise)).toBe(3)
  expect(await db.in(rows).by("n", 1).keys()).toEqual([[0], [2], [3]])
})

test.each([
  [1, 650],
  [7, 644],
  [600, 600]
])("batches of %d rows stay after an error, and rowsChanged counts them", async (batchSize, committed) => {
  await fill(700)
  const error = await failure(all().update(raiseUntil(650), { batchSize }))
  expect([error.rowsChanged, await changed()]).toEqual([committed, committed])
})

test("batches respect the limit of the list", async () => {
  await fill(20)
  expect([await all({ limit: 10 }).update(raise, { batchSize: 4 }), await changed()]).toEqual([10, 10])
})

test.each([
  [{ batchSize: 0 }, "batchSize must be an integer"],
  [{ batchSize: 1.5 }, "batchSize must be an integer"],
  [{ batchSize: "10" }, "batchSize must be an integer"],
  [{ batchSize: rewrittenRowsMax + 1 }, "batchSize must be an integer"],
  [{ where: () => false }, "unknown option where"],
  [{ batchSize: 1, ttl: "1h" }, "use expire"]
])("the options %j are refused", async (options, text) => {
  await fill(1)
  const error = await failure(all().patch({ n: 1 }, options))
  expect([error.reason, error.message, await changed()]).toEqual(["invalid-argument", expect.stringContaining(text), 0])
})

test("a transaction refuses batchSize, and takes a list above the limit", async () => {
  await fill(rewrittenRowsMax + 1)
  const patch = (options) => db.transaction((tx) => tx.in(rows).list().patch({ n: 1 }, options))
  expect((await failure(patch({ batchSize: 10 }))).message).toContain("Remove batchSize")
  expect(await patch({ batchSize: undefined })).toBe(rewrittenRowsMax + 1)
})

test("patch works as the callback of map", async () => {
  await fill(2)
  expect(await Promise.all([{ n: 1 }, { hits: 1 }].map(all().patch))).toEqual([2, 2])
})

test("a list's update commits in one run although its rows expire meanwhile, and they stay expired", async () => {
  const slow = collection("slow", { key: [Number], value: { "~standard": { version: 1, vendor: "test", validate } } })
  let runs = 0
  const counted = (row) => {
    if (row.id === 99) runs += 1
    return raise(row)
  }
  async function validate(value) {
    if (value.id === 99 && value.n === 1) await world.clock.pause(150)
    return { value }
  }
  // The first cleanup must be over, because its deletes would conflict with the update.
  await db.in(slow).get(0)
  await world.clock.pause(1_000)
  for (let id = 0; id < 100; id++) await db.in(slow).put(id, { id, n: 0 }, { ttl: `${100 * (id + 1)}ms` })
  expect([await db.in(slow).list().update(counted), runs]).toEqual([100, 1])
  expect([await db.in(slow).get(0), await db.in(slow).get(99)]).toEqual([undefined, { id: 99, n: 1 }])
})

test("a later list write does not overtake a list that has yet to commit", async () => {
  const gate = Promise.withResolvers()
  const validate = async (value) => (value.hit ? gate.promise.then(() => ({ value })) : { value })
  const gated = collection("gated", { key: [Number], value: { "~standard": { version: 1, vendor: "test", validate } } })
  const table = db.in(gated)
  await table.putMany([
    [1, { n: 1 }],
    [9, { n: 0 }]
  ])
  const first = table.list({ where: ({ n }) => n === 1 }).patch({ hit: true })
  await world.clock.pause(30)
  const second = table.list({ from: [5] }).patch({ n: 1 })
  await world.clock.pause(80)
  gate.resolve()
  expect([await first, await second, await table.list().values()]).toEqual([1, 1, [{ n: 1, hit: true }, { n: 1 }]])
})
