/** `keyFields`, `generate` and `create`. */
import { afterEach, beforeEach, expect, setSystemTime, test } from "bun:test"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
})
afterEach(() => {
  setSystemTime()
  return world.close()
})

const user = z.object({ id: z.number(), name: z.string(), plan: z.string().default("free") })
const serial = { key: [Number], keyFields: ["id"], generate: "serial" } as const
const users = collection("users", { ...serial, value: user, unique: ["name"] })
const older = collection("users", { key: [Number], value: user })
const note = z.object({ user: z.string(), id: z.uuidv7() })
const notes = collection("notes", { key: [String, String], keyFields: ["user", "id"], generate: "uuidv7", value: note })
const idOf = async (name: string) => (await db.in(users).create({ name })).id

test.each([
  [{ key: [String], generate: "uuidv7" }, "generate needs keyFields"],
  [{ key: [String], keyFields: "id" }, "keyFields must be an array"],
  [{ key: [String, Number], keyFields: ["id"] }, "for each of the key's parts"],
  [{ key: [String, String], keyFields: ["id", "id"] }, "twice"],
  [{ key: [Number], keyFields: ["id"], generate: "uuidv7" }, "ends with String"],
  [{ key: [String, Number], keyFields: ["a", "id"], generate: "serial" }, "needs the key [Number]"],
  [{ key: [String], keyFields: ["id"], generate: "uuid" }, "generate must be"]
])("wrong options are refused: %#", (options, message) => {
  expect(() => collection("c", { ...options, value: unchecked() } as never)).toThrow(message)
})

test("each write refuses a value that differs from its key", async () => {
  const table = db.in(users)
  const ada = await table.create({ name: "Ada" })
  const wrong = { ...ada, id: 9 }
  for (const call of [
    () => table.put([1], wrong),
    () => table.insert([2], wrong),
    () => table.putMany([[[1], wrong]]),
    () => table.insertMany([[[2], wrong]]),
    () => table.update([1], () => wrong),
    () => table.upsert([2], () => wrong),
    () => table.patch([1], { id: 9 }),
    () => table.load([[[2], wrong]])
  ]) {
    await expect(call()).rejects.toMatchObject({ reason: "invalid-value", field: "id" })
  }
  expect(await table.list().toArray()).toEqual([[[1], { id: 1, name: "Ada", plan: "free" }]])
  await expect(db.in(older).create(ada as never)).rejects.toThrow("needs a collection with keyFields")
})

test.each([false, true])("the key comes from the schema's output; asynchronous: %p", async (isAsync) => {
  const tag = z.object({ name: z.string().toLowerCase() })
  const value = isAsync ? tag.refine(async () => true) : tag
  const tags = db.in(collection("tags", { key: [String], keyFields: ["name"], value }))
  const [created, deleted] = await Promise.all([tags.create({ name: "Go" }), tags.delete("go")])
  expect([created, deleted]).toEqual([{ name: "go" }, true])
  expect(await tags.load([{ name: "Go" }, { name: "C" }])).toBe(2)
  await expect(tags.create({ name: "GO" })).rejects.toMatchObject({ reason: "exists", key: ["go"] })
})

test("a serial id is above all keys, and is not used again", async () => {
  expect([await idOf("a"), await idOf("b")]).toEqual([1, 2])
  await db.in(users).clear()
  expect(await idOf("c")).toBe(3)
  await db.in(older).put([10.5], { id: 10.5, name: "imported" })
  expect(await idOf("d")).toBe(11)
  await db.in(users).create({ id: 20, name: "chosen" })
  await db.in(users).delete(20)
  expect(await idOf("e")).toBe(21)
  const [, afterPut] = await Promise.all([db.in(users).put([22], { id: 22, name: "not awaited" }), idOf("f")])
  expect(afterPut).toBe(23)
  await db.in(older).put([2 ** 53], { id: 2 ** 53, name: "last" })
  await expect(idOf("g")).rejects.toThrow("no safe integer is left")
})

test("a refused create and a transaction that fails use no id", async () => {
  const failing = db.transaction(async (tx) => {
    await tx.in(users).create({ name: "a" })
    throw new Error("undone")
  })
  await expect(failing).rejects.toThrow("undone")
  const input = { name: "a" }
  const ids = await db.transaction((tx) =>
    Promise.all(
      ["a", "a", "b"].map((name) =>
        tx
          .in(users)
          .create(Object.assign(input, { name }))
          .then(
            ({ id }) => id,
            ({ reason }) => reason
          )
      )
    )
  )
  expect(ids).toEqual([1, "taken", 2])
})

test.each(["snapshot", "serializable"] as const)("concurrent creators wait in turn: %s", async (isolation) => {
  await idOf("first")
  let runs = 0
  const created = await Promise.all(
    Array.from({ length: 40 }, (_, n) =>
      n % 2 === 0
        ? db.in(users).create({ name: `u${n}` })
        : world.process().transaction(
            (tx) => {
              runs += 1
              return tx.in(users).create({ name: `u${n}` })
            },
            { isolation }
          )
    )
  )
  expect(created.map(({ id }) => id).sort((a, b) => a - b)).toEqual(Array.from({ length: 40 }, (_, n) => n + 2))
  expect(runs).toBe(20)
})

test("UUIDs ascend within a millisecond, and after the clock steps back", async () => {
  const ids: Array<string> = []
  for (const time of ["2100-01-02", "2100-01-01"]) {
    setSystemTime(new Date(time))
    for (let n = 0; n < 20; n++) ids.push((await db.in(notes).create({ user: "ada" })).id)
  }
  expect((await db.in(notes).list().toArray()).map(([[, id]]) => id)).toEqual(ids)
  expect(Number.parseInt(ids.join("").replaceAll("-", "").slice(0, 12), 16)).toBe(Date.parse("2100-01-02"))
})

test("create takes a ttl, and writes the old form of a reversible migration", async () => {
  const up = ({ title, ...rest }) => ({ ...rest, name: title })
  const down = ({ name, ...rest }) => ({ ...rest, title: name })
  const before = collection("c", { key: [Number], value: unchecked() })
  const after = collection("c", { ...serial, value: user, migrations: [{ up, down }] })
  await db.in(after).create({ name: "Ada" }, { ttl: "1m" })
  expect(await db.in(before).get(1)).toEqual({ id: 1, title: "Ada", plan: "free" })
  expect(await db.in(before).expiresIn(1)).toBeGreaterThan(59_000)
})
