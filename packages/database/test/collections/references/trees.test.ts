/** Calls that work in pages, on rows whose parents or children are in a later page. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { readSetBounds } from "../../../../client/src/txn/reads/ReadSet.ts"
import { define, errorOf, nodes, outcome } from "./teams.ts"

let world: Awaited<ReturnType<typeof virtualStore>>
let db: ReturnType<typeof world.process>
/** Runs between the function of each transaction of `db` and its commit or rollback. */
let afterBody: (isRefused: boolean) => unknown
beforeEach(async () => {
  world = await virtualStore()
  afterBody = () => {}
  const transaction = (body, options) =>
    world.store.transaction(async (txn) => {
      const running = Promise.resolve(body(txn))
      await afterBody((await outcome(running)) !== "ok")
      return running
    }, options)
  db = world.process({}, { transaction })
})
afterEach(() => world.close())

const source = define("source")
const unbound = define("nodes", { index: ["up"] })
const rowsWith = (length: number, parents: Record<number, number>, fields = {}) =>
  Array.from({ length }, (_, id) => [id, { up: parents[id], ...fields }])

test.each([
  ["list", (table) => table.list().delete()],
  ["reverse list", (table) => table.list({ reverse: true }).delete()],
  ["by", (table) => table.by("post", 1).delete()],
  ["byAny", (table) => table.byAny("post", [1, 2]).delete()],
  ["clear", (table) => table.clear()]
])("%s deletes a cycle that spans pages", async (_, remove) => {
  const comments = define("comments", { index: ["up", "post"], references: [{ on: "up", to: "self" }] })
  await db.in(comments).putMany(rowsWith(150, { 10: 149, 149: 10 }, { post: 1 }))
  expect(await remove(db.in(comments))).toBe(150)
  expect(await db.in(comments).count()).toBe(0)
  expect((await db.checkIndexes(comments)).faults).toBe(0)
})

test("a refused delete names a child outside the list, and counts the earlier pages", async () => {
  await db.in(nodes).putMany(rowsWith(300, { 298: 130, 299: 140 }))
  const error = await errorOf(db.in(nodes).list({ limit: 299 }).delete())
  expect(error).toMatchObject({ reason: "has-children", key: [140], rowsChanged: 300 - (await db.in(nodes).count()) })
})

test("a row that stops matching is kept, and a later row takes its place in the limit", async () => {
  await db.in(nodes).putMany(rowsWith(150, { 140: 0 }))
  afterBody = (isRefused) => isRefused && world.process().in(nodes).put(135, { isKept: true })
  const list = db.in(nodes).list({ limit: 148, where: (row) => !row.isKept })
  expect(await list.delete()).toBe(148)
  expect(await db.in(nodes).list().keys()).toEqual([[135], [149]])
})

test("an unchanged row stays selected, whatever where answers later", async () => {
  await db.in(nodes).putMany(rowsWith(150, { 140: 0 }))
  let calls = 0
  const list = db.in(nodes).list({ where: () => calls++ < 145 })
  expect(await list.delete()).toBe(145)
})

test("an update can refer to a later page", async () => {
  await db.in(nodes).putMany(rowsWith(150, {}))
  expect(await db.in(nodes).list().patch({ up: 149 })).toBe(150)
})

test("copyFrom brings back a tree, also if its last transaction runs again", async () => {
  await db.in(nodes).putMany(rowsWith(60, { 10: 50, 50: 10 }))
  const before = db.snapshot()
  await db.in(nodes).clear()
  afterBody = (isRefused) => {
    if (!isRefused) return
    afterBody = () => {
      afterBody = () => {}
      return world.process().in(nodes).put(20, { isNewer: true })
    }
  }
  expect(await db.in(nodes).copyFrom(before.in(nodes), { to: [55] })).toBe(54)
  expect(await db.in(nodes).get(20)).toEqual({ isNewer: true })
  expect(await db.checkReferences(nodes)).toMatchObject({ rows: 55, missing: 0 })
})

test("copyFrom names the real orphan, and does not advise a repetition", async () => {
  await db.in(source).putMany(rowsWith(60, { 10: 50, 55: 99 }))
  const error = await errorOf(db.in(nodes).copyFrom(db.in(source)))
  expect(error).toMatchObject({ reason: "missing-parent", key: [55], rowsChanged: await db.in(nodes).count() })
  expect(error.message).not.toContain("again")
})

test("the advice of load works", async () => {
  const rows = rowsWith(4, { 1: 3, 3: 1 }, { fillsBatch: new Uint8Array(2 ** 20) })
  const { message, position } = await errorOf(db.in(nodes).load(rows))
  expect(message).toMatch(/db.dropReference.*db.checkReferences/)
  await db.dropReference(unbound, "up")
  await db.in(unbound).load(rows.slice(position))
  expect(await db.checkReferences(nodes)).toMatchObject({ rows: 4, missing: 0 })
})

test("with too many references to check, a delete gives advice that works", async () => {
  // The index on `up` has these rows out of key order, so each row needs its own probe.
  await db.in(nodes).putMany(Array.from({ length: 300 }, (_, id) => [id, { up: (7 * id) % 300 }]))
  const { readsMax } = readSetBounds
  readSetBounds.readsMax = 200
  try {
    expect(await errorOf(db.in(nodes).listBy("up").delete())).toMatchObject({
      reason: "has-children",
      message: expect.stringMatching(/one transaction.*db.dropReference/)
    })
    await db.dropReference(unbound, "up")
    expect(await db.in(unbound).list().delete()).toBe(300)
  } finally {
    readSetBounds.readsMax = readsMax
  }
  await db.checkReferences(nodes)
  expect(await outcome(db.in(unbound).put(1, { up: 2 }))).toBe("missing-parent")
})

test("copyFrom with overwrite copies the earlier pages once", async () => {
  await db.in(source).putMany(rowsWith(60, { 10: 59 }))
  expect(await db.in(nodes).copyFrom(db.in(source), { overwrite: true })).toBe(60)
})

test("with too many references to check, copyFrom gives advice", async () => {
  await db.in(source).putMany(Array.from({ length: 60 }, (_, id) => [id, { up: id === 0 ? 59 : 100 + id }]))
  await db.in(nodes).putMany(rowsWith(160, {}).slice(100))
  const { readsMax } = readSetBounds
  readSetBounds.readsMax = 40
  try {
    expect((await errorOf(db.in(nodes).copyFrom(db.in(source)))).message).toMatch(/one transaction.*db.dropReference/)
  } finally {
    readSetBounds.readsMax = readsMax
  }
})

test.each([
  ["an update", "missing-parent", (list) => list.patch({ up: 999 })],
  ["a delete with a child in another collection", "has-children", (list) => list.delete()]
])("%s ends at the first refused page", async (_, reason, change) => {
  await db.in(nodes).putMany(rowsWith(20, {}))
  await db.in(define("notes", { index: ["node"], references: [{ on: "node", to: nodes }] })).put(1, { node: 0 })
  await world.clock.pause(10_000)
  let refusals = 0
  afterBody = (isRefused) => isRefused && refusals++
  expect(await outcome(change(db.in(nodes).list()))).toBe(reason)
  expect(refusals).toBe(1)
})
