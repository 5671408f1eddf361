import { expect, test } from "bun:test"
import { unpackedMax, WriteBuffer } from "../src/txn/WriteBuffer.ts"

const keyOf = (i: number) => Uint8Array.of(i >> 8, i & 255)

test("a large transaction keeps its short rows in a few blocks, and returns them unchanged", () => {
  const buffer = new WriteBuffer()
  const written = Array.from({ length: unpackedMax + 4_000 }, (_, i) => {
    const op = (["put", "insert", "delete"] as const)[i % 3]!
    return { op, key: keyOf(i), value: op === "delete" ? undefined : new Uint8Array(i % 100).fill(i) }
  })
  for (const { key, op, value } of written) buffer.set(op, key, value)
  const mutations = buffer.mutations()
  expect(mutations.map(({ key, op, value }) => ({ op, key, value }))).toEqual(written)
  expect(new Set(mutations.slice(unpackedMax).map(({ key }) => key.buffer)).size).toBe(3)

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
  const numbers = Array.from({ length: 2 * unpackedMax }, (_, n) => [n >> 8, n & 255])
  for (const number of numbers) {
    key.set(number)
    value.set(number)
    buffer.set("put", key, value)
  }
  expect(buffer.mutations().map((one) => [one.key[0], one.value[1]])).toEqual(numbers)
})
