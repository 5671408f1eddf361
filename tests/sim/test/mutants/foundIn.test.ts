import { expect, test } from "bun:test"
import { foundIn } from "../../src/mutants/hunt.ts"

test("a warning of the product does not hide the result of the search for a mutant", () => {
  const found = { seed: 7, runs: 7, virtualMs: 100, says: "two\nlines" }
  expect(foundIn(`WARN: the backup cannot merge a part of its log\n${JSON.stringify(found)}\n`)).toEqual(found)
})
