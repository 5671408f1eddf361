/** Every kind of value is read back as it was, or refused with its path. */
import { afterAll, expect, spyOn, test } from "bun:test"
import { isDeepStrictEqual } from "node:util"
import { runInNewContext } from "node:vm"
import { Encoder } from "cbor-x/encode"
import * as fc from "fast-check"
import { z } from "zod"
import { ciOrHunt } from "../../../../scripts/sample.ts"
import { collection, open, queue, unchecked } from "../../../reefkv/src/index.ts"
import { warn } from "../../src/events/events.ts"
import { decodeValue, encodeExactly } from "../../src/format/values.ts"

const db = await open()
afterAll(() => db.close())
const things = db.in(collection("things", { key: [String], value: unchecked<unknown>() }))
const readBack = async (value: unknown) => {
  await things.put(["a"], value)
  return things.get("a")
}
const refusal = (call: Promise<unknown>) =>
  call.then(
    () => "no error",
    (error) => `${error.reason}: ${error.message}`
  )
const nested = (depth: number, wrap: (inner: unknown) => unknown) => {
  let value: unknown = 1
  for (let i = 0; i < depth; i++) value = wrap(value)
  return value
}

const long = "x".repeat(100)
test.each(
  Object.entries({
    "byte order marks": [`\ufeff${long}`, `\ufeff\ufeff${long}`, "\ufeffa", { [`\ufeff${long}`]: 1 }, `\uff21${long}`],
    "bytes like a byte order mark": Uint8Array.of(0xef, 0xbb, 0xbf, ...Buffer.from(long)),
    numbers: [-0, 0, 1, Number.NaN, -Infinity, 2 ** 53, -(2 ** 32), 5e-324],
    bigints: [0n, -1n, 2n ** 64n, -(2n ** 64n), 1n - 2n ** 64n, 2n ** 5000n],
    undefined: [undefined, { a: undefined }],
    "special names": { constructor: "a", hasOwnProperty: 1, toJSON: 2, "": 3, length: 4 },
    dates: [new Date(-1), new Date(0), new Date(8.64e15), new Date(1_700_000_000_123)],
    "a regular expression": /a\/b/giu,
    "keys of maps": new Map<unknown, unknown>([
      [{ a: 1 }, new Set([new Map([["__proto__", {}]])])],
      [1n, 1]
    ]),
    "a Buffer": Buffer.from("tea"),
    "an ArrayBuffer": Uint8Array.of(1, 2).buffer,
    "typed arrays": [Float32Array.of(1.5), BigInt64Array.of(-1n), Int16Array.of(1, 2, 3).subarray(1), new Uint8Array()]
  })
)("%s are read back", async (_, value) => {
  expect(await readBack({ value })).toStrictEqual({ value })
})

test("bytes keep their class", async () => {
  const back = (await readBack([Buffer.of(1), Uint8Array.of(1), new ArrayBuffer(1)])) as Array<object>
  expect(back.map(({ constructor: type }) => type)).toEqual([Buffer, Uint8Array, ArrayBuffer])
})

test("an error keeps its class, name, stack, cause and properties", async () => {
  const cause = Object.assign(new TypeError("no"), { code: "ENOENT" })
  const named = Object.assign(new Error("odd"), { name: "RegExp" })
  const error = new AggregateError([named], "all", { cause })
  const back = (await readBack(error)) as AggregateError
  expect([back.constructor, back.message, back.stack]).toEqual([AggregateError, "all", error.stack])
  expect(back.cause).toBeInstanceOf(TypeError)
  expect({ ...(back.cause as object) }).toEqual({ code: "ENOENT" })
  expect(String(back.errors[0])).toBe("RegExp: odd")
})

test("subclasses, instances and values of other realms keep their content", async () => {
  class Registry extends Map {}
  class Point {
    x = 1
  }
  const foreign = runInNewContext("[new Map([[1, new Date(5)]]), new Set([/a/]), Uint8Array.of(1), {}]")
  expect(await readBack([new Registry([[1, 2]]), new Point(), Object.create(null), foreign])).toStrictEqual([
    new Map([[1, 2]]),
    { x: 1 },
    {},
    [new Map([[1, new Date(5)]]), new Set([/a/]), Uint8Array.of(1), {}]
  ])
})

