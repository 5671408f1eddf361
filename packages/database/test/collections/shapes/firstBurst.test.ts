/** The transactions of a burst wait for the shape of a new collection, so the transaction that stores it must not wait behind them. */
import { expect, test } from "bun:test"
import { virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, queue, unchecked } from "../../../../reefkv/src/index.ts"

const rows = collection("rows", { key: [Number], value: unchecked() })
const jobs = queue("jobs", { value: unchecked() })

test.each([
  ["sends", (db, i: number) => db.in(jobs).send(i)],
  ["transactions", (db, i: number) => db.transaction((tx) => tx.in(rows).put([i], i))]
])("the first of a burst of %s commits before the last one begins", async (_, call) => {
  await using world = await virtualStore()
  const calls = 600
  let begun = 0
  let begunAtFirstCommit: number | undefined
  const transaction: typeof world.store.transaction = async (body, options) => {
    const result = await world.store.transaction((txn) => {
      begun++
      return body(txn)
    }, options)
    begunAtFirstCommit ??= begun
    return result
  }
  const db = world.process({}, { transaction })
  await Promise.all(Array.from({ length: calls }, (_, i) => call(db, i)))
  expect(begunAtFirstCommit).toBeLessThan(calls)
})
