import { expect, test } from "bun:test"
import { agreeInIndex, storedEntriesOf } from "../../src/format/indexEntries.ts"
import { indexNameOf } from "../../src/format/indexPaths.ts"
import { packKey } from "../../src/format/key.ts"

const values = () => [
  undefined,
  null,
  0,
  -0,
  1,
  1n,
  "1",
  "a",
  "A",
  true,
  Number.NaN,
  new Date(1),
  new Date(2),
  Uint8Array.of(1),
  Uint8Array.of(2),
  [1],
  [2],
  { c: 1 },
  { c: 2 }
]
const rows = () => [null, 7, ...values().flatMap((a) => [{ a }, { a, b: 1 }, { a, b: 2 }])]
const indexOn = (fields) => ({ field: indexNameOf(fields), isUnique: false })

test("rows that agree in an index have the same entries", () => {
  for (const index of ["a", ["a", "b"], ["b", "a"], "a.c", "a[]", { on: "a", nulls: true }].map(indexOn)) {
    const entriesOf = (row) => storedEntriesOf("rows", index, row, packKey([1]))
    for (const one of rows()) {
      for (const other of rows()) if (agreeInIndex(index, one, other)) expect(entriesOf(one)).toEqual(entriesOf(other))
    }
  }
})

test("equal dates agree, and fields outside of the index do not count", () => {
  expect(agreeInIndex(indexOn(["a", "b"]), { a: new Date(1), b: "x", c: 1 }, { a: new Date(1), b: "x", c: 2 })).toBe(
    true
  )
})