/** Lists the entries of each Map in order. Bun finds a Map with two equal keys, such as `[]`, different from its copy. */
const withEntries = (value) => {
  if (value instanceof Map) return { [Symbol.for("Map")]: [...value].map(withEntries) }
  if (value instanceof Set) return { [Symbol.for("Set")]: [...value].map(withEntries) }
  if (Array.isArray(value)) return value.map(withEntries)
  if (value === null || typeof value !== "object" || Object.getPrototypeOf(value) !== Object.prototype) return value
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, withEntries(part)]))
}

test("random values are read back or refused", async () => {
  const kinds = { withBigInt: true, withDate: true, withMap: true, withSet: true, withTypedArray: true }
  const isKept = (value: unknown) => {
    let bytes: Uint8Array
    try {
      bytes = encodeExactly(value)
    } catch (error) {
      return expect(String(error)).toMatch(/__proto__|milliseconds/)
    }
    // For Bun.deepEquals two invalid dates differ.
    expect(isDeepStrictEqual(withEntries(decodeValue(bytes)), withEntries(value)) || value).toBe(true)
  }
  const values = fc.anything({ ...kinds, stringUnit: "binary" })
  await fc.assert(fc.property(values, isKept), { numRuns: ciOrHunt(125, 500) })
})

test("values that the library has written by itself are read", () => {
  const plain = new Encoder({ useRecords: false, mapsAsObjects: true, tagUint8Array: false })
  const [text, error, pattern, bytes] = decodeValue(
    plain.encode([`\ufeff${long}`, new RangeError("no"), /a/g, Buffer.of(1)])
  ) as Array<unknown>
  expect([text, String(error), pattern, bytes]).toStrictEqual([
    `\ufeff${long}`,
    "RangeError: no",
    /a/g,
    Uint8Array.of(1)
  ])
})

class Account {
  name = "Ada"
  #cents = 1
  get cents() {
    return this.#cents
  }
}
class Locked {
  failures = 5
  get isLocked() {
    return this.failures >= 3
  }
}
class Bag {
  items = [1];
  *[Symbol.iterator]() {
    yield 1
  }
}
test.each(
  [
    [() => 1, "a function cannot be stored"],
    [Symbol("a"), "a symbol cannot be stored"],
    [{ [Symbol("id")]: 1 }, "the property Symbol(id) would be lost"],
    [new Array(2), "the array has a hole at 0"],
    ["a".match(/a/), "the property index of the array would be lost"],
    [Object.assign(new Map(), { name: "a" }), "the property name of the Map would be lost"],
    [Object.assign(new Date(0), { zone: "UTC" }), "the property zone of the Date would be lost"],
    [Object.assign(/a/g, { lastIndex: 1 }), "the lastIndex of a RegExp"],
    [Object.create({ inherited: 1 }), "the inherited property inherited would be lost"],
    [new Locked(), "the inherited property isLocked would be lost"],
    [new (class extends Locked {})(), "the inherited property isLocked would be lost"],
    [new Account(), "the content of a Account"],
    [new Bag(), "the content of a Bag"],
    [Object("text"), "the content of a String"],
    [new DataView(new ArrayBuffer(1)), "the content of a DataView"],
    [new Float16Array(1), "the content of a Float16Array"],
    [new Blob(["a"]), "the content of a Blob"],
    [Promise.resolve(1), "the content of a Promise"],
    [new URLSearchParams("a=1"), "the content of a URLSearchParams"],
    [2n ** 300_000n, "the bigint has more than"]
  ].map(([value, problem]) => [problem, { value }] as const)
)("refused: %s", async (problem, { value }) => {
  expect(await refusal(things.put(["b"], { a: [value] }))).toStartWith(`invalid-value: things["b"]: a.0: ${problem}`)
  expect(await things.get("b")).toBeUndefined()
})

test("a value and a key are taken at the call", async () => {
  const [key, value] = [["first"] as [string], { n: 1 }]
  const writing = things.put(key, value)
  key[0] = "second"
  value.n = 2
  await writing
  expect(await things.get("first")).toEqual({ n: 1 })
})

test("keys and indexed values are read back", async () => {
  const value = unchecked<{ name: string }>()
  const rows = db.in(collection("keys", { key: [String, BigInt, Number, Uint8Array], value, index: ["name"] }))
  const name = `\ufeff\0${long}`
  for (const big of [-(2n ** 2040n) + 1n, -(2n ** 64n), 2n ** 53n + 1n, 2n ** 64n - 1n]) {
    const key: [string, bigint, number, Uint8Array] = [name, big, -Infinity, Uint8Array.of(0, 255)]
    await rows.put(key, { name })
    expect(await rows.by("name", name).toArray()).toStrictEqual([[key, { name }]])
    await rows.delete(...key)
  }
})

