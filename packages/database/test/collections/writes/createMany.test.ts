/** `createMany` has the rules of `create` and the limits of `insertMany`. */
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

const user = z.object({ id: z.any(), name: z.string(), plan: z.string().default("free") })
const define = (generate, value = user, options = {}) =>
  collection("users", {
    key: [generate === "uuidv7" ? String : Number],
    keyFields: ["id"],
    generate,
    value,
    ...options
  })
const named = (...names) => names.map((name) => ({ name }))
const idsOf = (rows) => rows.map(({ id }) => id)
const errorOf = (call) =>
  call.then(
    () => undefined,
    (error) => error
  )
const schemas = { synchronous: user, asynchronous: user.refine(async () => true) }

for (const generate of ["serial", "uuidv7"]) {
  for (const [kind, schema] of Object.entries(schemas)) {
    describe(`${generate}, ${kind} schema`, () => {
      test("returns the stored rows in the order of the input, and keeps the order of calls", async () => {
        const users = db.in(define(generate, schema))
        const inputs = named("c", "a", "b")
        const [rows, last] = await Promise.all([users.createMany(inputs.values()), users.create({ name: "d" })])
        expect(rows).toMatchObject(inputs.map((input) => ({ ...input, plan: "free" })))
        expect(await users.list().values()).toEqual([...rows, last])
        expect(inputs).toEqual(named("c", "a", "b"))
        expect(await users.createMany([])).toEqual([])
      })

      test("a refused call writes nothing, even if its transaction commits", async () => {
        const users = define(generate, schema, { unique: ["name"] })
        const first = await db.in(users).create({ name: "a" })
        const refuse = async (scope) => {
          const reasons = []
          for (const bad of [{ name: 1 }, null, { name: "a" }, { name: "b" }, { id: first.id, name: "c" }]) {
            reasons.push((await errorOf(scope.in(users).createMany([{ name: "b" }, bad]))).reason)
          }
          expect(reasons).toEqual(["invalid-value", "invalid-value", "taken", "taken", "exists"])
        }
        await refuse(db)
        await db.transaction(refuse)
        expect(await db.in(users).list().values()).toEqual([first])
        if (generate === "serial") expect(idsOf(await db.in(users).createMany(named("b")))).toEqual([2])
      })
    })
  }

  test(`${generate}: applies onWrite, ttl and a reversible migration`, async () => {
    const older = db.in(define(generate, unchecked()))
    await older.create({ title: "old" })
    const up = ({ title, ...row }) => ({ ...row, name: title })
    const down = ({ name, ...row }) => ({ ...row, title: name })
    const users = db.in(
      define(generate, user, { migrations: [{ up, down }], onWrite: (row) => ({ ...row, plan: "paid" }) })
    )
    const [{ id, ...row }] = await users.createMany(named("a"), { ttl: "1h" })
    expect(row).toEqual({ name: "a", plan: "paid" })
    expect(await older.get(id)).toEqual({ id, title: "a", plan: "paid" })
    expect(await users.expiresIn(id)).toBeWithin(3_500_000, 3_600_001)
  })

  test(`${generate}: stores the values as they were at the call`, async () => {
    const users = db.in(define(generate, unchecked()))
    const input = { tags: ["a"] }
    const creating = users.createMany([input, input])
    input.tags.push("b")
    await creating
    expect((await users.list().values()).map(({ tags }) => tags)).toEqual([["a"], ["a"]])
  })

  test(`${generate}: refuses a schema that changes the id`, async () => {
    const users = db.in(
      define(generate, user.extend({ id: z.any().transform(() => (generate === "serial" ? 9 : "other")) }))
    )
    expect((await errorOf(users.createMany(named("a")))).message).toContain("has changed the generated id")
  })
}

test.each(Object.keys(schemas))("serial ids pass given and deleted ids: %s schema", async (kind) => {
  const users = db.in(define("serial", schemas[kind]))
  const create = async (...ids) => idsOf(await users.createMany(ids.map((id) => ({ id, name: "a" }))))
  await users.put(3, { id: 3, name: "put" })
  expect(await create(undefined, 10, undefined, 7, undefined)).toEqual([4, 10, 11, 7, 12])
  expect(await create(20, 15)).toEqual([20, 15])
  await users.clear()
  expect(await create(undefined)).toEqual([21])
  expect((await errorOf(create(Number.MAX_SAFE_INTEGER, undefined))).reason).toBe("invalid-key")
})

test("concurrent processes get separate blocks of serial ids", async () => {
  const calls = [db, world.process()].map((one) => one.in(define("serial")).createMany(named("a", "b")))
  expect((await Promise.all(calls)).map(idsOf).map(String).sort()).toEqual(["1,2", "3,4"])
})

