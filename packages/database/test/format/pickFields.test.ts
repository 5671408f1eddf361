import { expect, test } from "bun:test"
import { inspect } from "node:util"
import * as fc from "fast-check"
import { ciOrHunt } from "../../../../scripts/sample.ts"
import { fieldPickerOf } from "../../src/format/pickFields.ts"
import { decodeValue, encodeExactly } from "../../src/format/values.ts"

const names = fc.constantFrom("a", "ab", "b", "", "é", "constructor", 'say "x"', "long".repeat(8))
const leaves = fc.oneof(
  fc.string({ unit: "binary", maxLength: 40 }),
  fc.integer({ min: -(2 ** 32), max: 2 ** 32 }),
  fc.double(),
  fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n }),
  fc.date({ min: new Date("1000-01-01"), max: new Date("9999-01-01"), noInvalidDate: true }),
  fc.uint8Array(),
  fc.constantFrom(true, false, null, undefined, 23, 24, 256, 65_536, -25, new Date(0), "x".repeat(300))
)
const objectsOf = (values) => fc.dictionary(names, values, { noNullPrototype: true })
const plain = objectsOf(fc.oneof(leaves, fc.array(leaves, { maxLength: 3 }), objectsOf(leaves)))
const wanted = fc.array(names, { maxLength: 3 })

const pick = (fields, bytes) => {
  const values = fields.map(() => "of the row before")
  return fieldPickerOf(fields)(bytes, values) ? values : undefined
}
const decoded = (fields, bytes) => {
  const value = decodeValue(bytes)
  return fields.map((name) => (Object.hasOwn(value, name) ? value[name] : undefined))
}

test("the fields of a plain object are those of the decoded value", async () => {
  await fc.assert(
    fc.property(plain, wanted, (value, fields) => {
      const bytes = new Uint8Array(encodeExactly(value))
      expect(pick(fields, bytes)).toStrictEqual(decoded(fields, bytes))
    }),
    { numRuns: ciOrHunt(125, 500) }
  )
})

test("other values, truncated ones and those with surplus bytes are declined", () => {
  for (const value of [7, "a", ["a", 1], new Map([["a", 1]]), { a: 1, b: new Set([1]) }, { a: 1, b: 2n ** 70n }])
    expect([inspect(value), pick(["a"], encodeExactly(value))]).toEqual([inspect(value), undefined])
  const bytes = encodeExactly({ a: 1, b: [1.5, "x".repeat(300), new Date(1), { c: 70_000 }] })
  expect(pick(["a"], bytes)).toEqual([1])
  for (let length = 0; length < bytes.length; length++) expect(pick(["a"], bytes.subarray(0, length))).toBeUndefined()
  expect(pick(["a"], Uint8Array.of(...bytes, 0))).toBeUndefined()
})

test("a name with a lone surrogate is not taken for the replacement character", () => {
  expect(pick(["\ud800"], encodeExactly({ "\ufffd": 1 }))).toBeUndefined()
})

test("with a byte changed, a value is declined or gives the fields of the decoder", () => {
  const whole = new Uint8Array(encodeExactly({ a: 1, b: 2, c: ["x".repeat(24), new Date(1_000), { d: 300 }], e: null }))
  let picked = 0
  for (let at = 0; at < whole.length; at++) {
    for (let byte = at < 12 ? 0 : at % 5; byte < 256; byte += at < 12 ? 1 : 5) {
      const bytes = whole.with(at, byte)
      const values = pick(["a"], bytes)
      // The picker does not look at the types of nested names.
      if (values === undefined || whole[at + 1] === "d".charCodeAt(0)) continue
      picked++
      expect(values).toEqual(decoded(["a"], bytes))
    }
  }
  expect(picked).toBeGreaterThan(1_000)
})
