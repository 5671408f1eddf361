import { expect, test } from "bun:test"
import { BufferHistory } from "../../../src/txn/buffer/BufferHistory.ts"

test("a key that keeps changing leaves one old value for each view", () => {
  const history = new BufferHistory()
  for (let version = 0; version < 6; version++) {
    if (version % 3 === 0) history.newestView = version
    history.keep("a", { value: version }, version)
  }
  expect([0, 1, 3, 4].map((version) => history.at("a", version)?.known.value)).toEqual([0, 3, 3, undefined])
})
