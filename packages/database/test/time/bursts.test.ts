/** Work on many rows is divided into turns of the event loop, and programs see no difference. */
import { afterEach, beforeEach, expect, spyOn, test } from "bun:test"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import { WriteBuffer } from "../../../client/src/txn/buffer/WriteBuffer.ts"
import { collection, type Database, unchecked } from "../../../reefkv/src/index.ts"
import { rowsPerYield } from "../../src/time/TimeSlices.ts"

const items = collection("items", { key: [Number], value: unchecked<{ n: number }>() })
const count = 2 * rowsPerYield + 500
const rowsOf = (length: number) => Array.from({ length }, (_, n): [[number], { n: number }] => [[n], { n }])

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
})
afterEach(() => world.close())

/** The most that `progress` grows within one turn of the event loop while `work` runs. */
const mostPerTurn = async (progress: () => number, work: () => Promise<unknown>): Promise<number> => {
  let [last, most, isRunning] = [progress(), 0, true]
  const look = () => {
    most = Math.max(most, progress() - last)
    last = progress()
    if (isRunning) setImmediate(look)
  }
  look()
  await work().finally(() => {
    isRunning = false
  })
  look()
  return most
}

test("putMany writes a bounded number of rows in a turn, with the values that they had at the call", async () => {
  const table = db.in(items)
  await table.put([0], { n: 0 })
  const rows = rowsOf(count)
  using set = spyOn(WriteBuffer.prototype, "set")
  const most = await mostPerTurn(
    () => set.mock.calls.length,
    () => {
      const writing = table.putMany(rows)
      for (const [, value] of rows) value.n = -1
      return writing
    }
  )
  expect(set.mock.calls.length).toBeGreaterThanOrEqual(count)
  expect(most).toBeLessThanOrEqual(rowsPerYield)
  expect(await table.getMany(rows.map(([key]) => key))).toEqual(rowsOf(count).map(([, value]) => value))
})

test("a refused row in a later turn writes none, also if the transaction goes on", async () => {
  const table = db.in(items)
  await table.put([count - 1], { n: -1 })
  await expect(table.insertMany(rowsOf(count))).rejects.toMatchObject({ reason: "exists" })
  await db.transaction(async (tx) => {
    await expect(tx.in(items).insertMany(rowsOf(count))).rejects.toMatchObject({ reason: "exists" })
    await tx.in(items).put([-1], { n: -1 })
  })
  expect(await table.count()).toBe(2)
})

test("the writes of a transaction keep their order across turns", async () => {
  await db.transaction((tx) => {
    const table = tx.in(items)
    return Promise.all([table.put([1], { n: -1 }), table.putMany(rowsOf(count)), table.put([2], { n: -2 })])
  })
  expect(await db.in(items).getMany([[1], [2]])).toEqual([{ n: 1 }, { n: -2 }])
})

test("a delete or an update does not overtake an earlier put", async () => {
  await db.transaction((tx) => {
    const table = tx.in(items)
    return Promise.all([
      table.put([1], { n: 1 }),
      table.delete([1]),
      table.putMany([[[2], { n: 2 }]]),
      table.update([2], ({ n }) => ({ n: 10 * n }))
    ])
  })
  expect(await db.in(items).getMany([[1], [2]])).toEqual([undefined, { n: 20 }])
})

test("a raw write does not overtake the rows of an earlier putMany", async () => {
  await db.raw.put("first", "")
  const entries = Array.from({ length: count }, (_, i): [string, string] => [`key ${i}`, "earlier"])
  await Promise.all([db.raw.putMany(entries), db.raw.put(`key ${count - 1}`, "later")])
  expect(await db.raw.getString(`key ${count - 1}`)).toBe("later")
})

test("a raw deletion does not overtake an earlier getMany", async () => {
  const keys = Array.from({ length: 2_000 }, (_, i) => `read ${i}`)
  await db.raw.putMany(keys.map((key) => [key, "value"]))
  const [values] = await Promise.all([db.raw.getMany(keys), db.raw.deleteRange({ prefix: "read " })])
  expect(values.filter(Boolean)).toHaveLength(keys.length)
})

test("a transaction and the loop of a watch can write while a burst waits", async () => {
  const table = db.in(items)
  await table.put([0], { n: 0 })
  const inLoop = async () => {
    for await (const _ of table.watch()) return table.put([-1], { n: -1 })
  }
  const watching = inLoop()
  await world.clock.pause(10)
  const inTransaction = db.transaction(() => db.outside(() => table.put([-2], { n: -2 })))
  await Promise.all([watching, inTransaction, ...rowsOf(600).map(([key, value]) => table.put(key, value))])
  expect(await table.count()).toBe(602)
})

test("close ends every call of a burst, and those that had not begun say so", async () => {
  const table = db.in(items)
  await table.put([0], { n: 0 })
  const calls = [...rowsOf(1_000).map(([key, value]) => table.put(key, value)), table.putMany(rowsOf(count))]
  const ends = Promise.all(calls.map((call) => call.then(() => "written").catch(({ reason }) => reason)))
  await calls[0]
  await world.store.close()
  const reasons = await ends
  expect([reasons[0], reasons.at(-2), reasons.at(-1)]).toEqual(["written", "closed", "closed"])
  expect(reasons.filter((reason) => !["written", "undetermined", "closed"].includes(reason))).toEqual([])
})
