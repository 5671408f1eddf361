/** A computed field follows its changed input, or the write is refused. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { type } from "arktype"
import { Schema as S, SchemaGetter } from "effect"
import * as v from "valibot"
import { z } from "zod"
import { collection, type Database, open, queue } from "../../../reefkv/src/index.ts"

let db: Database
beforeEach(async () => {
  db = await open()
})
afterEach(() => db.close())

const tableOf = (value) => db.in(collection("items", { key: [Number], value, fresh: false }))
const cents = z.number().transform((euros) => euros * 100)
const line = z.object({ price: cents, count: z.number(), note: z.string().optional() })
let salts = 0
const hashOf = (text: string) => `${text}#${++salts}`

test.each([
  ["a total of 0", 0, 2, (total: number) => total],
  ["a total that a second conversion would repeat", 100, 1, (total: number) => total],
  ["a total that was null", 0, 2, (total: number) => total || null],
  ["a limit that is passed", 1, 10, (total: number) => total > 2_000],
  ["a limit that is missed", 10, 1, (total: number) => total > 2_000]
])("nothing is computed from cents that are converted twice: %s", async (_, from, count, compute) => {
  const table = tableOf(line.transform((row) => ({ ...row, result: compute(row.price * row.count) })))
  await table.put([1], { price: 5, count: from })
  const stored = await table.update([1], (row) => ({ ...row, note: "gift" }))
  await expect(table.update([1], (row) => ({ ...row, count }))).rejects.toThrow("cannot recompute result")
  await expect(table.put([1], { ...stored, count })).rejects.toThrow("cannot recompute result")
  expect(await table.get(1)).toEqual({ price: 500, count: from, note: "gift", result: compute(500 * from) })
  expect((await table.patch([1], { count })).result).toBe(compute(500 * count))
})

test("the total of an element is not computed from cents that are converted twice", async () => {
  const table = tableOf(z.array(line.transform((row) => ({ ...row, total: row.price * row.count }))))
  await table.put([1], [{ price: 5, count: 0 }])
  await expect(table.update([1], ([one]) => [{ ...one, count: 2 }])).rejects.toThrow("cannot recompute 0.total")
})

test("a salt in a field of its own stays with its hash", async () => {
  const user = z.object({ name: z.string(), password: z.string() })
  const table = tableOf(user.transform((row) => ({ ...row, password: hashOf(row.password), salt: salts })))
  await table.put([1], { name: "ada", password: "old" })
  const changed = await table.patch([1], { password: "new" })
  expect(changed.password).toBe(`new#${changed.salt}`)
  expect(await table.patch([1], { name: "bob" })).toEqual({ ...changed, name: "bob" })
})

test("a salted hash follows a password in a nested object", async () => {
  const user = z.object({ login: z.object({ password: z.string() }) })
  const table = tableOf(user.transform(({ login }) => ({ login: {}, hash: hashOf(login.password) })))
  await table.put([1], { login: { password: "old" } })
  expect((await table.patch([1], { login: { password: "new" } })).hash).toStartWith("new#")
})

test("a hash is not hashed again when its function removes another field", async () => {
  const user = z.object({ password: z.string(), captcha: z.string().optional() })
  const table = tableOf(user.transform(({ password }) => ({ password: hashOf(password) })))
  await table.put([1], { password: "old" })
  const stored = await table.get(1)
  expect(await table.update([1], (row) => ({ ...row, captcha: "abc" }))).toEqual(stored)
})

const toCents = (euros: number) => euros * 100
const withFlag = (one) => ({ ...one, free: one.price * one.count >= 2_000 })
const flagged = line.transform(withFlag)
const decoding = (change) => ({ decode: SchemaGetter.transform(change), encode: SchemaGetter.passthrough() })
const ofValibot = v.object({ price: v.pipe(v.number(), v.transform(toCents)), count: v.number() })
const ofEffect = S.Struct({ price: S.Number.pipe(S.decode(decoding(toCents))), count: S.Number })

test.each([
  ["zod", z.object({ x: flagged.optional() })],
  ["valibot", v.object({ x: v.optional(v.pipe(ofValibot, v.transform(withFlag))) })],
  ["arktype", type({ x: type({ price: type("number").pipe(toCents), count: "number" }).pipe(withFlag) })],
  ["Effect", S.toStandardSchemaV1(S.Struct({ x: ofEffect.pipe(S.decodeTo(S.Unknown, decoding(withFlag))) }))]
])("the flag of a nested object is right, or the write is refused: %s", async (_, schema) => {
  const table = tableOf(schema)
  const change = (fields) => table.update([1], ({ x }) => ({ x: { ...x, ...fields } }))
  await table.put([1], { x: { price: 5, count: 10 } })
  expect(await change({ count: 9 })).toEqual({ x: { price: 500, count: 9, free: true } })
  await expect(change({ count: 1 })).rejects.toThrow("cannot recompute x.free")
  expect(await change({ price: 5, count: 1 })).toEqual({ x: { price: 500, count: 1, free: false } })
  await expect(change({ count: 10 })).rejects.toThrow("cannot recompute x.free")
})

test("the flag of an element does not stay stale", async () => {
  const table = tableOf(z.array(flagged))
  await table.put([1], [{ price: 5, count: 10 }])
  await expect(table.update([1], ([one]) => [{ ...one, count: 1 }])).rejects.toThrow("cannot recompute 0.free")
})

const priced = z.object({ name: z.string(), euros: z.number().optional() })

test("a field follows an input that gives the same as no input", async () => {
  const table = tableOf(priced.transform(({ euros, name }) => ({ name, cents: toCents(euros ?? 0) })))
  for (const change of [
    (fields) => table.patch([1], fields),
    (fields) => table.update([1], (row) => ({ ...row, ...fields })),
    async (fields) => table.put([1], { ...(await table.get(1)), ...fields })
  ]) {
    await table.put([1], { name: "tea", euros: 5 })
    await change({ name: "mate" })
    expect(await table.get(1)).toEqual({ name: "mate", cents: 500 })
    await change({ euros: 0 })
    expect(await table.get(1)).toEqual({ name: "mate", cents: 0 })
  }
})

test("a patch is refused if a field may come from a lost input, and does not advise a patch", async () => {
  const input = priced.extend({ captcha: z.string().optional() })
  const table = tableOf(input.transform(({ euros, name }) => ({ name, cents: toCents(euros ?? 0) })))
  await table.put([1], { name: "tea", euros: 5 })
  await expect(table.patch([1], { captcha: "a" })).rejects.toThrow("Pass the original input for such fields. If")
  expect(await table.patch([1], { captcha: "a", euros: 5 })).toEqual({ name: "tea", cents: 500 })
})

test("a job cannot send its message on with a stale flag", async () => {
  const [first, second] = [db.in(queue("first", { value: flagged })), db.in(queue("second", { value: flagged }))]
  const { promise, resolve } = Promise.withResolvers()
  await first.send({ price: 5, count: 10 })
  first.consume(({ value }) => second.send({ ...value, count: 1 }).then(resolve, resolve))
  expect(String(await promise)).toContain("cannot recompute free")
})

test("the rule holds through a reversible migration", async () => {
  const up = ({ n, ...rest }) => ({ ...rest, count: n })
  const down = ({ count, ...rest }) => ({ ...rest, n: count })
  const table = db.in(collection("items", { key: [Number], value: flagged, migrations: [{ up, down }] }))
  await table.put([1], { price: 5, count: 10 })
  await expect(table.update([1], (row) => ({ ...row, count: 1 }))).rejects.toThrow("cannot recompute free")
  await table.patch([1], { count: 1 })
  expect(await table.get(1)).toEqual({ price: 500, count: 1, free: false })
})
