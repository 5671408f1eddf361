import { expect, test } from "bun:test"
import { RowCursor } from "@reefkv/engine"
import { appendTimestamp } from "@reefkv/wire"
import { ScanValues } from "../../src/mvcc/ScanValues.ts"
import { encodeWrite } from "../../src/mvcc/WriteRecord.ts"

/** Calls `visit` with a cursor at each row. As in an engine's page, the keys share one long array. */
const visitPage = (rows, visit) => {
  const row = new RowCursor()
  row.keys = Buffer.concat([...rows.map(([key]) => key), Buffer.alloc(2_048)])
  rows.every(([key, value]) => {
    row.keyStart = row.keyEnd
    row.keyEnd += key.length
    row.setValue(value)
    return visit(row)
  })
}

test.each([0, 3, 4, 9, 13])(
  "a value is not taken from a deleted key of its transaction that differs at byte %d",
  (at) => {
    const keyOf = (n: number) => Buffer.alloc(14, 1).fill(n, at, at + 1)
    const numbers = Array.from({ length: 40 }, (_, n) => n)
    const stored = numbers.map((n) => [appendTimestamp(keyOf(n), 5n), Uint8Array.of(n)])
    const view = {
      getMany: (_, keys) => keys.map((key) => stored.find(([one]) => Buffer.compare(one, key) === 0)[1]),
      cursor: (_, { limit, start }, visit) =>
        visitPage(stored.filter(([key]) => Buffer.compare(key, start) >= 0).slice(0, limit), visit)
    }
    const alive = numbers.filter((n) => n % 5 !== 3)
    const values = new ScanValues(false)
    const found = []
    // The first read seeks, and the second one reads the range.
    for (const some of [alive.slice(0, 2), alive.slice(2)]) {
      const puts = some.map((n) => [appendTimestamp(keyOf(n), 6n), encodeWrite({ type: "put", startTs: 5n })])
      visitPage(puts, (put) => values.add(0, put) || true)
      values.read(view, (_, row) => found.push(row.value()[0]) > 0)
    }
    expect(found).toEqual(alive)
  }
)
