import { expect, test } from "bun:test"
import * as fc from "fast-check"
import { Copier } from "../../src/format/Copier.ts"
import { encodePlain } from "../../src/format/encodePlain.ts"
import { decodeValue, encodeExactly, encodeValue } from "../../src/format/values.ts"

const edges = [23, 24, 255, 256, 65_535, 65_536, 2 ** 31, 2 ** 32].flatMap((n) => [n, n - 1, -n, -n - 1])
const leaves = [
  fc.constantFrom(...edges, null, undefined, true, false, Number.POSITIVE_INFINITY),
  fc.double(),
  fc.maxSafeInteger(),
  fc.string({ unit: "binary", maxLength: 100, size: "max" }),
  fc.string({ maxLength: 400, size: "max" }),
  fc.array(fc.nat(30), { maxLength: 300, size: "max" })
]

test("plain values get the bytes of the library, and keep them while others are encoded", async () => {
  const values = await fc.sample(fc.anything({ values: leaves, maxDepth: 3 }), { numRuns: 2_000 })
  const plain = values.map((value) => ({ value, bytes: encodePlain(value) })).filter(({ bytes }) => bytes !== undefined)
  expect(plain.length).toBeGreaterThan(800)
  for (const { bytes, value } of plain) expect(bytes).toEqual(encodeValue(new Copier().copy(value)))
})

test("values that must be refused or need another form are left to the library", () => {
  const cycle: Array<unknown> = []
  cycle.push(cycle)
  const holeAndProperty = Object.assign(new Array(1), { a: 1 })
  const others = [
    -0,
    "\ud800",
    { "\ud800": 1 },
    cycle,
    holeAndProperty,
    { [Symbol("s")]: 1 },
    () => {},
    1n,
    new Date(0)
  ]
  for (const value of [...others, JSON.parse('{"__proto__":1}'), new (class A {})(), "a".repeat(1_024)]) {
    expect(encodePlain([value])).toBeUndefined()
  }
})

test("a getter runs once, also before a part that is not plain", () => {
  for (const owner of [{ 0: 0 }, [0]]) {
    let reads = 0
    Object.defineProperty(owner, 0, { get: () => ++reads })
    const stored = decodeValue(encodeExactly([owner, 1n]))
    expect([stored, reads]).toEqual([[Array.isArray(owner) ? [1] : { 0: 1 }, 1n], 1])
  }
})

test("a proxy may encode another value", () => {
  let inner: Uint8Array = new Uint8Array()
  const get = (target: object, name: string) => {
    inner = encodeExactly({ c: 3 })
    return Reflect.get(target, name)
  }
  const outer = encodeExactly(new Proxy({ a: 1, b: 2 }, { get }))
  expect([decodeValue(outer), decodeValue(inner)]).toEqual([{ a: 1, b: 2 }, { c: 3 }])
})
