import { expect, test } from "bun:test"
import { releaseItems } from "../src/index.ts"

test("the buffer of a large block is freed; that of a small one may have other users, and stays", () => {
  const buffer = new ArrayBuffer(1_000_000)
  releaseItems(new Uint8Array(buffer, 5, 1_000))
  expect(buffer.byteLength).toBe(1_000_000)
  releaseItems(new Uint8Array(buffer, 5))
  expect(buffer.byteLength).toBe(0)
})
