/** The writes of a `find` beside other writers. likeList.test.ts checks that they change the rows of a read. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { type } from "arktype"
import { Schema } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { z as z3 } from "zod/v3"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
})
afterEach(() => world.close())

describe.each([[[]], [["rank"]], [["state"]], [[["state", "rank"]]]])("with the indexes %j", (index) => {
  const tasks = collection("tasks", { key: [Number], value: unchecked(), index })
  const fill = async (length: number) => {
    const table = db.in(tasks)
    await table.putMany(Array.from({ length }, (_, id) => [id, { state: "open", rank: id }]))
    return table
  }

  test("a row that moves ahead in the index is changed once", async () => {
    const table = await fill(300)
    const options = { from: { rank: 0 }, sort: ["rank"] }
    const move = (task) => ({ ...task, rank: task.rank + 1_000 })
    expect(await table.find({ state: "open" }, options).update(move, { batchSize: 70 })).toBe(300)
    expect(await table.find({ state: "open" }, options).update(move)).toBe(300)
    expect(await db.transaction((tx) => tx.in(tasks).find({ state: "open" }, options).update(move))).toBe(300)
    expect(await table.find({}, { from: { rank: 3_000 }, to: { rank: 3_300 } }).count()).toBe(300)
  })

  test("a row that no longer matches, or has moved before the cursor, leaves its place to a later row", async () => {
    const table = await fill(12)
    const other = world.process().in(tasks)
    const { cursor } = await table.find({}, { sort: ["rank"], limit: 2 }).page()
    // The cursor's own row is selected, and then returns to the position of the cursor.
    await table.patch(1, { rank: 4.5 })
    const interfering = collection("tasks", {
      key: [Number],
      index,
      value: {
        "~standard": {
          version: 1,
          vendor: "test",
          validate: async (value) => {
            if (value.rank === 2 && value.state === "done") {
              await other.patch(1, { rank: 1 })
              await other.patch(3, { state: "closed" })
              await other.patch(4, { rank: -1 })
              await other.patch(5, { rank: 5.5 })
            }
            return { value }
          }
        }
      }
    })
    const list = world
      .process()
      .in(interfering)
      .find({ state: "open" }, { sort: ["rank"], cursor, limit: 4 })
    expect(await list.update((task) => ({ ...task, state: "done" }), { batchSize: 1 })).toBe(4)
    expect((await table.find({ state: "done" }).keys()).flat()).toEqual([2, 5, 6, 7])
  })

  test("where is applied before the limit, and a patch keeps the TTL", async () => {
    const table = await fill(200)
    await table.expire(10, "1h")
    const options = { where: ({ rank }) => rank <= 10, sort: [{ on: "rank", reverse: true }], limit: 2 }
    expect(await table.find({ state: "open" }, options).patch({ state: "done" })).toBe(2)
    expect((await table.find({ state: "done" }).keys()).flat()).toEqual([9, 10])
    expect(await table.expiresIn(10)).toBeGreaterThan(0)
  })
})

test("a delete respects references", async () => {
  const users = collection("users", { key: [Number], value: unchecked(), index: ["plan"] })
  const references = [{ on: "userId", to: users }]
  const posts = collection("posts", { key: [Number], value: unchecked(), index: ["userId"], references })
  await db.in(users).put(1, { plan: "free" })
  await db.in(posts).put(1, { userId: 1 })
  const free = db.in(users).find({ plan: "free" })
  await expect(free.delete()).rejects.toThrow("posts[1] refers to it")
  expect(await db.in(posts).find({ userId: 1 }).delete()).toBe(1)
  expect(await free.delete()).toBe(1)
})

test("a snapshot's find has no writes", async () => {
  const tasks = collection("tasks", { key: [Number], value: unchecked() })
  expect((await db.snapshot()).in(tasks).find({}).delete).toBeUndefined()
})

describe("a condition on a field that the schema lacks", () => {
  const fill = async (value) => {
    const table = db.in(collection("people", { key: [Number], value }))
    await table.putMany([1, 2].map((id) => [id, { name: "Ada", address: { city: "Delft" } }]))
    return table
  }
  const fields = { name: z.string(), note: z.string().optional(), address: z.object({ city: z.string() }).optional() }

  test.each(["nmae", "address.ctiy"])("%s is refused by a write", async (field) => {
    const table = await fill(z.object(fields))
    await expect(table.find({ [field]: null }).delete()).rejects.toThrow(
      `has no field ${field.split(".").at(-1)}; available`
    )
    expect(await table.list().count()).toBe(2)
  })

  test.each([
    ["Effect", Schema.toStandardSchemaV1(Schema.Struct({ name: Schema.String }))],
    ["arktype", type({ "+": "delete", name: "string" })],
    ["zod 3", z3.object({ name: z3.string() })],
    ["a union", z.union([z.object(fields), z.object({ age: z.number() })])],
    ["an intersection", z.intersection(z.object(fields), z.object({ age: z.number().optional() }))]
  ])("is refused with %s", async (_, schema) => {
    const table = await fill(schema)
    for (const field of ["nmae", "nmae.first"])
      await expect(table.find({ [field]: null }).delete()).rejects.toThrow("has no field nmae; available: name")
    await expect(table.find({}, { anyOf: { nmae: ["Ada", null] } }).delete()).rejects.toThrow("has no field nmae")
    expect(await table.find({}, { anyOf: { name: ["Ada", null] } }).delete()).toBe(2)
  })

  test("selects the same rows as a read, unless it matches a missing field", async () => {
    const onWrite = (person) => ({ ...person, revision: person.name.length })
    const table = db.in(collection("people", { key: [Number], value: z.object(fields), onWrite }))
    await table.putMany(["A", "Al", "Ada"].map((name, id) => [id, { name }]))
    for (const list of [table.find({ revision: 3 }), table.find({}, { to: { revision: 2 } })])
      expect([await list.count(), await list.delete()]).toEqual([1, 1])
    expect(await table.list().values()).toEqual([{ name: "Al" }])
  })

  test.each([
    ["a plain object of arktype", type({ name: "string" }), "other"],
    ["a record in an intersection", z.intersection(z.object(fields), z.record(z.string(), z.unknown())), "other"],
    ["a transform", z.object(fields).transform((person) => ({ ...person, other: null })), "other"],
    ["a field with a dot in its name", z3.object({ "a.b": z3.string().optional() }), "a.b"],
    ["a path in one option", z.union([z.object(fields), z.object({ job: z.object({ id: z.int() }) })]), "job.id"],
    ["an optional field", z.object(fields), "note"],
    ["a field of one option", z.union([z.object(fields), z.object({ age: z.number() })]), "age"],
    ["a loose object", z.looseObject(fields), "other"],
    ["a loose object of valibot", v.looseObject({ name: v.string() }), "other"],
    [
      "a path in an optional object",
      z.object({ ...fields, job: z.object({ title: z.string() }).optional() }),
      "job.title"
    ],
    ["an optional object", z.object({ ...fields, job: z.object({}).optional() }), "job"],
    ["a record", z.record(z.string(), z.unknown()), "other"],
    ["no schema", unchecked(), "other"]
  ])("is not assumed for %s", async (_, schema, field) => {
    expect(await (await fill(schema)).find({ [field]: null }).update((person) => person)).toBe(2)
  })
})
