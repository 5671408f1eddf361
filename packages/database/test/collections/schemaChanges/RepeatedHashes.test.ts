import { expect, test } from "bun:test"
import { hashOf, RepeatedHashes } from "../../../src/collections/schemaChanges/RepeatedHashes.ts"
import { packKey } from "../../../src/format/key.ts"

const search = (numbers: Array<number>, max?: number) => {
  const hashes = new RepeatedHashes(max)
  const found: Array<number> = []
  for (let passes = 1; ; passes++) {
    for (const one of numbers) hashes.add(packKey([one]))
    const { isLast, repeated } = hashes.endPass()
    found.push(...repeated)
    if (isLast) return { found: found.sort(), passes }
  }
}
const upTo = (length: number) => Array.from({ length }, (_, i) => i)
const hashesOf = (numbers: Array<number>) => numbers.map((one) => hashOf(packKey([one]))).sort()

test("distinct values take one pass, and are not suspected", () => {
  expect(search(upTo(20_000))).toEqual({ found: [], passes: 1 })
})

test.each([16, 64, 256])("with room for %d hashes, further passes find each repeated value", (max) => {
  const twice = upTo(1_000).filter((one) => one % 7 === 0)
  const { found, passes } = search([...upTo(1_000), ...twice, ...Array(600).fill(1)], max)
  expect(found).toEqual(hashesOf([...twice, 1]))
  expect(passes).toBeGreaterThan(1)
})