test("UUIDs ascend and stay random across draws of random bytes", async () => {
  const users = db.in(define("uuidv7", z.object({ id: z.uuidv7() })))
  const ids = idsOf(await users.createMany(Array(1_030).fill({})))
  expect(ids).toEqual(ids.toSorted())
  expect(new Set(ids.map((id) => id.slice(-12))).size).toBe(ids.length)
})

test("takes the keys from the values without generate, and refuses wrong arguments", async () => {
  const users = db.in(define(undefined, unchecked()))
  const messageOf = async (call) => (await errorOf(call)).message
  expect(idsOf(await users.createMany([{ id: 2 }, { id: 1 }]))).toEqual([2, 1])
  expect((await errorOf(users.createMany([{}]))).reason).toBe("invalid-key")
  expect(await messageOf(users.createMany({ id: 1 }))).toContain("createMany")
  expect(await messageOf(users.createMany(Array(100_001)))).toContain("at most 100000 rows")
  const large = Array(130).fill({ id: 3, bytes: new Uint8Array(2 ** 19) })
  expect(await messageOf(users.createMany(large))).toContain("at most 67108864 bytes")
  const plain = db.in(collection("plain", { key: [Number], value: user }))
  expect(await messageOf(plain.createMany([]))).toContain("needs a collection with keyFields")
})

test("a timeout in the wait for a serial id names that id", async () => {
  const users = define("serial")
  const [holding, release] = [Promise.withResolvers(), Promise.withResolvers()]
  const long = db.transaction(async (tx) => {
    holding.resolve(await tx.in(users).createMany(named("a")))
    await release.promise
  })
  await holding.promise
  const error = await errorOf(db.transaction((tx) => tx.in(users).create({ name: "b" }), { timeoutMs: 500 }))
  release.resolve()
  await long
  expect(error.message).toContain("the serial id of users stayed locked")
})

test.each(["serial", "uuidv7"])("%s: a generator may reuse its object", async (generate) => {
  const reusing = function* (row = {}) {
    for (const name of "abc") yield Object.assign(row, { name })
  }
  expect(await db.in(define(generate)).createMany(reusing())).toMatchObject(named("a", "b", "c"))
})

test.each([false, true])(
  "a transform that changes its input gets a copy in each attempt (fresh: %p)",
  async (fresh) => {
    const transaction = async (body, options) => {
      const aborted = new Error("first attempt")
      const first = world.store.transaction(async (txn) => {
        await body(txn)
        throw aborted
      })
      expect(await errorOf(first)).toBe(aborted)
      return world.store.transaction(body, options)
    }
    let added = 0
    const tags = z.any().transform((given) => (given.includes("x") ? given : given.push("x") && ++added && given))
    const users = world.process({}, { transaction }).in(define("serial", user.extend({ tags })))
    await users.createMany([{ name: "a", tags: [] }], { fresh })
    expect([...(await users.get(1)).tags, added]).toEqual(["x", 2])
  }
)

describe.each(["serial", "uuidv7"])("the position of a bad input with %s ids", (generate) => {
  const [own, stored] = generate === "serial" ? [70, 50] : ["own", "stored"]
  const onWrite = (row) => (row.name === "lost" ? undefined : row)
  const badInputs = [
    ["invalid-value", { name: 1 }],
    ["invalid-value", null],
    ["invalid-value", { name: "lost" }],
    ["invalid-value", { name: "long".repeat(5_000) }],
    ["invalid-key", { id: true, name: "c" }],
    ["taken", { name: "a" }],
    ["taken", { name: "stored" }],
    ["exists", { id: own, name: "c" }],
    ["exists", { id: stored, name: "c" }]
  ]

  test.each(Object.entries(schemas))("%s schema", async (_, schema) => {
    const users = define(generate, schema, { unique: ["name"], onWrite })
    await db.in(users).create({ id: stored, name: "stored" })
    for (const [reason, bad] of badInputs) {
      const create = (scope) => scope.in(users).createMany([{ id: own, name: "a" }, { name: "b" }, bad, { name: "d" }])
      for (const error of [await errorOf(create(db)), await errorOf(db.transaction(create))]) {
        expect(error.message).toEndWith(" (at index 2 of the input)")
        expect([error.reason, error.position]).toEqual([reason, 2])
      }
    }
    expect(await db.in(users).count()).toBe(1)
  })
})

test("the other calls with many rows name the index of an input without a valid key", async () => {
  const notes = db.in(collection("notes", { key: [String], value: unchecked() }))
  const calls = [undefined, "long".repeat(5_000)].flatMap((key) => [
    notes.putMany([
      ["a", 1],
      [key, 1]
    ]),
    notes.insertMany([["a", 1], key]),
    notes.getMany(["a", key]),
    notes.deleteMany(["a", key])
  ])
  for (const error of await Promise.all(calls.map(errorOf))) expect(error.message).toContain("at index 1 of the input")
})
