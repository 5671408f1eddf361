import { expect, test } from "bun:test"
import { batchCommand } from "../../src/routing/Command.ts"

const bytes = (text) => new TextEncoder().encode(text)

test.each([
  ["a", "a"],
  ["az", "a"],
  ["ab", "ab"],
  ["abm", "ab"]
])("of the keys %s, a request to the region before m takes %s", (keys, inRegion) => {
  const itemsOf = (letters) => [...letters].map((letter) => ({ key: bytes(letter) }))
  const { command, taken } = batchCommand(itemsOf(keys), (_key, take) => ({ take }))
  expect(command.take({ start: bytes(""), end: bytes("m") })).toEqual(itemsOf(inRegion))
  expect(taken()).toEqual(itemsOf(inRegion))
})
