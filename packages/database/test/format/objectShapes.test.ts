import { expect, spyOn, test } from "bun:test"
import { inspect } from "node:util"
import { Decoder } from "cbor-x/decode"
import * as fc from "fast-check"
import { decodePlain, longBytesMax, notPlain } from "../../src/format/decodePlain.ts"
import {
  alternativesMax,
  firstFieldOf,
  shapeFieldsMax,
  shapeNameBytesMax,
  shapesMax
} from "../../src/format/objectShapes.ts"
import { decodeValue, decodeValueAt, encodeExactly } from "../../src/format/values.ts"

const library = new Decoder({ useRecords: false, mapsAsObjects: true, copyBuffers: true })
const encoded = (value) => new Uint8Array(encodeExactly(value))
/** Shows the order of keys, prototypes and -0. */
const printed = (value) => inspect(value, { depth: null, maxArrayLength: null, maxStringLength: null })
const decodeLong = (bytes) => decodePlain(bytes, 0, bytes.length, longBytesMax)

const isCompiled = (names: Array<string>): boolean => {
  let field = { next: firstFieldOf(names.length), create: undefined }
  for (const [i, name] of names.entries()) {
    let next = field.next
    while (next !== undefined && next.names[i] !== name) next = next.alternative
    if (next === undefined) return false
    field = next
  }
  return field.create !== undefined
}
const compiledAfter = (field): number =>
  field === undefined
    ? 0
    : Number(field.create !== undefined) + compiledAfter(field.next) + compiledAfter(field.alternative)
const objectOf = (names: Array<string>) => Object.fromEntries(names.map((name, i) => [name, i]))

/** Decodes objects with these names until their shape is compiled. */
const learn = (names: Array<string>): boolean => {
  const bytes = encoded(objectOf(names))
  for (let i = 0; i < 40 && !isCompiled(names); i++) for (let j = 0; j < 64; j++) decodeValue(bytes)
  return isCompiled(names)
}
const learnAllIn = (value): void => {
  if (typeof value !== "object" || value === null) return
  if (value.constructor === Object && Object.keys(value).length > 0) expect(learn(Object.keys(value))).toBe(true)
  if (value.constructor === Object || Array.isArray(value)) for (const part of Object.values(value)) learnAllIn(part)
}

const oddNames = [
  "",
  "0",
  "10",
  "4294967295",
  "-1",
  "a b",
  "größe",
  "😀",
  '"',
  "\\",
  "\n",
  "\u2028",
  "\u2029",
  "*/",
  '":1}//'
]
// Few names, so that shapes share their first ones. They have each length modulo 4, and both forms of a head.
const names = fc.constantFrom("a", "ab", "abc", "abcd", "abcde", "abd", "n".repeat(23), "n".repeat(24), ...oddNames)
const texts = fc
  .oneof(
    fc.string(),
    fc.string({ unit: "binary" }),
    fc.nat(1_500).map((length) => "0123456789".repeat(150).slice(0, length))
  )
  .filter((text) => !/[\ufeff\ufffd]/.test(text))
const { row: rows } = fc.letrec((tie) => ({
  row: fc.dictionary(names, tie("value"), { minKeys: 1, maxKeys: 4, noNullPrototype: true }),
  value: fc.oneof(
    { maxDepth: 2 },
    fc.oneof(
      texts,
      fc.integer({ min: -(2 ** 32), max: 2 ** 32 }),
      fc.double(),
      fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n }),
      fc.date({ min: new Date("1000-01-01"), max: new Date("9999-01-01"), noInvalidDate: true }),
      fc.uint8Array(),
      fc.constantFrom(true, false, null, undefined, -0, 23, 24, 256, 65_536, -25, new Date(1_000))
    ),
    fc.array(tie("value"), { maxLength: 3 }),
    tie("row")
  )
}))

test("rows of compiled shapes, also truncated or damaged, decode as in the library or are left to it", async () => {
  let damagedAndDecoded = 0
  const damages = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 20, maxLength: 20 })
  await fc.assert(
    fc.property(rows, damages, (row, changes) => {
      learnAllIn(row)
      const whole = encoded(row)
      expect(printed(decodeLong(whole))).toBe(printed(library.decode(whole)))
      expect(decodeLong(whole)).toStrictEqual(row)
      for (const [position, byte] of changes) {
        // The bytes after a truncated value are still those of the whole one.
        expect(decodePlain(whole, 0, position % whole.length, longBytesMax)).toBe(notPlain)
        const bytes = whole.with(position % Math.min(whole.length, byte % 2 === 0 ? 40 : whole.length), byte)
        const value = decodeLong(bytes)
        if (value === notPlain) continue
        damagedAndDecoded++
        expect(printed(value)).toBe(printed(library.decode(bytes)))
      }
    }),
    { numRuns: 120 }
  )
  expect(damagedAndDecoded).toBeGreaterThan(300)
})

