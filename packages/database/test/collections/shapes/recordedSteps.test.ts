/** A definition must begin with the migrations that have been upgraded. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, queue, unchecked } from "../../../../reefkv/src/index.ts"
import { readShape } from "../../../src/collections/shapes/storedShape.ts"
import { shapeKey } from "../../../src/format/layout.ts"
import { decodeValue, encodeValue } from "../../../src/format/values.ts"

let world: VirtualStore
let db: Database
let events: Array<string>
const rows = (...migrations) => collection("rows", { key: [Number], value: unchecked(), migrations })
const same = (row) => row
const [drop, rename] = [{ drop: ["fax", "pager"] }, { rename: { a: "b", c: "d" } }]
const recorded = async () => (await readShape(world.store.snapshot(), "rows")).steps?.all.length ?? 0

beforeEach(async () => {
  world = await virtualStore()
  events = []
  db = world.process({ onEvent: ({ message, type }) => type === "migration-suspect" && events.push(message) })
  await db.in(rows()).put(1, { a: 1, c: 1 })
})
afterEach(() => world.close())

test.each([
  ["a step before a deployed one", [rename, drop, same], 1],
  ["another field in a drop", [{ drop: ["fax", "pager", "telex"] }, rename, same], 1],
  ["another field in a rename", [drop, { rename: { ...rename.rename, e: "f" } }, same], 2],
  ["a function for a step", [drop, same, same], 2],
  ["a step for a function", [drop, rename, drop], 3]
])("%s is refused in each call, and changes nothing", async (_, migrations, number) => {
  await db.indexed(rows(drop, rename, same))
  const before = await world.store.snapshot().get(shapeKey("rows"))
  const merged = rows(...migrations, { up: same, down: same })
  for (const call of [
    () => db.in(merged).get(1),
    () => db.in(merged).list().toArray(),
    () => db.in(merged).put(2, {}),
    () => db.indexed(merged),
    () => db.upgrade(merged),
    () => db.checkIndexes(merged, { repair: true })
  ]) {
    const message = expect.stringContaining(`its migration ${number} was deployed as`)
    await expect(call()).rejects.toMatchObject({ reason: "other-shape", message })
  }
  expect(await world.store.snapshot().get(shapeKey("rows"))).toEqual(before)
})

test("the order within a step, the form of a function, and later steps do not count", async () => {
  await db.indexed(rows(drop, rename, same))
  const equal = [{ drop: ["pager", "fax"] }, { rename: { c: "d", a: "b" } }, { up: (row) => ({ ...row }), down: same }]
  for (const later of [[], [drop], [{ rename: { b: "e" } }]]) await db.in(rows(...equal, ...later)).put(2, {})
  expect(await recorded()).toBe(3)
})

test("a step is recorded by its upgrade, which stops a running program with another one, until a downgrade", async () => {
  const other = world.process().in(rows(rename))
  await db.in(rows(drop)).put(2, {})
  await other.put(3, {})
  await db.upgrade(rows(drop))
  await expect(other.put(3, {})).rejects.toThrow("its migration 1 was deployed as")
  await expect(db.downgrade(rows(rename), { migrations: 0 })).rejects.toThrow("its migration 1 was deployed as")
  await db.downgrade(rows(drop), { migrations: 0 })
  await db.upgrade(rows(rename))
  expect(await other.get(1)).toEqual({ b: 1, d: 1 })
})

test("a record that the previous release has copied is ignored, and only db.upgrade replaces it", async () => {
  await db.upgrade(rows(drop))
  await world.store.transaction(async (txn) => {
    const shape = decodeValue(await txn.get(shapeKey("rows")))
    txn.put(shapeKey("rows"), encodeValue({ ...shape, changes: shape.changes + 1 }))
  })
  const stale = collection("rows", { key: [Number], value: unchecked(), index: ["b"], migrations: [rename] })
  await world.process().indexed(stale)
  expect(await recorded()).toBe(0)
  await db.upgrade(rows(drop))
  await expect(world.process().in(stale).get(1)).rejects.toThrow("its migration 1 was deployed as")
})

test("a queue records the steps of its upgrade", async () => {
  const jobs = (...migrations) => queue("jobs", { value: unchecked(), migrations })
  await db.upgrade(jobs(drop))
  await expect(db.in(jobs(rename, drop)).send({})).rejects.toThrow("its migration 1 was deployed as")
  await expect(db.upgrade(jobs(rename, drop))).rejects.toThrow("its migration 1 was deployed as")
  for (const migrations of [[], [drop, rename]]) await db.in(jobs(...migrations)).send({})
  await db.downgrade(jobs(drop), { migrations: 0 })
  await db.upgrade(jobs(rename, drop))
})

test("an upgrade reports each old name that no row has", async () => {
  await db.in(rows()).put(2, { rare: 1 })
  await db.upgrade(rows({ rename: { a: "b", rare: "e", misspelt: "f" } }, { rename: { b: "g", a: "h" } }))
  expect(events).toEqual([
    expect.stringContaining('migration 1 renames "misspelt", but no row has that field'),
    expect.stringContaining('migration 2 renames "a", but no row has that field')
  ])
  await db.upgrade(collection("empty", { key: [Number], value: unchecked(), migrations: [rename] }))
  expect(events).toHaveLength(2)
})
