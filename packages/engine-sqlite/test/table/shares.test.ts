import { expect, test } from "bun:test"
import { defaults, sharesOf } from "../../src/contract/options.ts"
import { sizeMax } from "../../src/table/SqliteMemTables.ts"

test("the shares of a store's caches and memtables add up to its cache size", () => {
  const bytes = 96 * 1024 * 1024
  const shares = sharesOf(bytes)
  const total = Object.values(shares).reduce((sum, share) => sum + share, shares.tableBytes * sizeMax)
  expect(total / bytes).toBeGreaterThan(0.95)
  expect(total / bytes).toBeLessThanOrEqual(1)
  expect(defaults).toMatchObject(shares)
})
