/** A long field beside an array must not be copied once for each element. */
import { expect, spyOn, test } from "bun:test"
import { newEntriesOf, sortKeysOf, storedEntriesOf } from "../../src/format/indexEntries.ts"
import { indexNameOf } from "../../src/format/indexPaths.ts"
import { packKey } from "../../src/format/key.ts"

const index = { field: indexNameOf(["title", "tags[]"]), isUnique: false }
const row = { title: "t".repeat(50_000), tags: Array.from({ length: 1_000 }, (_, i) => `tag${i}`) }
const packed = packKey([1])

test.each([
  ["a write", () => expect(() => newEntriesOf("posts", index, row, packed)).toThrow("and the limit is 4092")],
  ["a stored row", () => expect(storedEntriesOf("posts", index, row, packed)).toEqual([])],
  ["a search", () => expect(sortKeysOf("posts", index, row, packed).some(() => true)).toBe(true)]
])("%s copies the field only a few times", (_, use) => {
  using set = spyOn(Uint8Array.prototype, "set")
  use()
  expect(set.mock.calls.filter(([source]) => source.length >= row.title.length).length).toBeLessThan(5)
})
