import { expect, test } from "bun:test"
import { runInNewContext } from "node:vm"
import { cellOf } from "../src/cells.ts"

test("values of another realm, as in jest, are converted like those of this one", () => {
  const values = runInNewContext(
    "[new Date(0), Uint8Array.of(1), [Uint8Array.of(1), new Map([[1, new Set([2])]]), /x/, null]]"
  )
  expect(Array.from(values, (value) => cellOf(value))).toEqual([
    "1970-01-01T00:00:00.000Z",
    Uint8Array.of(1),
    '["01",[[1,[2]]],"/x/",null]'
  ])
})
