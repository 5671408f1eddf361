/** Reads omit the top-level fields that the schema does not declare, and writes keep them. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { type } from "arktype"
import { Schema as S } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { collection, type Database, open, queue, unchecked } from "../../../reefkv/src/index.ts"

let db: Database
beforeEach(async () => {
  db = await open()
})
afterEach(() => db.close())

const define = (value, options = {}) => collection("users", { key: [Number], value, ...options })
const raw = (options = {}) => db.in(define(unchecked(), options))
const user = z.object({ name: z.string() })
const ada = { name: "Ada" }
const stored = { ...ada, token: "secret" }

describe.each(
  Object.entries({
    zod: user,
    "strict zod": user.strict(),
    "an asynchronous transform": user.transform(async (row) => row),
    "a union": z.union([user, z.object({ id: z.number() })]),
    valibot: v.object({ name: v.string() }),
    "deleting arktype": type({ "+": "delete", name: "string" }),
    Effect: S.toStandardSchemaV1(S.Struct({ name: S.String })),
    "another library": { "~standard": { ...user["~standard"], vendor: "other" } }
  })
)("%s", (_, schema) => {
  test("no read and no callback of a write gets the field", async () => {
    const options = { unique: ["name"] }
    const definition = define(schema, options)
    const users = db.in(definition)
    await raw(options).put(1, stored)
    const seen = []
    const noted = (row) => seen.push(row) && row
    seen.push(
      await users.get(1),
      (await users.getBy("name", "Ada"))[1],
      ...(await users.getMany([[1]])),
      ...(await users.list({ where: noted }).values()),
      ...(await users.by("name", "Ada").values()),
      ...(await users.find({ name: "Ada" }).values()),
      await users.update(1, noted),
      await users.upsert(1, noted),
      await users.patch(1, ada),
      await db.transaction((tx) => tx.in(definition).get(1)),
      (await users.join([{ id: 1 }], { on: "id", as: "user" }))[0].user
    )
    await users.list().update(noted)
    await users.list().sum((row) => noted(row) && 1)
    await users.list().groupBy((row) => noted(row) && { all: true })
    await users.list({ sort: [(row) => noted(row).name] }).keys()
    expect(seen).toStrictEqual(Array(18).fill(ada))
    expect(await raw(options).get(1)).toEqual(stored)
  })

  test("the field follows the object of a read to no other collection or queue", async () => {
    await raw().put(1, stored)
    const row = await db.in(define(schema)).get(1)
    for (const [i, value] of [
      schema,
      user.loose(),
      user.extend({ token: z.string().optional() }),
      unchecked()
    ].entries()) {
      const tableOf = (own) => db.in(collection(`other${i}`, { key: [Number], value: own }))
      await tableOf(value).put(1, row)
      await tableOf(value).insert(2, row)
      await tableOf(value).upsert(3, () => row)
      await tableOf(value).update(1, () => row)
      expect(await tableOf(unchecked()).list().values()).toStrictEqual([ada, ada, ada])
      await db.in(queue("jobs", { value })).send(row)
    }
    const waiting = db.in(queue("jobs", { value: unchecked() })).waiting()
    expect(await Array.fromAsync(waiting, ({ value }) => value)).toStrictEqual(Array(4).fill(ada))
  })

  test("the object of a read is refused at another key, unless the write is fresh", async () => {
    const rows = [stored, { name: "Eve" }]
    await raw().putMany(rows.map((row, key) => [key, row]))
    const users = db.in(define(schema))
    const [row] = await users.list().values()
    for (const write of [
      () => users.put(1, row),
      () => users.insert(2, row),
      () => users.putMany([[2, row]]),
      () => users.insertMany([[2, row]]),
      () => users.load([[1, row]], { overwrite: true }),
      () => users.update(1, () => row),
      () => users.upsert(2, () => row),
      () => users.list().update(() => row),
      async () => users.put(1, await users.patch(0, ada)),
      () => raw().put(1, row)
    ])
      await expect(write()).rejects.toMatchObject({ reason: "invalid-value", field: "token" })
    await users.put(0, row)
    await users.update(0, () => row)
    expect(await raw().list().values()).toEqual(rows)
    await users.put(1, row, { fresh: true })
    await users.put(2, { ...row })
    expect(await raw().list().values()).toEqual([stored, ada, ada])
  })

  test("the object of a read does not bring back a field that was removed since", async () => {
    await raw().put(1, stored)
    const users = db.in(define(schema))
    const row = await users.get(1)
    await raw().put(1, ada)
    await users.put(1, row)
    expect(await raw().get(1)).toStrictEqual(ada)
  })

  test("an onWrite that rebuilds its value keeps the field", async () => {
    await raw().put(1, stored)
    await db.in(define(schema, { onWrite: ({ name }) => ({ name }) })).patch(1, { name: "Eve" })
    expect(await raw().get(1)).toEqual({ ...stored, name: "Eve" })
  })

  test("a put of a new object keeps the field, unless it is fresh or sets the field to undefined", async () => {
    const users = db.in(define(schema))
    const after = async (write) => {
      await raw().put(1, stored)
      await write({ name: "Eve" })
      return (await raw().get(1)).token
    }
    expect(await after((eve) => users.put(1, eve))).toBe("secret")
    expect(await after((eve) => users.putMany([[1, eve]]))).toBe("secret")
    expect(await after((eve) => users.load([[1, eve]], { overwrite: true }))).toBe("secret")
    expect(await after((eve) => users.put(1, eve, { fresh: true }))).toBeUndefined()
    expect(await after((eve) => users.put(1, { ...eve, token: undefined }))).toBeUndefined()
    expect(await after((eve) => users.delete(1).then(() => users.put(1, eve)))).toBeUndefined()
  })
})

test("onWrite may remove a new value that a loose schema has passed on", async () => {
  await raw().put(1, stored)
  const users = db.in(define(type({ name: "string" }), { onWrite: ({ name }) => ({ name }) }))
  await users.put(1, { ...ada, token: "unchecked input" })
  expect(await raw().get(1)).toEqual(ada)
})

test("a value without fields is stored as it is", async () => {
  await raw().put(1, Number.NaN)
  await db.in(define(z.nan())).put(2, Number.NaN)
  expect(await raw().list().values()).toEqual([Number.NaN, Number.NaN])
})

test("watches and live queries omit the field", async () => {
  const users = define(user)
  await raw().put(1, stored)
  for await (const rows of db.live((snapshot) => snapshot.in(users).list().values())) {
    expect(rows).toEqual([ada])
    break
  }
  const changes = db.in(users).watch()
  const next = changes[Symbol.asyncIterator]().next()
  await changes.ready
  await raw().put(2, stored)
  expect((await next).value.value).toEqual(ada)
})

test("a computed field is returned, also by createMany with an asynchronous schema", async () => {
  const value = user.extend({ id: z.number() }).transform(async (row) => ({ ...row, size: row.name.length }))
  const users = db.in(define(value, { keyFields: ["id"] }))
  const row = { ...ada, id: 1, size: 3 }
  expect(await users.createMany([{ ...ada, id: 1 }])).toEqual([row])
  await raw().put(1, { ...row, token: "secret" })
  expect(await users.get(1)).toEqual(row)
})

test("loose objects, nested objects and messages hide only what a drop names", async () => {
  await raw().put(1, { ...stored, address: { fax: "1" } })
  for (const schema of [user.loose(), type({ name: "string" }), unchecked()])
    expect((await db.in(define(schema)).get(1)).token).toBe("secret")
  const nested = user.extend({ address: z.object({}) })
  expect(await db.in(define(nested)).get(1)).toEqual({ ...ada, address: { fax: "1" } })
  const dropping = define(nested, { migrations: [{ drop: ["address.fax"] }] })
  expect(await db.in(dropping).get(1)).toEqual({ ...ada, address: {} })

  await db.in(queue("jobs", { value: unchecked() })).send(stored)
  const waiting = (options) =>
    Array.fromAsync(db.in(queue("jobs", { value: user, ...options })).waiting(), ({ value }) => value)
  expect([await waiting({}), await waiting({ migrations: [{ drop: ["token"] }] })]).toEqual([[stored], [ada]])
})

test("a put keeps the field that a newer program has stored since the read", async () => {
  const users = db.in(define(user))
  await raw().put(1, stored)
  const row = await users.get(1)
  await raw().put(1, { ...stored, token: "newer", plan: "paid" })
  await users.put(1, { ...row })
  expect(await raw().get(1)).toEqual({ ...stored, token: "newer", plan: "paid" })
})

test("a row that is nested in another value does not reveal its field there", async () => {
  await raw().put(1, stored)
  const teams = db.in(collection("teams", { key: [Number], value: z.object({ members: z.array(user) }) }))
  await teams.put(1, { members: [{ name: "Bob", role: "surplus" }, await db.in(define(user)).get(1)] })
  expect(await teams.get(1)).toEqual({ members: [{ name: "Bob" }, ada] })
})

test.each([
  ["put", (users, rows) => Promise.all(rows.map(([key, row]) => users.put(key, row)))],
  ["update", (users, rows) => Promise.all(rows.map(([key, row]) => users.update(key, () => row)))],
  ["putMany", (users, rows) => users.putMany(rows)]
])("a swap with %s is refused if either row has a hidden field", async (_, write) => {
  const plain = { name: "Eve", address: {} }
  const Users = define(user.extend({ address: z.object({}) }))
  for (const other of [plain, { ...plain, plan: "paid" }]) {
    const rows = [{ ...stored, address: {} }, other]
    await raw().putMany(rows.map((row, key) => [key, row]))
    const swapping = db.transaction(async (tx) => {
      const [first, second] = await tx.in(Users).getMany([0, 1].map((key) => [key]))
      await write(tx.in(Users), [
        [0, second],
        [1, first]
      ])
    })
    await expect(swapping).rejects.toThrow("was read at another key")
    expect(await raw().list().values()).toEqual(rows)
  }
})

test("a row with undeclared nested fields can replace another row, unless that has a hidden field", async () => {
  const rows = [
    { ...ada, address: { fax: "1" } },
    { name: "Bob", address: { zip: "2" } },
    { ...stored, address: {} }
  ]
  await raw().putMany(rows.map((row, key) => [key, row]))
  const users = db.in(define(user.extend({ address: z.object({}) })))
  const [first, second] = await users.list().values()
  await users.putMany([
    [0, second],
    [1, first]
  ])
  await expect(users.put(2, first)).rejects.toMatchObject({ field: "token" })
  await expect(users.update(2, () => first)).rejects.toMatchObject({ field: "token" })
  expect(await raw().list().values()).toEqual([rows[1], rows[0], rows[2]])
})

test("a row that is put back at its own key keeps a field that was added since the read", async () => {
  const users = db.in(define(user, { unique: ["name"] }))
  const all = raw({ unique: ["name"] })
  for (const read of [
    () => users.get(1),
    async () => (await users.getBy("name", "Ada"))[1],
    async () => (await users.list().values())[0]
  ]) {
    await all.put(1, stored)
    const row = await read()
    await all.put(1, { ...stored, plan: "paid" })
    await users.put(1, row)
    expect(await all.get(1)).toEqual({ ...stored, plan: "paid" })
  }
})
