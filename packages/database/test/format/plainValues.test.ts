import { expect, test } from "bun:test"
import * as fc from "fast-check"
import { Copier } from "../../src/format/Copier.ts"
import { decodePlain } from "../../src/format/decodePlain.ts"
import { encodePlain } from "../../src/format/encodePlain.ts"
import { encodeValue } from "../../src/format/values.ts"

test("a plain date gets the bytes of the library", async () => {
  const dates = [...(await fc.sample(fc.date(), { numRuns: 1_000 })), new Date(-1), new Date(1_000), new Date(-1_000)]
  const plain = dates.filter((date) => encodePlain(date) !== undefined)
  expect(plain.length).toBeGreaterThan(400)
  for (const date of plain) expect(encodePlain(date)).toEqual(encodeValue(new Copier().copy(date)))
})

test("a date is not plain if it has more than its time, or no time", () => {
  const others = [
    Object.assign(new Date(1), { a: 1 }),
    new (class extends Date {})(1),
    Object.create(Date.prototype),
    new Date(Number.NaN)
  ]
  for (const date of others) expect(encodePlain(date)).toBeUndefined()
})

test("names with one hash, and text with a byte order mark, are decoded as they were written", () => {
  const value = { Aa: 1, BB: 2, "C#": 3, Ab: 4, "\ufeffé": "\ufefftext" }
  for (let i = 0; i < 3; i++) expect(decodePlain(encodeValue(value))).toEqual(value)
})
