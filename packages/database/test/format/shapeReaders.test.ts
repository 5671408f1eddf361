import { afterEach, beforeEach, expect, test } from "bun:test"
import { inspect } from "node:util"
import * as fc from "fast-check"
import { ciOrHunt } from "../../../../scripts/sample.ts"
import { decodePlain, longBytesMax, notPlain } from "../../src/format/decodePlain.ts"
import { addReader, firstFieldOf, forgetShapes, objectsPerReader, readersMax } from "../../src/format/objectShapes.ts"
import { encodeExactly } from "../../src/format/values.ts"

beforeEach(forgetShapes)
afterEach(forgetShapes)

const encoded = (value) => new Uint8Array(encodeExactly(value))
const decode = (bytes) => decodePlain(bytes, 0, bytes.length, longBytesMax)
const printed = (bytes) => inspect(decode(bytes), { depth: null, maxArrayLength: null, maxStringLength: null })

/** Returns the last field of the row's shape. No other shape may have as many fields. */
const learnShape = (row) => {
  const [bytes, size] = [encoded(row), Object.keys(row).length]
  for (let i = 0; i < 5_000 && firstFieldOf(size) === undefined; i++) decode(bytes)
  let last = firstFieldOf(size)
  while (last.next !== undefined) last = last.next
  return last
}
const hasReader = (row) => firstFieldOf(Object.keys(row).length)?.read !== undefined
const learnReader = (row): boolean => {
  learnShape(row).objectsUntilReader = 1
  decode(encoded(row))
  return hasReader(row)
}

const names = fc.constantFrom("", "a", "ab", "abc", "abcd", "abd", "0", "10", "größe", '":1}//', "n".repeat(24))
const leaves = fc.oneof(
  fc.constantFrom(0, 1, 23, 24, 255, 256, 1_100).map((length) => "x".repeat(length)),
  fc.constantFrom(0, 23, 24, 255, 256, 65_535, 65_536, -1, 1.5),
  fc.constantFrom("é", "abcdé", null, undefined, true, 5n, new Date(1_500), Uint8Array.of(1), [1, "a"])
)
const rows = fc.dictionary(names, leaves, { minKeys: 1, maxKeys: 5, noNullPrototype: true })

test("a reader answers as the general decoder, for other types, other names, damage and truncation", async () => {
  await fc.assert(
    fc.property(rows, leaves, (row, other) => {
      const whole = encoded(row)
      const inputs = Object.keys(row).flatMap((name) => [other, row].map((part) => encoded({ ...row, [name]: part })))
      for (let at = 0; at < Math.min(whole.length, 50); at++)
        inputs.push(whole.with(at, whole[at] + 1), whole.with(at, whole[at] ^ 0x80), whole, whole.subarray(0, -1 - at))
      const expected = inputs.map((bytes) => {
        forgetShapes()
        return printed(bytes)
      })
      forgetShapes()
      expect(learnReader(row)).toBe(true)
      expect(inputs.map(printed)).toEqual(expected)
    }),
    { numRuns: ciOrHunt(20, 80) }
  )
})

test("after a reader's first field, a repeated name counts last, and __proto__ is left to the library", () => {
  expect(learnReader({ a: 1, b: 2 })).toBe(true)
  expect(decode(Uint8Array.of(0xa2, 0x61, 0x61, 1, 0x61, 0x61, 2))).toStrictEqual({ a: 2 })
  expect(decode(Uint8Array.of(0xa2, 0x61, 0x61, 1, 0x69, ...Buffer.from("__proto__"), 0xa0))).toBe(notPlain)
})

test("a row does not change when its source or the decoder's buffer is reused", () => {
  const row = { text: "a text that is long enough to be a slice", bytes: new Uint8Array(100).fill(7) }
  expect(learnReader(row)).toBe(true)
  const source = encoded(row)
  const kept = decode(source)
  decode(source.fill(0))
  expect(kept).toStrictEqual(row)
})

test("a reader is compiled only after many rows, and its code has no stored text", () => {
  const row = { secretName: "secretValue", secretNumber: 1 }
  const bytes = encoded(row)
  learnShape(row)
  for (let i = 1; i < objectsPerReader; i++) decode(bytes)
  expect(hasReader(row)).toBe(false)
  decode(bytes)
  expect(hasReader(row)).toBe(true)
  expect(String(firstFieldOf(2).read)).not.toContain("secret")
})

test("the number of readers has a bound, and starts again when the shapes are forgotten", () => {
  const rowOf = (size) => Object.fromEntries(Array.from({ length: size }, (_, i) => [`f${i}`, i]))
  for (let size = 1; size <= readersMax + 1; size++) expect(learnReader(rowOf(size))).toBe(size <= readersMax)
  forgetShapes()
  expect(learnReader(rowOf(1))).toBe(true)
})

test("a shape gets its reader although a newer shape begins with the same name", () => {
  const row = { a: 1, b: 2 }
  const other = { a: 3, c: 4 }
  const last = learnShape(row)
  for (let i = 0; i < 5_000 && firstFieldOf(2).next === last; i++) decode(encoded(other))
  expect(firstFieldOf(2).next.alternative).toBe(last)
  last.objectsUntilReader = 1
  decode(encoded(row))
  expect(hasReader(row)).toBe(true)
  expect([row, other].map(encoded).map(decode)).toStrictEqual([row, other])
})

test("a forgotten shape gives no reader to the shape that has taken its place", () => {
  const forgotten = learnShape({ a: 1, b: 2 })
  forgetShapes()
  const row = { a: 1, c: 2 }
  learnShape(row)
  addReader({}, forgotten, [1, 2])
  expect(hasReader(row)).toBe(false)
})
