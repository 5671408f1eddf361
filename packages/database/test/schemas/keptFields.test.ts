/**
 * Each sequence of calls in which an older program must keep what a newer one has stored, without being refused. The
 * tests inspect only stored values, so they also hold for the previous release.
 */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { type } from "arktype"
import { Schema as S } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { collection, type Database, open, queue, UnrecoverableError, unchecked } from "../../../reefkv/src/index.ts"

let db: Database
beforeEach(async () => {
  db = await open({ onEvent: () => {} })
})
afterEach(() => db.close())

const ofZod = (object, name = z.string()) =>
  object({ name, address: object({ city: z.string() }), lines: z.array(object({ n: z.number() })) })
const ofValibot = () =>
  v.object({ name: v.string(), address: v.object({ city: v.string() }), lines: v.array(v.object({ n: v.number() })) })
const ofEffect = () =>
  S.toStandardSchemaV1(
    S.Struct({ name: S.String, address: S.Struct({ city: S.String }), lines: S.Array(S.Struct({ n: S.Number })) })
  )
const ofArktype = () => type({ name: "string", address: { city: "string" }, lines: type({ n: "number" }).array() })
const later = z.string().refine(async () => true)
const libraries = Object.entries({
  zod: () => ofZod(z.object),
  "strict zod": () => ofZod(z.strictObject),
  "asynchronous zod": () => ofZod(z.object, later),
  "zod with a transform": () => ofZod(z.object).transform((row) => ({ ...row })),
  valibot: ofValibot,
  arktype: ofArktype,
  Effect: ofEffect,
  "another library": () => ({ "~standard": { ...ofZod(z.object)["~standard"], vendor: "other" } })
})

const ada = { name: "Ada", plan: "paid", address: { city: "Oslo", country: "NO" }, lines: [{ n: 1, gift: true }] }
const renamed = (row) => ({ ...row, name: "Eve" })
const moved = (row) => ({
  ...row,
  address: { ...row.address, city: "Bodø" },
  lines: row.lines.map((line) => ({ ...line, n: 2 }))
})
const picked = ({ address, lines }) => ({ name: "Eve", address, lines })
const define = (value, options = {}, name = "users") => collection(name, { key: [Number], value, ...options })

/** The calls on a table whose row 1 is `ada`, and the value that the row must have afterwards. */
const rowSequences = Object.entries({
  patch: [(users) => users.patch(1, { name: "Eve" }), renamed(ada)],
  "patch with a spread object": [
    async (users) => users.patch(1, { address: moved(await users.get(1)).address }),
    { ...moved(ada), lines: ada.lines }
  ],
  "update with spreads": [(users) => users.update(1, moved), moved(ada)],
  "update without a spread": [(users) => users.update(1, picked), renamed(ada)],
  "update in place": [(users) => users.update(1, (row) => Object.assign(row, { name: "Eve" })), renamed(ada)],
  upsert: [(users) => users.upsert(1, moved), moved(ada)],
  "update of a list": [(users) => users.list().update(moved), moved(ada)],
  "patch of a list": [(users) => users.list().patch({ name: "Eve" }), renamed(ada)],
  "put of the object": [
    async (users) => users.put(1, Object.assign(await users.get(1), { name: "Eve" })),
    renamed(ada)
  ],
  "put of a spread": [async (users) => users.put(1, renamed(await users.get(1))), renamed(ada)],
  "put of nested spreads": [async (users) => users.put(1, moved(await users.get(1))), moved(ada)],
  "put after JSON": [async (users) => users.put(1, moved(JSON.parse(JSON.stringify(await users.get(1))))), moved(ada)],
  "put of a newer program's JSON": [(users) => users.put(1, moved(structuredClone(ada))), moved(ada)],
  "put of an update's result": [async (users) => users.put(1, moved(await users.update(1, (row) => row))), moved(ada)],
  "putMany of a list": [
    async (users) => users.putMany((await users.list().toArray()).map(([key, row]) => [key, moved(row)])),
    moved(ada)
  ]
})

