import { expect, test } from "bun:test"
import { inspect } from "node:util"
import { Decoder } from "cbor-x/decode"
import * as fc from "fast-check"
import { decodePlain, notPlain, plainBytesMax } from "../../src/format/decodePlain.ts"
import { decodeValue, encodeExactly } from "../../src/format/values.ts"

const fixed = { numRuns: 2_000 }
const library = new Decoder({ useRecords: false, mapsAsObjects: true, copyBuffers: true })
const encoded = (value) => new Uint8Array(encodeExactly(value))
// For `toStrictEqual` an invalid date differs from itself.
const printed = (value) => inspect(value, { depth: null, maxArrayLength: null, maxStringLength: null })

const texts = fc
  .oneof(fc.string(), fc.string({ minLength: 24, maxLength: 300 }), fc.string({ unit: "binary" }))
  .filter((text) => !/[\ufeff\ufffd]/.test(text))
const { value: plainValues } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.oneof(
      texts,
      fc.integer({ min: -(2 ** 32), max: 2 ** 32 }),
      fc.double(),
      fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n }),
      fc.date({ min: new Date("1000-01-01"), max: new Date("9999-01-01"), noInvalidDate: true }),
      fc.uint8Array(),
      fc.constantFrom(true, false, null, undefined, 23, 24, 255, 256, 65_535, 65_536, -24, -25, -257)
    ),
    fc.array(tie("value"), { maxLength: 4 }),
    fc.dictionary(
      texts.filter((name) => name !== "__proto__"),
      tie("value"),
      { maxKeys: 4, noNullPrototype: true }
    )
  )
}))
const shortValues = plainValues.filter((value) => encoded(value).length <= plainBytesMax)

test("plain values are decoded without the library", async () => {
  await fc.assert(
    fc.property(shortValues, (value) => expect(decodePlain(encoded(value))).toStrictEqual(value)),
    fixed
  )
})

test("damaged bytes are left to the library, or give the same value as there", async () => {
  let decoded = 0
  const damage = fc.record({ at: fc.nat(), byte: fc.nat(255), cut: fc.constantFrom(0, 0, 0, 1, 5) })
  await fc.assert(
    fc.property(shortValues, damage, (value, { at, byte, cut }) => {
      const whole = encoded(value)
      whole[at % whole.length] = byte
      const bytes = whole.slice(0, whole.length - cut)
      const plain = decodePlain(bytes)
      if (plain === notPlain) return
      decoded++
      expect(printed(plain)).toBe(printed(library.decode(bytes)))
    }),
    fixed
  )
  expect(decoded).toBeGreaterThan(fixed.numRuns / 10)
})

test("other values are read by the library", () => {
  const others = [new Set([1]), new Map([[1, 2]]), /a/g, Buffer.of(1), 2n ** 70n, "\ufffd", "x".repeat(plainBytesMax)]
  for (const other of others) {
    const bytes = encoded({ first: 1, other })
    expect(decodePlain(bytes)).toBe(notPlain)
    expect(decodeValue(bytes)).toStrictEqual({ first: 1, other })
  }
})

test("the cache of names never returns another name", () => {
  // More names than the cache holds. Some begin with others, and the characters of some are the bytes of others.
  for (let i = 0; i < 5_000; i++) {
    const word = String.fromCharCode(0x100 + i, 0x100 + ((i * i) % 997))
    for (const name of [Buffer.from(word).toString("latin1"), word, `${i}`.repeat(2), `${i}`, ""]) {
      expect(Object.keys(decodePlain(encoded({ [name]: 1 })))).toEqual([name])
    }
  }
})

test("a stored name cannot set the prototype", () => {
  const bytes = Uint8Array.of(0xa1, 0x69, ...Buffer.from("__proto__"), 0xa0)
  expect(Object.getPrototypeOf(decodeValue(bytes))).toBe(Object.prototype)
})

test("decoded bytes do not change with the next value", () => {
  const first = decodeValue(encoded(Uint8Array.of(1, 2)))
  decodeValue(encoded(Uint8Array.of(3, 4)))
  expect(first).toStrictEqual(Uint8Array.of(1, 2))
})
