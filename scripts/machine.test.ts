import { expect, test } from "bun:test"
import { freeBytes, workerCount } from "./machine.ts"

test("the cores and the free memory limit the workers, and one always runs", () => {
  const need = { workerBytes: 10, otherBytes: 5 }
  expect([0, 24, 25, 1_000].map((free) => workerCount(need, free, 8))).toEqual([1, 1, 2, 8])
})

test("a container's limit bounds the free memory, and 0 means that there is none", () => {
  expect(freeBytes(1_000)).toBe(1_000)
  expect(freeBytes(0)).toBeGreaterThan(1_000)
})
