/** The write of a list changes only the rows that its bounds say, and holds up only the writes of those rows. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
})
afterEach(() => world.close())

describe("bounds", () => {
  const on = ["user", "at"] as const
  const shape = { key: [Number], value: unchecked() } as const
  const rows = ["a", "b"].flatMap((user) => [{ user }, { user, at: null }, { user, at: 1 }, { user, at: 9 }])
  const fill = async (options: object) => {
    const table = db.in(collection("notes", { ...shape, ...options }))
    await table.putMany(rows.entries())
    return table
  }

  test.each([
    [{ index: [on] }, undefined],
    [{ unique: [on] }, undefined],
    [{ index: [{ on, nulls: true }] }, undefined],
    [{}, { index: [on] }]
  ])("leave out missing values, unless from names null: %j", async (written, read) => {
    await fill(written)
    const table = db.in(collection("notes", { ...shape, ...(read ?? written) }))
    for (const [bounds, ids] of [
      [{ prefix: ["b"], to: ["b", 5] }, [6]],
      [{ from: ["b"], to: ["b", 5] }, [6]],
      [{ from: ["b", null], to: ["b", 5] }, [4, 5, 6]],
      [{ from: ["a", 5], to: ["b", 5] }, [3, 6]],
      [{ to: ["b", 5] }, [0, 1, 2, 3, 6]]
    ] as const) {
      expect((await table.listBy(on, bounds).keys()).flat()).toEqual(ids)
      expect(await table.listBy(on, bounds).count()).toBe(ids.length)
      const second = table.listBy(on, { ...bounds, reverse: true, offset: 1, limit: 1 })
      expect((await second.keys()).flat()).toEqual(ids.slice(-2, -1))
    }
    expect(await table.listBy(on, { from: ["a", 5], to: ["b", 5] }).delete()).toBe(2)
  })

  test.each([
    ["to must begin with the prefix", "listBy", [on, { prefix: ["a"], to: ["z"] }]],
    ["from must begin with the prefix", "listBy", [on, { prefix: ["a"], from: [5] }]],
    ["from is undefined for at", "listBy", [on, { prefix: ["a"], from: ["a", undefined] }]],
    ["prefix is undefined for at", "listBy", [on, { prefix: ["a", undefined] }]],
    ["value is undefined for at", "by", [on, ["a", undefined]]],
    ["value is undefined for at", "byAny", [on, [["a", undefined]]]],
    ["where is undefined", "list", [{ where: undefined }]],
    ["to has the type Date, but a row's user has the type string", "listBy", ["user", { to: new Date(5) }]],
    ["to has the type Date, but a row's at has the type number", "listBy", ["at", { to: new Date(5_000) }]],
    ["to is undefined", "find", [{}, { to: undefined }]],
    ["to.at is undefined", "find", [{ user: "a" }, { to: { at: undefined } }]],
    ["from.at is undefined", "find", [{}, { from: { user: "a", at: undefined } }]],
    ["optional.user is undefined", "find", [{}, { optional: { user: undefined } }]],
    ["optional.user is a list", "find", [{}, { optional: { user: ["a"] } }]],
    ["startsWith.user is undefined", "find", [{}, { startsWith: { user: undefined } }]],
    ["where is undefined", "find", [{}, { where: undefined }]],
    ["to has the type Date, but a row's user has the type string", "find", [{}, { to: { user: new Date(5) } }]],
    ["to has the type Date, but a row's at has the type number", "find", [{}, { to: { at: new Date(5_000) } }]],
    ["to has the type bigint", "find", [{ user: "a" }, { to: { at: 5n } }]],
    ["from has the type string", "find", [{ user: "a" }, { from: { at: "5" } }]],
    ["to has the type bigint", "listBy", ["at", { to: 5n }]],
    ["from has the type string", "listBy", [on, { prefix: ["a"], from: ["a", "5"] }]]
  ])("are refused: %s", async (message, method, args) => {
    const options = { index: [on, "user", "at"] }
    const table = await fill(options)
    const notes = collection("notes", { ...shape, ...options })
    for (const write of [(list) => list.delete(), (list) => list.patch({ at: 0 }), (list) => list.update(() => ({}))]) {
      expect(await write(table[method](...args)).catch(String)).toContain(message)
      expect(await db.transaction((tx) => write(tx.in(notes)[method](...args)).catch(String))).toContain(message)
    }
    expect(await table.list().values()).toEqual(rows)
  })

  test("can select one type of a field that has several", async () => {
    const table = await fill({ index: ["at"] })
    await table.put(8, { at: "never" })
    expect(await table.listBy("at", { to: 5 }).delete().catch(String)).toContain("has the type string")
    for (const count of [2, 0]) expect(await table.listBy("at", { from: 0, to: 5 }).delete()).toBe(count)
  })

  test.each([[["at", "marks[]"]], [[]]])("of find are checked alike with the indexes %j", async (index) => {
    const table = await fill({ index })
    await table.put(8, { at: "never", marks: ["none"] })
    await table.put(9, { marks: [1] })
    for (const field of ["at", "marks[]"])
      expect(
        await table
          .find({}, { to: { [field]: 5 } })
          .delete()
          .catch(String)
      ).toContain("has the type string")
    for (const count of [2, 0]) expect(await table.find({}, { from: { at: 0 }, to: { at: 5 } }).delete()).toBe(count)
    expect(await table.find({}, { from: { "marks[]": 0 }, to: { "marks[]": 5 } }).delete()).toBe(1)
  })

  test("can delete rows whose migration fails", async () => {
    await fill({ index: ["at"] })
    const migration = { up: (note) => ({ ...note, title: note.text.trim() }), down: (note) => note, keeps: ["at"] }
    const table = db.in(collection("notes", { ...shape, index: ["at"], migrations: [migration] }))
    expect(await table.listBy("at", { to: 5 }).delete()).toBe(2)
  })

  test("of keys can have a prefix", async () => {
    const table = db.in(collection("pairs", { key: [String, Number], value: unchecked() }))
    await table.putMany(rows.map(({ user }, id) => [[user, id], id]))
    expect(await table.list({ prefix: ["a"], from: ["a", 2] }).values()).toEqual([2, 3])
    expect(await table.clear({ prefix: ["a"], to: ["b"] }).catch(String)).toContain("must begin with the prefix")
    expect(await table.clear({ prefix: ["b"], to: ["b", 5] })).toBe(1)
  })
})

describe.each([
  ["by", (table, state) => table.by("state", state)],
  ["byAny", (table, state) => table.byAny("state", [state])],
  ["listBy", (table, state) => table.listBy("state", { startsWith: state })],
  ["find", (table, state) => table.find({ state }, { sort: ["state"] })],
  ["list", (table, state) => table.list({ where: (order) => order.state === state })]
])("a slow write of %s", (_, listOf) => {
  const value = z.object({ id: z.number(), state: z.string() }).refine(async ({ state }) => {
    if (state === "archived") await world.clock.pause(1_000)
    return true
  })
  const orders = collection("orders", { key: [Number], keyFields: ["id"], generate: "serial", value, index: ["state"] })
  const start = async () => {
    const table = db.in(orders)
    await table.putMany(["new", "sent", "sent", "new"].map((state, id) => [id, { id, state }]))
    const states = async () => (await table.list().values()).map(({ id, state }) => `${id} ${state}`)
    return { table, states, job: listOf(table, "sent").patch({ state: "archived" }) }
  }

  test("holds up no write to another row, and does not see it", async () => {
    const { job, states, table } = await start()
    await table.patch(0, { state: "sent" })
    await table.create({ state: "sent" })
    await table.insertMany([[9, { id: 9, state: "sent" }]])
    await table.clear({ from: 3, to: 4 })
    expect(await states()).toEqual(["0 sent", "1 sent", "2 sent", "4 sent", "9 sent"])
    expect(await job).toBe(2)
  })

  test("keeps the order of each row, also with a second list that waits", async () => {
    const { job, states, table } = await start()
    const later = [table.patch(1, { state: "old" }), listOf(table, "old").delete(), table.patch(2, { state: "old" })]
    await table.patch(0, { state: "old" })
    expect(await states()).toEqual(["0 old", "1 sent", "2 sent", "3 new"])
    expect(await Promise.all([job, ...later])).toEqual([2, { id: 1, state: "old" }, 1, { id: 2, state: "old" }])
    expect(await states()).toEqual(["0 old", "2 old", "3 new"])
  })
})

test("any number of lists keep their order with the writes between them", async () => {
  const table = db.in(collection("steps", { key: [Number], value: unchecked<Array<number>>() }))
  await table.put(1, [])
  const steps = Array.from({ length: 150 }, (_, step) => step)
  const append = (step: number) => (all: Array<number>) => [...all, step]
  await Promise.all(steps.map((step) => (step % 2 ? table.update(1, append(step)) : table.list().update(append(step)))))
  expect(await table.get(1)).toEqual(steps)
})
