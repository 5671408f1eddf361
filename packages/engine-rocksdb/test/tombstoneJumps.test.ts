import { expect, test } from "bun:test"
import { WriteBatch } from "@reefkv/engine"
import { bytes, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { jumpOver, notePut, RangeTombstones } from "../src/RangeTombstones.ts"
import { makeRocksdbEngine } from "../src/store.ts"
import { newPath } from "./temporary.ts"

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

test("a snapshot's scan keeps its state after a jump, although its visitor has written", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* makeRocksdbEngine({ directory: yield* newPath, tableBytes: 1, syncThread: false })
      const write = (batch: WriteBatch) => Effect.runSync(engine.write(batch, { sync: false }))
      const batch = new WriteBatch().put("default", bytes(1), bytes()).put("default", end, bytes())
      for (let n = 0; n < 500; n++) batch.put("default", bytes(2, n >> 8, n & 255), bytes())
      write(batch)
      write(new WriteBatch().deleteRange("default", start, end))
      const found: Array<number | undefined> = []
      const snapshot = yield* engine.snapshot
      snapshot.scan("default", { start: bytes(), end: bytes(), limit: 10 }, (key) => {
        if (found.push(key[0]) === 1) write(new WriteBatch().delete("default", end).put("default", bytes(10), bytes()))
      })
      expect(found).toEqual([1, 9])
    })
  ))
