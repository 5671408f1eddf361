/** The timestamps of the snapshots that a transaction's function takes through `db`. */
import { expect, test } from "bun:test"
import { LaterReads } from "../../../src/txn/reads/LaterReads.ts"

test("a snapshot is never older than its run, even if the run's timestamp was requested later", () => {
  const reads = new LaterReads({ isOpen: true, startAt: () => 7n })
  expect([5n, 9n].map((ts) => reads.timestampFor(ts))).toEqual([7n, 9n])
})