describe.each(libraries)("%s", (library, schemaOf) => {
  test.each(rowSequences)("%s", async (_, [calls, expected]) => {
    for (const [i, options] of [{}, { index: ["name"] }, { onWrite: (value) => value }].entries()) {
      const [users, raw] = [define(schemaOf(), options, `users${i}`), db.in(define(unchecked(), options, `users${i}`))]
      for (const write of [() => calls(db.in(users)), () => db.transaction((tx) => calls(tx.in(users)))]) {
        await raw.put(1, ada)
        await write()
        expect(await raw.get(1)).toEqual(expected)
      }
    }
  })

  test("load, copyFrom, and a definition that is built anew", async () => {
    const [users, raw] = [db.in(define(schemaOf())), (name) => db.in(define(unchecked(), {}, name))]
    await raw().put(1, ada)
    await raw().put(2, ada)
    await users.load([[1, moved(await users.get(1))]], { overwrite: true })
    await db.in(define(schemaOf())).put(2, renamed(await users.get(2)))
    await db.in(define(schemaOf(), {}, "copy")).copyFrom(users)
    expect(await raw("copy").list().values()).toEqual([moved(ada), renamed(ada)])
  })

  // For a schema of another library, only a stored row shows which nested fields are undeclared.
  if (library !== "another library")
    test("a copy under another key keeps the nested objects of a read", async () => {
      await db.in(define(unchecked())).put(1, ada)
      const users = db.in(define(schemaOf()))
      await users.insert(2, picked(await users.get(1)))
      expect(await db.in(define(unchecked())).get(2)).toEqual(picked(ada))
    })

  const raw = (name) => db.in(queue(name, { value: unchecked() }))
  const valuesOf = async (listed) => (await Array.fromAsync(listed)).map(({ value }) => value)
  /** Runs `handle` for one message `ada`. */
  const handled = async (jobs, handle) => {
    await raw("jobs").send(ada)
    const { promise, reject, resolve } = Promise.withResolvers()
    const consumer = db.in(jobs).consume((job) => handle(job).then(resolve, reject))
    await promise
    await consumer.stop()
  }

  test("a job sends its value on, or runs again", async () => {
    const schema = schemaOf()
    const [jobs, next] = [queue("jobs", { value: schema }), queue("next", { value: schema })]
    await handled(jobs, async ({ again, value }) => {
      await db.in(next).send(value)
      await db.in(next).send(moved(value))
      await db.transaction((tx) => tx.in(next).send(renamed(value)))
      await db.in(next).send({ name: "Bob", address: { city: "Rome" }, lines: [] })
      await db.in(next).repeat("daily", moved(value), { cron: "0 0 1 1 *" })
      await again(moved(value), { delay: "1h" })
    })
    const bob = { name: "Bob", address: { city: "Rome" }, lines: [] }
    expect(await valuesOf(raw("next").waiting())).toEqual([ada, moved(ada), renamed(ada), bob])
    expect(await valuesOf(await raw("next").repeating())).toEqual([moved(ada)])
    expect(await valuesOf(raw("jobs").delayed())).toEqual([moved(ada)])
  })

  test("a dead letter or a listed message is sent again, and a schedule is set again", async () => {
    const jobs = db.in(queue("jobs", { value: schemaOf() }))
    await raw("jobs").send(ada)
    const started = Promise.withResolvers()
    const consumer = jobs.consume(() => {
      started.resolve()
      throw new UnrecoverableError("no")
    })
    await started.promise
    await consumer.stop()
    await jobs.send((await valuesOf(jobs.dead()))[0])
    await jobs.send((await valuesOf(jobs.waiting()))[0])
    expect(await valuesOf(raw("jobs").waiting())).toEqual([ada, ada])
    await raw("jobs").repeat("daily", ada, { cron: "0 0 1 1 *" })
    await jobs.repeat("daily", (await valuesOf(await jobs.repeating()))[0], { cron: "0 0 2 1 *" })
    expect(await valuesOf(await raw("jobs").repeating())).toEqual([ada])
  })
})

test.each(["serial", "uuidv7"])(
  "create refuses a row with a hidden field under a new %s id, and keeps the nested fields of a copy",
  async (generate) => {
    const [key, id] = generate === "serial" ? [[Number], 9] : [[String], "a"]
    const tableOf = (value) => db.in(collection("users", { key, value, keyFields: ["id"], generate }))
    const users = tableOf(ofZod(z.object).extend({ id: z.number().or(z.string()).optional() }))
    await tableOf(unchecked()).put(id, { ...ada, id })
    const row = await users.get(id)
    delete row.id
    await expect(users.create(row)).rejects.toMatchObject({ field: "plan" })
    await expect(users.createMany([row])).rejects.toMatchObject({ field: "plan" })
    await tableOf(unchecked()).delete(id)
    await users.create({ ...row })
    await users.createMany([{ ...row }])
    const copy = { ...ada, plan: undefined, id: expect.anything() }
    expect(await tableOf(unchecked()).list().values()).toEqual([copy, copy])
  }
)