test("a row that leaves a compiled shape at any position keeps all its fields in order", () => {
  const known = ["first", "second", "third"]
  expect(learn(known)).toBe(true)
  for (const position of known.keys()) {
    for (const other of ["other", known[position].slice(0, -1), `${known[position].slice(0, -1)}x`]) {
      const row = objectOf(known.with(position, other))
      expect(printed(decodeValue(encoded(row)))).toBe(printed(row))
    }
  }
})

test("any name is only a name in generated code", () => {
  expect(learn(Object.keys(objectOf(oddNames)))).toBe(true)
  expect(printed(decodeValue(encoded(objectOf(oddNames))))).toBe(printed(objectOf(oddNames)))
})

test.each([
  ["__proto__", [0xa1, 0x69, ...Buffer.from("__proto__"), 0xa1, 0x61, 0x61, 1]],
  ["an inherited name", [0xa1, 0x68, ...Buffer.from("toString"), 1]],
  ["a lone surrogate", [0xa1, 0x63, 0xed, 0xa0, 0x80, 1]],
  ["a repeated name", [0xa3, 0x61, 0x78, 1, 0x61, 0x79, 2, 0x61, 0x78, 3]],
  ["integer names out of order", [0xa3, 0x61, 0x7a, 1, 0x61, 0x32, 2, 0x61, 0x31, 3]],
  ["a number as a name", [0xa1, 1, 2]],
  ["floats of 16 and 32 bits", [0xa2, 0x61, 0x68, 0xf9, 0x3e, 0, 0x61, 0x73, 0xfa, 0x3d, 0xcc, 0xcc, 0xcd]]
])("a frequent row with %s decodes as in the library", (_, stored) => {
  const bytes = Uint8Array.from(stored)
  for (let i = 0; i < 2_000; i++) decodeValue(bytes)
  expect(printed(decodeValue(bytes))).toBe(printed(library.decode(bytes)))
  expect(Object.getPrototypeOf(decodeValue(bytes))).toBe(Object.prototype)
})

test("nothing is compiled for a few rows, for names that keep changing, or for a shape above the bounds", () => {
  const compile = spyOn(globalThis, "Function")
  try {
    for (let i = 0; i < 50; i++) decodeValue(encoded({ seldom: i }))
    for (let i = 0; i < 20_000; i++) decodeValue(encoded({ [`user-${i}`]: i }))
    expect(learn(Array.from({ length: shapeFieldsMax + 1 }, (_, i) => `f${i}`))).toBe(false)
    expect(learn(["n".repeat(shapeNameBytesMax + 1)])).toBe(false)
    expect(compile).not.toHaveBeenCalled()
  } finally {
    compile.mockRestore()
  }
})

test("new shapes replace old ones within the bounds", () => {
  for (let i = 0; i < 2 * alternativesMax; i++) expect(learn([`day-${i}`])).toBe(true)
  expect(compiledAfter(firstFieldOf(1))).toBeLessThanOrEqual(alternativesMax)
  for (let i = 0; i <= shapesMax; i++)
    expect(learn([`a${i % 9}`, `b${Math.floor(i / 9) % 9}`, `c${Math.floor(i / 81)}`])).toBe(true)
  expect(compiledAfter(firstFieldOf(3))).toBeLessThanOrEqual(shapesMax)
})

test("a value is read from a part of a buffer", () => {
  for (const row of [{ text: "plain" }, { set: new Set([1]) }, { text: "x".repeat(longBytesMax) }]) {
    const bytes = Buffer.concat([Uint8Array.of(1, 2), encoded(row), Uint8Array.of(3)])
    expect(decodeValueAt(bytes, 2, bytes.length - 1)).toStrictEqual(row)
    expect(() => decodeValueAt(bytes, 2, bytes.length)).toThrow("a stored value cannot be read")
  }
})

test("a deeply nested value is left to the library", () => {
  for (const head of [0x81, 0xc1])
    expect(decodeLong(new Uint8Array(longBytesMax).fill(head).with(-1, 0))).toBe(notPlain)
})
