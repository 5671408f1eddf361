/** Indexes with `ignoreCaseIn`. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { Stream } from "effect"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"
import { entryStart } from "../../../src/format/indexEntries.ts"
import { indexNameOf } from "../../../src/format/indexPaths.ts"
import { listCollections } from "../../../src/inspect/browse/collections.ts"
import { rowsIn } from "../../../src/inspect/browse/rows.ts"

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
})
afterEach(() => world.close())

const define = (options: object = {}) => collection("users", { key: [Number], value: unchecked(), ...options }) as never
const table = (options: object = {}) => db.in(define(options)) as never as Record<string, (...args) => never>
const ids = (list) => Array.fromAsync(list, ([[id]]) => id)
const putAll = (rows: ReadonlyArray<object>, options = {}) =>
  table(options).putMany(rows.map((row, i) => [[i + 1], row]))
const storedIndexes = async () => (await world.run(listCollections(world.txn.snapshot())))[0]?.indexes
const user = (tenant: string, name: string) => ({ tenant, name })
const on = ["tenant", "name"]
const folding = (folded) => (Array.isArray(folded) ? { ignoreCaseIn: folded } : { ignoreCase: folded })
const byName = { on, ignoreCaseIn: ["name"] }
const unique = { unique: [byName] }
const people = [user("A", "bob"), user("a", "Ada"), user("A", "ADA"), user("A", "Cy"), user("a", "BOB")]
const taken = { reason: "taken", field: JSON.stringify(on) }

describe.each(["before", "after"])("%s the index is filled", (when) => {
  const start = async (options: object, rows: ReadonlyArray<object>) => {
    await putAll(rows)
    if (when === "after") await db.indexed(define(options))
    return table(options)
  }

  test.each(["unique", "index"])("a search in %s ignores the case of the named field only", async (kind) => {
    const users = await start({ [kind]: [byName] }, people)
    if (kind === "unique") expect(await users.getBy(on, ["a", "ADA"])).toEqual([[2], people[1]])
    expect(await ids(users.by(on, ["A", "Bob"]))).toEqual([1])
    expect(await ids(users.listBy(on, { prefix: ["A"], startsWith: "B" }))).toEqual([1])
    expect(await ids(users.listBy(on, { startsWith: "a" }))).toEqual([2, 5])
    expect(await ids(users.listBy(on, { from: ["A", "B"], to: ["a", "B"] }))).toEqual([1, 4, 2])
    expect(await users.listBy(on, { prefix: ["A"] }).count()).toBe(3)
    const values = ["A ada", "A Ada", "a ada"].map((text) => text.split(" "))
    expect(await ids(users.byAny(on, values))).toEqual([2, 3])
    const { cursor } = await users.listBy(on, { limit: 2 }).page()
    expect(await ids(users.listBy(on, { cursor }))).toEqual([4, 2, 5])
  })

  test("the list can name paths and arrays, beside nulls", async () => {
    const on = ["tags[]", "tenant", "home.city"]
    const users = await start({ index: [{ on, ignoreCaseIn: ["home.city", "tags[]"], nulls: true }] }, [
      { tags: ["X", "x"], tenant: "A", home: { city: "Oslo" } },
      { tags: ["x"], tenant: "a", home: { city: "Oslo" } },
      { tags: [], tenant: "A", home: { city: "OSLO" } }
    ])
    expect(await ids(users.by(on, ["X", "A", "oslo"]))).toEqual([1])
    expect(await ids(users.by(on, [null, "A", "oslo"]))).toEqual([3])
    expect(await ids(users.listBy(on))).toEqual([3, 1, 2])
  })
})

test("a unique index refuses another spelling only in the same tenant, also if it was plain before", async () => {
  await putAll(people, { index: [byName] })
  await db.indexed(define(unique))
  await expect(table(unique).put([9], user("a", "ADA"))).rejects.toMatchObject({
    ...taken,
    message: "users[9]: the row [2] has the same tenant and name, ignoring the case of name"
  })
  await table().put([9], user("a", "Cy"))
  expect(await storedIndexes()).toMatchObject([{ fields: on, isUnique: true, options: ["ignoreCaseIn: name"] }])
  expect(await db.dropIndex(define({ index: [byName] }), on)).toBe(true)
  await table().put([10], user("a", "CY"))
  expect(await db.checkIndexes(define())).toMatchObject({ entries: 7, faults: 0 })
})

test("an index whose first field is folded can be made unique", async () => {
  const index = { on: ["name", "tenant"], ignoreCaseIn: ["name"] }
  await putAll(people, { index: [index] })
  await db.indexed(define({ unique: [index] }))
  await expect(table().put([9], user("A", "CY"))).rejects.toMatchObject({ reason: "taken" })
  await table().put([9], user("a", "CY"))
})

test("the stored name does not depend on the order of the list, and a list of all fields means true", () => {
  const nameOf = (folded) => indexNameOf({ on: ["a", "b", "c"], ...folding(folded) })
  expect(
    [
      ["a", "c"],
      ["c", "a"]
    ].map(nameOf)
  ).toEqual(Array(2).fill('["",[0,2],"a","b","c"]/i'))
  expect([["c", "a", "b"], true].map(nameOf)).toEqual(Array(2).fill('["a","b","c"]/i'))
  expect(indexNameOf({ on: "a", ignoreCaseIn: ["a"] })).toBe('["a"]/i')
})

test.each([
  [["email"], 'names "email", which is not in "on"'],
  [[1], 'names 1, which is not in "on"'],
  [["name", "name"], 'names "name" twice'],
  [[], 'must be an array of fields like ["name"], got an empty array'],
  ["name", 'must be an array of fields like ["name"], got "name"']
])("ignoreCaseIn: %j is refused", (ignoreCaseIn, problem) => {
  expect(() => define({ index: [{ on, ignoreCaseIn }] })).toThrow(problem)
})

test("ignoreCase is refused on several fields, and the error has both ways to write the index", () => {
  for (const kind of ["index", "unique"]) {
    expect(() => define({ [kind]: [{ on, ignoreCase: true }] })).toThrow(
      /ignoreCaseIn: \["name"\]\. To keep .* write ignoreCaseIn: \["tenant", "name"\]$/
    )
  }
})

test("an error about a compound index lists its fields", () => {
  expect(() => define({ index: [{ on, ignoreCaseIn: [] }] })).toThrow('of the index on ["tenant", "name"] must')
})

test("a list belongs in ignoreCaseIn, and excludes ignoreCase", () => {
  expect(() => define({ index: [{ on, ignoreCase: ["name"] }] })).toThrow("For some fields, use ignoreCaseIn")
  expect(() => define({ index: [{ ...byName, ignoreCase: true }] })).toThrow("cannot be combined with ignoreCase")
})

test("after a change from all fields, the old constraint applies until dropIndex", async () => {
  const older = { unique: [{ on, ignoreCaseIn: on }] }
  await putAll([user("A", "Ada"), user("A", "Bob")], older)
  await db.indexed(define(unique))
  await table(older).put([3], user("a", "Cy"))
  expect(await ids(table(unique).listBy(on, { prefix: ["a"] }))).toEqual([3])
  expect(await ids(table(older).listBy(on, { prefix: ["a"] }))).toEqual([1, 2, 3])
  const { cursor } = await table(older).listBy(on, { limit: 1 }).page()
  await expect((async () => ids(table(unique).listBy(on, { cursor })))()).rejects.toThrow("cursor")
  await expect(table(unique).put([4], user("a", "Ada"))).rejects.toMatchObject(taken)
  expect(await db.dropIndex(define(unique), on)).toBe(true)
  await table(unique).put([4], user("a", "Ada"))
  expect(await db.checkIndexes(define(unique))).toMatchObject({ entries: 4, faults: 0 })
})

test.each([[["nick"]], [["tenant"]], [["tenant", "nick"]], [false]])(
  "a renamed field stays unique beside an index that folds %j",
  async (folded) => {
    const up = ({ nick, tenant }) => ({ tenant, name: nick })
    const down = ({ name, tenant }) => ({ tenant, nick: name })
    const newer = { ...unique, migrations: [{ up, down, keeps: ["tenant"], renames: { nick: "name" } }] }
    await putAll([user("A", "Ada"), user("a", "Bob")].map(down), {
      unique: [{ on: ["tenant", "nick"], ...folding(folded) }]
    })
    // Before the upgrade, only an old index with the same options lets the newer version write.
    const early = String(folded) === "nick" ? taken : { reason: "other-shape" }
    for (const refusal of [early, taken]) {
      const users = table(newer)
      await expect(users.put([3], user("A", "ADA"))).rejects.toMatchObject(refusal)
      // This value is the same in each of the indexes, but the stored row's value is not.
      await expect(users.put([3], user("a", "bob"))).rejects.toMatchObject(refusal)
      expect([await ids(users.by(on, ["A", "ada"])), await ids(users.by(on, ["a", "ada"]))]).toEqual([[1], []])
      await db.upgrade(define(newer))
    }
    await table(newer).put([3], user("a", "Ada"))
    expect((await db.checkIndexes(define(newer))).faults).toBe(0)
  }
)

test("a search finds the default of a folded field", async () => {
  const newer = { value: z.object({ tenant: z.string(), name: z.string().default("Guest") }), index: [byName] }
  await putAll([{ tenant: "A" }, { tenant: "a" }])
  await db.indexed(define(newer))
  await table().put([3], { tenant: "A" })
  expect(await ids(table(newer).by(on, ["A", "GUEST"]))).toEqual([1, 3])
})

test("find tests only the folded fields, and uses the ranges and the order of the others", async () => {
  const options = { index: [{ on: ["tenant", "name", "at"], ignoreCaseIn: ["name"] }] }
  const rows = Array.from({ length: 500 }, (_, i) => ({
    ...people[i % 5],
    tenant: i < 10 ? people[i % 5].tenant : "z",
    at: -i
  }))
  await putAll(rows, options)
  const users = table(options)
  const index = 'the index ["tenant", "name", "at"]'
  expect(await users.find({ tenant: "A" }).explain()).toMatchObject({ total: `count ${index}` })
  const sorted = () => users.find(user("A", "ADA"), { to: { at: 0 }, sort: ["at"] })
  expect(await sorted().explain()).toMatchObject({ page: `walk ${index}, testing "name"` })
  expect(await ids(sorted())).toEqual([8, 3])
  expect(await ids(users.find(user("A", "ada")))).toEqual([])
  expect(await ids(users.find({ tenant: "A" }, { anyOf: { name: ["ADA", "ada"] } }))).toEqual([3, 8])
  expect(await ids(users.find({ tenant: "A" }, { sort: ["name", "at"] }))).toEqual([8, 3, 9, 4, 6, 1])
  expect(await ids(users.find({ tenant: "A" }, { from: { name: "C" } }))).toEqual([1, 4, 6, 9])
})

test("the index serves a reference on its fields that are not folded", async () => {
  const tenants = collection("tenants", { key: [String], value: unchecked() })
  const references = [{ on: "tenant", to: tenants }]
  await db.in(tenants).putMany(["A", "a"].map((id) => [[id], {}]))
  await putAll([user("A", "Ada")], { ...unique, references })
  await expect(db.in(tenants).delete("A")).rejects.toMatchObject({ reason: "has-children" })
  expect(await db.in(tenants).delete("a")).toBe(true)
  expect(() => define({ index: [{ on, ignoreCaseIn: ["tenant"] }], references })).toThrow("without ignoreCase")
})

test("load and copyFrom maintain the index, and a repair restores an entry", async () => {
  const source = collection("source", { key: [Number], value: unchecked() })
  await db.in(source).put([9], user("a", "Cy"))
  await table(unique).load(people.map((row, i) => [[i + 1], row]))
  await table(unique).copyFrom(db.snapshot().in(source))
  await expect(table(unique).load([[[10], user("a", "CY")]])).rejects.toMatchObject({ reason: "taken" })
  await world.store.transaction(async (txn) => txn.delete(entryStart("users", indexNameOf(byName), ["a", "cy"])))
  const { examples } = await db.checkIndexes(define(unique), { repair: true })
  expect(examples).toEqual([{ type: "missing", key: [9], field: taken.field, isRepaired: true }])
  expect(await ids(table(unique).by(on, ["a", "CY"]))).toEqual([9])
})

test("the tools fold only the named field", async () => {
  await putAll(people, unique)
  const found = async (values: Array<string>) => {
    const rows = rowsIn(world.txn.snapshot(), "users", { index: "tenant,name", values })
    return (await world.run(Stream.runCollect(rows))).map(({ key }) => key[0])
  }
  expect(await Promise.all([["A"], ["A", "Ada"], ["a", "B*"]].map(found))).toEqual([[3, 1, 4], [3], [5]])
})
