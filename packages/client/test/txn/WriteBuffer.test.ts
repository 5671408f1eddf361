import { expect, test } from "bun:test"
import { concatBytes, makeKeyCodec } from "@reefkv/wire"
import { seedOr } from "../../../../scripts/testSeed.ts"
import { sharedKeysMax } from "../../src/txn/buffer/MutationBlocks.ts"
import { WriteBuffer } from "../../src/txn/buffer/WriteBuffer.ts"

const keyOf = (i: number) => Uint8Array.of(i >> 8, i & 255)

test("a large transaction keeps its short rows in a few blocks, and returns them unchanged", () => {
  const buffer = new WriteBuffer()
  const written = Array.from({ length: sharedKeysMax + 4_000 }, (_, i) => {
    const op = (["put", "insert", "delete"] as const)[i % 3]!
    return { op, key: keyOf(i), value: op === "delete" ? undefined : new Uint8Array(i % 100).fill(i) }
  })
  for (const { key, op, value } of written) buffer.set(op, key, value)
  const mutations = buffer.mutations()
  expect(mutations.map(({ key, op, value }) => ({ op, key, value }))).toEqual(written)
  expect(new Set(mutations.slice(sharedKeysMax).map(({ key }) => key.buffer)).size).toBe(3)

  // Neither a second write of a key nor a long value takes room in a block.
  const [again, long] = [Uint8Array.of(7), new Uint8Array(2_000)]
  buffer.set("put", keyOf(2_000), again)
  buffer.set("put", keyOf(9_000), long)
  for (const [key, value] of [
    [keyOf(2_000), again],
    [keyOf(9_000), long]
  ]) {
    const kept = buffer.find(key)?.value
    expect([kept, kept?.buffer.byteLength]).toEqual([value, value.length])
  }
})

test("the caller can fill its arrays again after each write", () => {
  const buffer = new WriteBuffer()
  const [key, value] = [new Uint8Array(100), new Uint8Array(100)]
  const numbers = Array.from({ length: 2 * sharedKeysMax }, (_, n) => [n >> 8, n & 255])
  for (const number of numbers) {
    key.set(number)
    value.set(number)
    buffer.set("put", key, value)
  }
  expect(buffer.mutations().map((one) => [one.key[0], one.value[1]])).toEqual(numbers)
})

test("small transactions share their blocks", () => {
  const blocks = Array.from({ length: 100 }, (_, i) => {
    const buffer = new WriteBuffer()
    buffer.set("put", keyOf(i), new Uint8Array(50))
    return buffer.mutations()[0]?.key.buffer
  })
  expect(new Set(blocks).size).toBeLessThanOrEqual(2)
})

test("overwriting a key takes no room in a block", () => {
  const buffer = new WriteBuffer()
  for (let i = 0; i <= sharedKeysMax; i++) buffer.set("delete", keyOf(i))
  for (let i = 0; i < 1_000; i++) buffer.set("put", keyOf(sharedKeysMax), new Uint8Array(500))
  buffer.set("delete", keyOf(sharedKeysMax + 1))
  const [overwritten, next] = buffer.mutations().slice(sharedKeysMax)
  expect(next?.key.buffer).toBe(overwritten?.key.buffer)
  expect(next?.key.byteOffset).toBe(overwritten!.key.byteOffset + 2)
})

test.each(["V1", "V2"] as const)("the buffer agrees with a map, and has the keys of requests of API %s", (api) => {
  const codec = makeKeyCodec(api, "txn", api === "V2" ? 7 : undefined)
  let seed = seedOr(1)
  const below = (bound: number) => {
    seed = (Math.imul(seed, 1_103_515_245) + 12_345) >>> 0
    return (seed >>> 8) % bound
  }
  // The lengths lie around the limits of a record.
  const lengthOf = (n: number) => (n % 16 > 0 ? n % 90 : [0, 1_015, 1_019, 1_021, 1_025, 20_000][(n >> 4) % 6]!)
  const buffer = new WriteBuffer(codec)
  const model = new Map<number, { op: string; key: Uint8Array; value: Uint8Array | undefined }>()
  const firstOps = new Map<number, string>()
  for (let step = 0; step < 4_000; step++) {
    const n = below(2 * sharedKeysMax)
    const key = concatBytes(keyOf(n), new Uint8Array(lengthOf(n)).fill(n))
    const op = (["put", "insert", "delete"] as const)[below(3)]!
    const value = op === "delete" ? undefined : new Uint8Array(lengthOf(below(1_000))).fill(step)
    expect(buffer.find(key)?.value).toEqual(model.get(n)?.value)
    buffer.set(op, key, value)
    if (!firstOps.has(n)) firstOps.set(n, op)
    // Only the first write of a key says whether the stored key must be absent.
    model.set(n, { op: op === "delete" ? op : firstOps.get(n) === "insert" ? "insert" : "put", key, value })
  }
  expect(model.size).toBeGreaterThan(sharedKeysMax)
  const expected = [...model]
    .sort(([a], [b]) => a - b)
    .map(([, one]) => ({
      ...one,
      requestKey: codec.encodeKey(one.key),
      size: one.key.length + (one.value?.length ?? 0)
    }))
  const found = buffer.mutations().map((one) => {
    const { key, op, size, value } = one
    return { op, key, value, requestKey: one.requestKey(codec.encodeKey(new Uint8Array()).length), size }
  })
  expect(found).toEqual(expected as typeof found)
})
