import { expect, test } from "bun:test"
import { bytes } from "@reefkv/engine/testing"
import { jumpOver, notePut, RangeTombstones } from "../src/RangeTombstones.ts"

const [start, end] = [bytes(2), bytes(9)]

test.each([
  [[], 4, end, start],
  [[5], 4, bytes(5), start],
  [[5], 6, end, bytes(5, 0)],
  [[5, 3, 7], 2, bytes(3), start],
  [[5, 3, 7], 6, undefined, undefined],
  [[5, 3, 7], 8, end, bytes(7, 0)],
  // A remnant of a larger tombstone still records puts that lie outside its own range.
  [[1], 4, end, start],
  [[10], 4, end, start]
])(
  "after the puts %j, a scan jumps from the dead row %d to the nearest row that can be alive",
  (puts, key, forward, reverse) => {
    const range = new RangeTombstones([]).with(start, end, 1).at(bytes(key))!
    for (const put of puts) notePut(range, bytes(put))
    expect([jumpOver(range, bytes(key), false), jumpOver(range, bytes(key), true)]).toEqual([forward, reverse])
  }
)
