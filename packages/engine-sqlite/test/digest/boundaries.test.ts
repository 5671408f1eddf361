import { expect, test } from "bun:test"
import { boundaryFrom, packBoundaries } from "../../src/digest/Boundaries.ts"

const boundaries = packBoundaries(["b", "dd", "y"].map((key) => Buffer.from(key)))

test.each([
  ["write", "", "b"],
  ["write", "b", "b"],
  ["write", "c", "dd"],
  ["write", "dd", "dd"],
  ["write", "e", "y"],
  ["write", "z", undefined],
  ["raft", "a", undefined],
  // Raw keys and long values get separate digests.
  ["default", "c", "dd"],
  ["default", "e", "x"],
  ["default", "x", "x"],
  ["default", "xa", "y"]
])("in the family %s, the first boundary from %j is %p", (cf, key, expected) => {
  const found = boundaryFrom(boundaries, cf, Buffer.from(key))
  expect(found && Buffer.from(found).toString()).toBe(expected)
})
