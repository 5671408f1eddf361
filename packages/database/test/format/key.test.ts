import { expect, test } from "bun:test"
import * as fc from "fast-check"
import { type KeyPart, packAny, packKey, problemOf, unpackAny, unpackKey } from "../../src/format/key.ts"
import { packShort, unpackShort } from "../../src/format/packShort.ts"

const numbers = fc.double({ noNaN: true }).map((number) => number + 0)
const strings = fc.string({ unit: "binary" })
const bigints = fc.bigInt({ min: -(2n ** 100n), max: 2n ** 100n })
const keys = fc.tuple(numbers, strings, bigints, fc.boolean(), fc.uint8Array())
const types = ["number", "string", "bigint", "boolean", "bytes"]

const compareParts = (a: KeyPart, b: KeyPart): number => {
  if (a instanceof Uint8Array && b instanceof Uint8Array) return Buffer.compare(a, b)
  // Strings are in the order of their code points, which is that of their UTF-8.
  if (typeof a === "string" && typeof b === "string") return Buffer.compare(Buffer.from(a), Buffer.from(b))
  return a < b ? -1 : a > b ? 1 : 0
}
const compareKeys = (a: ReadonlyArray<KeyPart>, b: ReadonlyArray<KeyPart>): number => {
  for (const [index, part] of a.entries()) {
    const other = b[index]
    const order = other === undefined ? 1 : compareParts(part, other)
    if (order !== 0) return order
  }
  return 0
}

test("keys are the same after they were stored", async () => {
  await fc.assert(fc.property(keys, (key) => expect(unpackKey(packKey(key), types)).toEqual(key)))
})

test("the bytes of keys are in the order of the keys", async () => {
  const near = fc
    .tuple(keys, keys, fc.nat(5))
    .map(([a, b, same]) => [a, [...a.slice(0, same), ...b.slice(same)]] as const)
  await fc.assert(
    fc.property(near, ([a, b]) => expect(Math.sign(Buffer.compare(packKey(a), packKey(b)))).toBe(compareKeys(a, b))),
    { numRuns: 2_000 }
  )
})

test("short keys have the bytes that the library gives them", async () => {
  const short = fc.array(fc.oneof(numbers, fc.string({ unit: "grapheme" })), { maxLength: 4 })
  const text = fc.string({ unit: "grapheme", minLength: 160, maxLength: 180 }).map((long) => [long])
  let packed = 0
  await fc.assert(
    fc.property(fc.oneof(short, text), (key) => {
      const bytes = packShort(key)
      if (bytes === undefined) return
      packed++
      expect(bytes).toEqual(packAny(key))
      expect(unpackShort(Uint8Array.of(7, ...bytes), 1)).toEqual(unpackAny(bytes, []))
    }),
    { numRuns: 1_200 }
  )
  expect(packed).toBeGreaterThan(500)
})

test("the bytes are those of FoundationDB's tuple layer", () => {
  // The examples of design/tuple.md, and a double: its sign bit is flipped.
  expect(Buffer.from(packKey(["FÔO\0bar"])).toString("latin1")).toBe("\x02F\xc3\x94O\x00\xffbar\x00")
  expect(Buffer.from(packKey([-5551212n])).toString("latin1")).toBe("\x11\xabK\x93")
  expect(Buffer.from(packKey([1])).toString("hex")).toBe("21bff0000000000000")
})

test("values that have no order or no bytes of their own are refused", () => {
  expect(problemOf(Number.NaN)).toBe("NaN has no order")
  expect(problemOf("\ud800")).toBe("the string has a lone surrogate")
  expect(problemOf(2n ** 2040n)).toBe("the bigint has more than 255 bytes")
  expect(problemOf(null)).toBe("a key part must be a number, string, bigint, boolean or Uint8Array, got null")
  expect(problemOf("1", "number")).toBe("expected a number, got string")
  expect(packKey([-0])).toEqual(packKey([0]))
})

test("bigints of each length have the bytes that the library gives them", () => {
  const bounds = Array.from({ length: 73 }, (_, bits) => 2n ** BigInt(bits))
  const types = ["string", "bigint", "number"]
  for (const value of bounds.flatMap((bound) => [bound - 1n, bound, bound + 1n, -bound])) {
    const key = ["a", value, 1]
    const bytes = packAny(key)
    expect(packShort(key)).toEqual(value >= 0n && value < 2n ** 63n ? bytes : undefined)
    expect(unpackKey(bytes, types)).toEqual(key)
    expect(unpackKey(bytes, [])).toEqual(unpackAny(bytes, []))
  }
  expect(unpackShort(packAny([2n ** 60n]), 0, ["bigint"])).toEqual([2n ** 60n])
  expect(unpackShort(packAny([2n ** 60n]).subarray(0, -1), 0, ["bigint"])).toBeUndefined()
  const long = Array.from({ length: 60 }, () => 2n ** 60n)
  expect(packKey(long)).toEqual(packAny(long))
})
