import { expect, test } from "bun:test"
import { ItemsWriter } from "../src/items.ts"
import { ownedBytes, releaseOwned } from "../src/ownedBytes.ts"

test("only the view that was allocated as the owner frees its buffer", () => {
  const owner = ownedBytes(1_000_000)
  const foreign = new Uint8Array(1_000_000)
  for (const view of [owner.subarray(0), owner.subarray(5), foreign, foreign.subarray(5)]) releaseOwned(view)
  expect([owner.length, foreign.length]).toEqual([1_000_000, 1_000_000])
  releaseOwned(owner)
  releaseOwned(owner)
  expect(owner.buffer.byteLength).toBe(0)
})

test.each([10, 500_000])("a written block with a value of %d bytes owns its buffer", (valueBytes) => {
  const writer = new ItemsWriter(1_000)
  writer.add(Uint8Array.of(1), new Uint8Array(valueBytes))
  const block = writer.finish()
  expect(block).toHaveLength(10 + valueBytes)
  releaseOwned(block)
  expect(block.buffer.byteLength).toBe(0)
})
