/** A function without `down` needs no `keeps`, because its first write waits for a dry run. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"
import { readShape } from "../../../src/collections/shapes/storedShape.ts"

let world: VirtualStore
let db: Database
const rows = (options = {}) => collection("rows", { key: [Number], value: unchecked(), unique: ["email"], ...options })
const older = rows()
const toNumber = (row) => ({ ...row, age: Number(row.age) })
const newer = rows({ migrations: [toNumber] })
const folding = rows({ migrations: [(row) => ({ ...row, email: row.email.toLowerCase() })] })
const shape = () => readShape(world.store.snapshot(), "rows")
const reasonOf = (call) =>
  call.then(
    () => "done",
    ({ reason }) => reason
  )

beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
  await db.in(older).put(1, { email: "ada", age: "36" })
})
afterEach(() => world.close())

/** A process that awaits `before` ahead of each of its transactions. */
const stepping = (before, options = {}) => {
  let count = 0
  const transaction = async (...args) => {
    await before(++count)
    return world.store.transaction(...args)
  }
  return world.process(options, { transaction })
}

test.each([
  ["an insert", (own) => own.in(newer).insert(2, { email: "bob" })],
  ["a transaction", (own) => own.transaction((tx) => tx.in(newer).insert(2, { email: "bob" }))],
  ["db.indexed", (own) => own.indexed(newer)],
  ["db.upgrade", (own) => own.upgrade(newer)]
])("%s in several processes stores the migration, and the index stays in force", async (_, call) => {
  const states = new Set()
  const note = async () => states.add((await shape()).converting)
  const outcomes = await Promise.all([1, 2].map(() => reasonOf(call(stepping(note)))))
  expect(outcomes.filter((one) => one !== "exists")).toContain("done")
  expect(outcomes.filter((one) => one !== "exists" && one !== "done")).toEqual([])
  expect(states).toEqual(new Set([undefined]))
  expect(await shape()).toMatchObject({ migrations: 1, unique: ["email"], fresh: [{ field: "email", migrations: 1 }] })
  expect(await reasonOf(db.in(newer).insert(3, { email: "ada" }))).toBe("taken")
  expect(await db.in(newer).getBy("email", "ada")).toEqual([[1], { email: "ada", age: 36 }])
  expect(await reasonOf(world.process().in(older).delete(1))).toBe("other-shape")
})

test("a changed value refuses the write, names the row, and does not disturb the older program", async () => {
  await db.in(older).put(2, { email: "Bob" })
  const before = await shape()
  let transactions = 0
  const table = stepping((count) => (transactions = count)).in(folding)
  const insert = () => expect(table.insert(3, { email: "bob" })).rejects.toThrow("change its value in rows[2]")
  await insert()
  const afterFirst = transactions
  await insert()
  expect([await shape(), transactions]).toEqual([before, afterFirst])
  await db.in(older).put(2, { email: "bob" })
  await world.clock.pause(10_000)
  expect(await reasonOf(table.insert(3, { email: "bob" }))).toBe("taken")
})

test("a migration that fails for a row is not stored", async () => {
  await db.in(older).put(2, {})
  const needsAge = rows({ migrations: [(row) => (row.age === undefined ? undefined : row)] })
  await expect(db.in(needsAge).delete(1)).rejects.toThrow("its value in rows[2] cannot be checked")
  expect((await shape()).migrations).toBe(0)
})

test.each(["goes on", "is killed"])(
  "no late write of the older program repeats a value, if the check %s",
  async (fate) => {
    const outcomes = new Set()
    for (let step = 1, isReached = true; isReached; step++) {
      await world.close()
      world = await virtualStore()
      const table = world.process().in(older)
      await table.put(1, { email: "ada" })
      let late: string | undefined
      const own = stepping(async (count) => {
        // The older program reads the shape as late as possible, so that it relies on the old one for a whole lease.
        if (count < step) await reasonOf(table.delete(-1))
        if (count === step) late = await reasonOf(table.insert(2, { email: "ADA" }))
        if (count >= step && fate === "is killed") throw new Error("killed")
      })
      await reasonOf(own.in(folding).put(3, { email: "eve" }))
      isReached = late !== undefined
      // The lock of a killed process must expire.
      await world.clock.pause(11_000)
      const written = await reasonOf(world.process().in(folding).put(4, { email: "bob" }))
      expect([step, written]).toEqual([step, late === "done" ? "other-shape" : "done"])
      outcomes.add(`${late} ${written}`)
      if (late === "done" && fate === "goes on") await table.delete(2)
    }
    expect(outcomes).toEqual(new Set(["done other-shape", "other-shape done", "undefined done"]))
  }
)

test("the end of the check does not undo a change of the shape by another program", async () => {
  let dryRuns = 0
  const counting = rows({ migrations: [(row) => (++dryRuns > 0 ? toNumber(row) : row)] })
  const further = rows({ migrations: [toNumber, toNumber].map((up) => ({ up, keeps: ["email"] })) })
  const own = stepping(() => dryRuns === 2 && db.in(further).put(2, { email: "bob" }))
  expect(await reasonOf(own.in(counting).put(3, { email: "eve" }))).toBe("other-shape")
  expect((await shape()).migrations).toBe(2)
})

test("a duplicate can be corrected after a killed check has left both programs locked out", async () => {
  let dryRuns = 0
  const counting = rows({ migrations: [(row) => (++dryRuns > 0 ? { email: row.email.toLowerCase() } : row)] })
  const table = world.process().in(older)
  const own = stepping(async () => {
    if ((await shape()).downgradingTo !== undefined) throw new Error("killed")
    if (dryRuns > 0) await table.put(2, { email: "ADA" })
  })
  await reasonOf(own.indexed(counting))
  await world.clock.pause(11_000)
  for (const one of [older, folding]) expect(await reasonOf(db.in(one).delete(2))).toBe("other-shape")
  expect(await reasonOf(db.indexed(folding))).toBe("taken")
  await db.in(folding).delete(2)
  await db.indexed(folding)
  expect(await reasonOf(db.in(folding).insert(2, { email: "ada" }))).toBe("taken")
})

test("a write times out during a long dry run, which continues", async () => {
  const own = stepping(() => world.clock.pause(400), { timeoutMs: 1_000 })
  await expect(own.in(newer).put(2, { email: "bob" })).rejects.toThrow("writes wait until all rows are checked")
  await world.clock.pause(10_000)
  expect((await shape()).fresh).toMatchObject([{ field: "email", migrations: 1 }])
  expect(await db.in(newer).count()).toBe(1)
})

test("a new collection reports a function with down whose keeps lacks a unique field", async () => {
  const reversible = { up: toNumber, down: (row) => row }
  const eventsOf = async (name, migrations) => {
    const events = []
    const definition = collection(name, { key: [Number], value: unchecked(), unique: ["email"], migrations })
    for (const key of [1, 2])
      await world
        .process({ onEvent: (event) => events.push(event) })
        .in(definition)
        .put(key, { age: 1 })
    return events.filter(({ type }) => type === "migration-suspect").map(({ message }) => message)
  }
  expect(await eventsOf("a", [reversible])).toEqual([
    expect.stringContaining("email is unique, but migration 1 has down")
  ])
  expect(await eventsOf("b", [{ ...reversible, keeps: ["email"] }])).toEqual([])
  expect(await eventsOf("c", [reversible, toNumber])).toEqual([])
  expect(await eventsOf("d", [{ rename: { mail: "email" } }])).toEqual([])
})
