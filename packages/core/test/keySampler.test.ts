import { expect, test } from "bun:test"
import { KeySampler } from "../src/raftstore/state/KeySampler.ts"

const keyOf = (n: number) => Buffer.from(String(n).padStart(6, "0"))
/** The split key after each of five windows with 3,200 keys, as a number. */
const splitKeysOf = (keyAt: (n: number) => number) => {
  const sampler = new KeySampler(1)
  sampler.endWindow(3_200)
  return [0, 1, 2, 3, 4].map((window) => {
    for (let n = 0; n < 3_200; n++) if (sampler.count(1)) sampler.sample([keyOf(keyAt(window * 3_200 + n))])
    sampler.endWindow(3_200)
    return sampler.splitKey && Number(Buffer.from(sampler.splitKey).toString())
  })
}

test("even traffic gets a split key near its middle from the second window on, even if batches are as long as the stride", () => {
  const [first, ...later] = splitKeysOf((n) => n % 50)
  expect(first).toBeUndefined()
  for (const key of later) expect(Math.abs(key - 25)).toBeLessThan(10)
})

test("the split key of two hot keys lies between them", () => {
  expect(splitKeysOf((n) => (n % 2 === 0 ? 7 : 900)).at(-1)).toBe(900)
})

test("a single hot key and an import have no split key", () => {
  const none = Array(5).fill(undefined)
  expect(splitKeysOf(() => 7)).toEqual(none)
  expect(splitKeysOf((n) => (n % 10 === 0 ? n % 1_000 : 500))).toEqual(none)
  expect(splitKeysOf((n) => n)).toEqual(none)
})
