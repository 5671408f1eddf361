/** The option `ignoreCase` of `find`. likeList.test.ts checks its answers with random indexes. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database } from "../../../../reefkv/src/index.ts"
import { foldCase } from "../../../src/format/foldCase.ts"

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
})
afterEach(() => world.close())

const value = z.object({ team: z.number(), name: z.string(), tags: z.array(z.string()).optional() })
const ignoreCase = ["name"]
const fill = async (options: object) => {
  const table = db.in(collection("users", { key: [Number], value, ...options }))
  await table.putMany(["bob", "Ada", "Cy", "STRASSE", "al"].map((name, id) => [id, { team: 1, name }]))
  return table
}

test("an index that ignores case serves equalities, bounds, the sort and the count", async () => {
  const table = await fill({ index: [{ on: "name", ignoreCase: true }] })
  expect(await table.find({ name: "Straße" }, { ignoreCase }).keys()).toEqual([[3]])
  expect(await table.find({ name: "Straße" }).keys()).toEqual([])
  const list = table.find({}, { from: { name: "AL" }, to: { name: "D" }, sort: ["name"], ignoreCase })
  expect((await list.values()).map(({ name }) => name)).toEqual(["al", "bob", "Cy"])
  expect(await list.explain()).toEqual({ page: 'walk the index "name"', total: 'count the index "name"' })
})

test.each([
  [{}, { name: "ada" }, 'the index { on: "name", ignoreCase: true } of'],
  [{}, { team: 1, name: "ada" }, 'the index { on: ["team", "name"], ignoreCaseIn: ["name"] } of'],
  [{ index: ["name"] }, { name: "ada" }, 'adding ignoreCase: true to the index "name" of'],
  [{ unique: ["name"] }, { name: "ada" }, undefined]
])("with %j, a search for %j has the advice %j", async (options, equals, advice) => {
  const list = (await fill(options)).find(equals, { ignoreCase })
  expect(await list.keys()).toEqual([[1]])
  expect((await list.explain()).advice).toEqual(advice && expect.stringContaining(advice))
})

test("a cursor belongs to the case rule of its sort", async () => {
  const table = await fill({})
  const { cursor } = await table.find({}, { sort: ["name"], limit: 1 }).page()
  expect(() => table.find({}, { sort: ["name"], ignoreCase, cursor })).toThrow("the cursor belongs to another list")
})

test("the key fields before one whose case is ignored do not identify a row", async () => {
  const users = db.in(collection("users", { key: [Number, String], keyFields: ["team", "name"], value }))
  await users.createMany([1, 2, 3].flatMap((team) => ["ADA", "Ada", "Bob"].map((name) => ({ team, name }))))
  const list = users.find({ name: "ada" }, { anyOf: { team: [1, 3] }, ignoreCase })
  expect(await list.delete()).toBe(4)
  expect((await users.list().keys()).join(" ")).toBe("1,Bob 2,ADA 2,Ada 2,Bob 3,Bob")
})

test("a field that holds no string is refused", async () => {
  const table = await fill({})
  expect(() => table.find({}, { ignoreCase: ["team"] })).toThrow('the schema gives "team" the type number')
  expect(() => table.find({}, { ignoreCase: ["tags"] })).toThrow('Its elements are "tags[]"')
  expect(await table.find({}, { ignoreCase: ["tags[]"] }).count()).toBe(5)
})

test.each([[[]], [[{ on: "name", ignoreCase: true }]]])("a live query sees each spelling: %j", async (index) => {
  const users = collection("users", { key: [Number], value, index })
  const counts = []
  for await (const count of db.live((q) => q.in(users).find({ name: "ada" }, { ignoreCase }).count())) {
    if (counts.push(count) === 3) break
    await db.in(users).put(count, { team: 1, name: ["ADA", "Ada"][count] })
  }
  expect(counts).toEqual([0, 1, 2])
})

test("folding twice changes nothing, so that a folded value can be searched for in an index", () => {
  const text = Array.from({ length: 0x30000 }, (_, code) => String.fromCodePoint(code).toWellFormed()).join("")
  expect(foldCase(foldCase(text)) === foldCase(text)).toBe(true)
})
