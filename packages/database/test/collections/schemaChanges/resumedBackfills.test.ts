/** A backfill continues at its stored position, and tools see it until it has ended. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"
import { readShape, updateShape } from "../../../src/collections/shapes/storedShape.ts"
import { progressIn } from "../../../src/format/backfillProgress.ts"
import { progressKey } from "../../../src/format/layout.ts"

const rows = 400
let world: VirtualStore
let db: Database
let visited: Set<number>
const start = (changes = {}) => world.process({ leaseMs: 100, onEvent: () => {} }, changes)
const events = (options = {}) => collection("events", { key: [Number], value: unchecked(), ...options })
const first = events({ index: ["n"] })
beforeEach(async () => {
  world = await virtualStore()
  db = start()
  visited = new Set()
  await db.in(first).putMany(Array.from({ length: rows }, (_, id) => [id, { id, n: id, code: `c${id}` }]))
})
afterEach(() => world.close())

const shape = () => readShape(world.store.snapshot(), "events")
const progress = async () =>
  progressIn(await world.store.snapshot().get(progressKey("events")), (await shape()).changes)
/** Runs the backfill in a process that dies after it has visited 100 rows. Returns the stored number of rows. */
const interrupt = async (definition) => {
  let isDead = false
  const transaction = async (...args) => {
    isDead ||= (await progress())?.rows >= 100
    if (isDead) throw new Error("killed")
    return world.store.transaction(...args)
  }
  await expect(start({ transaction }).indexed(definition)).rejects.toThrow("killed")
  visited.clear()
  return (await progress()).rows
}
const shifted = (row) => {
  visited.add(row.id)
  return { ...row, n: row.n + 1_000 }
}
const second = events({ index: ["n"], migrations: [shifted] })
const expectWhole = async (definition) => {
  expect(await db.checkIndexes(definition)).toMatchObject({ faults: 0 })
  expect(await world.store.snapshot().get(progressKey("events"))).toBeUndefined()
}

test("another program continues a rewrite, and finds the rows that were written behind its position", async () => {
  const done = await interrupt(second)
  await db.in(second).put(-1, { id: -1, n: 7 })
  await db.indexed(second)
  expect([visited.size, Math.min(...visited)]).toEqual([rows - done, done])
  expect(await db.in(second).by("n", 7).keys()).toEqual([[-1]])
  await expectWhole(second)
})

test("a new index gets the rows that the older version writes behind the position", async () => {
  const wanted = events({ index: ["n", "code"] })
  const done = await interrupt(wanted)
  await db.in(first).patch(0, { code: "changed" })
  await db.in(first).put(-1, { code: "changed" })
  expect((await progress()).rows).toBe(done)
  await Promise.all([db.indexed(wanted), start().indexed(wanted)])
  expect(await db.in(wanted).by("code", "changed").keys()).toEqual([[-1], [0]])
  await expectWhole(wanted)
})

test("a unique index finds a duplicate on the two sides of the position", async () => {
  const wanted = events({ index: ["n"], unique: ["code"] })
  await db.in(first).patch(rows - 1, { code: "c0" })
  await interrupt(wanted)
  await expect(db.indexed(wanted)).rejects.toMatchObject({ reason: "taken" })
})

test("the position does not count after a change of the shape", async () => {
  const unchanged = events({ index: ["n"], migrations: [(row) => visited.add(row.id) && row] })
  await interrupt(unchanged)
  await updateShape(world.store, "events", () => ({}))
  await db.indexed(unchanged)
  expect(visited.size).toBe(rows)
})

test("the position does not count for a corrected migration", async () => {
  await interrupt(events({ index: ["n"], migrations: [(row) => row] }))
  await db.indexed(second)
  expect(await db.in(second).by("n", 1_000).keys()).toEqual([[0]])
  await expectWhole(second)
})

test.each([
  [true, 0],
  [false, undefined]
])("an interrupted pass remembers whether a transform has supplied a field: %p", async (isComputed, lacking) => {
  if (lacking !== undefined) await db.in(first).put(lacking, { id: 0, n: 0 })
  const value = z
    .object({ id: z.number(), n: z.number().default(0), code: z.string().optional() })
    .transform((row) => ({ ...row, code: row.code ?? "none" }))
  const wanted = events({ value, index: ["code"] })
  await interrupt(wanted)
  await db.indexed(wanted)
  expect((await shape()).defaulted).toMatchObject([{ field: "code", isComputed }])
})