test("an index has what is stored, not what a hidden property says", async () => {
  const user = () => Object.defineProperty({ id: 1 }, "name", { get: () => "Ada" })
  const users = db.in(collection("getters", { key: [Number], value: unchecked(), unique: ["name"] }))
  await users.put([1], user())
  await users.delete(1)
  await users.put([2], user())
  expect(await users.get(2)).toEqual({ id: 1 })
})

const wraps: Record<string, (inner: unknown) => unknown> = {
  objects: (a) => ({ a }),
  arrays: (a) => [a],
  maps: (a) => new Map([[1, a]]),
  sets: (a) => new Set([a]),
  errors: (cause) => Object.assign(Object.create(Error.prototype), { cause })
}
test.each(Object.entries(wraps))("%s can be nested 256 levels deep", async (_, wrap) => {
  const value = nested(256, wrap)
  await things.put(["deep"], value)
  expect(encodeExactly(await things.update(["deep"], (same) => same)).length).toBeGreaterThan(256)
  for (const depth of [257, 20_000]) {
    const message = await refusal(things.put(["deep"], nested(depth, wrap)))
    expect(message).toMatch(/^invalid-value: .{20,200}: values can be nested 256 levels deep at most$/)
  }
})

test("a cycle is named on every path", async () => {
  const tree = { children: [] as Array<unknown> }
  tree.children.push(tree)
  const node: z.ZodType = z.lazy(() => z.object({ children: z.array(node) }))
  const trees = db.in(collection("trees", { key: [Number], value: node }))
  await trees.put([1], { children: [] })
  const calls = [
    things.put(["c"], tree),
    trees.put([2], tree),
    trees.update([1], () => tree),
    db.in(queue("trees to do", { value: unchecked() })).send(tree)
  ].map(refusal)
  for (const message of await Promise.all(calls)) {
    expect(message).toEndWith("children.0: a cycle cannot be stored, and this is the whole value again")
  }
})

test("a message can be as deep as a row", async () => {
  const jobs = db.in(queue("deep jobs", { value: unchecked() }))
  expect(await refusal(jobs.send(nested(257, (a) => [a])))).toContain("256 levels")
  await jobs.send(nested(256, (a) => [a]))
  const { promise, resolve } = Promise.withResolvers()
  await using _ = jobs.consume(({ value }) => resolve(value))
  expect(await promise).toEqual(nested(256, (a) => [a]))
})

test("a small value that stands for terabytes is refused", async () => {
  const text = "x".repeat(100_000)
  const value = nested(60, (inner) => [text, inner, inner])
  expect(await refusal(things.put(["c"], value))).toContain("more than the limit of 6291456 bytes")
})

test("nested and odd keys and options are refused with a short message", async () => {
  const deep = nested(20_000, (a) => [a]) as never
  for (const odd of [deep, Object.create(null), Symbol("a")] as Array<never>) {
    const calls = [
      () => things.get(odd),
      () => db.add([odd], 1n),
      () => db.lock([odd], { ttl: "1s" }, () => {}),
      () => things.put(["a"], 1, { ttl: odd }),
      async () => things.list({ limit: odd })
    ]
    for (const call of calls) expect(await refusal(call())).toMatch(/^invalid-(key|argument): .{10,200}$/)
  }
})

test("users' text in errors and warnings has no control characters", async () => {
  const text = "a\x1b[2J\n\x9b\u202e"
  const rows = db.in(collection(text, { key: [String], value: z.strictObject({ n: z.number() }) }))
  const warning = spyOn(process, "emitWarning").mockImplementation(() => {})
  warn({ type: "failed", work: text, error: new Error(text) })
  const messages = [
    warning.mock.calls[0]?.[0],
    await refusal(rows.put([text], { [text]: 1 } as never)),
    await refusal(things.put(["a"], { [text]: () => {} })),
    await refusal(rows.put(["a"], { n: 1 }, { [text]: 1 })),
    await refusal(rows.put(["a"], { n: 1 }, { ttl: text as never })),
    await refusal(db.lock([text], { ttl: "1h" }, () => db.lock([text], { ttl: "1h", wait: "0s" }, () => {})))
  ]
  warning.mockRestore()
  for (const message of messages) expect(message).toMatch(/^[ -~]+\[2J\\n[ -~]+$/)
})
