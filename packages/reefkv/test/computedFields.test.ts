/** A computed field follows its changed input, or the write is refused. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { z } from "zod"
import { collection, type Database, open } from "../src/index.ts"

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
  await expect(table.update([1], (row) => ({ ...row, count }))).rejects.toThrow("would compute result")
  await expect(table.put([1], { ...stored, count })).rejects.toThrow("would compute result")
  expect(await table.get(1)).toEqual({ price: 500, count: from, note: "gift", result: compute(500 * from) })
  expect((await table.patch([1], { count })).result).toBe(compute(500 * count))
})

test("the total of an element is not computed from cents that are converted twice", async () => {
  const table = tableOf(z.array(line.transform((row) => ({ ...row, total: row.price * row.count }))))
  await table.put([1], [{ price: 5, count: 0 }])
  await expect(table.update([1], ([one]) => [{ ...one, count: 2 }])).rejects.toThrow("would compute 0.total")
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
