import { expect, test } from "bun:test"
import { openStore } from "../../../../embedded/src/clients/open.ts"
import { collection, unchecked } from "../../../../reefkv/src/index.ts"
import { Shapes } from "../../../src/collections/shapes/shapes.ts"
import { readShape } from "../../../src/collections/shapes/storedShape.ts"
import { makeDatabase } from "../../../src/database/makeDatabase.ts"
import { realClock } from "../../../src/time/Clock.ts"

test("the first writes of a collection, many at once in two processes, store its shape once", async () => {
  const store = await openStore({})
  let transactions = 0
  const transaction: typeof store.transaction = (body, options) => {
    transactions += 1
    return store.transaction(body, options)
  }
  const rows = collection("rows", { key: [Number], value: unchecked<string>() })
  const processes = [1, 2].map(() => makeDatabase({ ...store, transaction }, { leaseMs: 10_000, onEvent: () => {} }))
  const ids = Array.from({ length: 100 }, (_, i) => i)
  await Promise.all(processes.flatMap((db, i) => ids.map((id) => db.in(rows).put([i * ids.length + id], "row"))))
  expect(transactions).toBe(processes.length * (ids.length + 1))
  expect(await readShape(store.snapshot(), "rows")).toMatchObject({ changes: 0 })
  await Promise.all(processes.map((db) => db.close()))
})

test("a collection that could not be checked is checked again", async () => {
  const store = await openStore({})
  let failures = 1
  const transaction: typeof store.transaction = (body, options) =>
    failures-- > 0 ? Promise.reject(new Error("no disk")) : store.transaction(body, options)
  const db = makeDatabase({ ...store, transaction }, { leaseMs: 10_000, onEvent: () => {} })
  const rows = collection("rows", { key: [Number], value: unchecked<string>() })
  const first = await Promise.allSettled([1, 2].map((id) => db.in(rows).put([id], "row")))
  expect(first.map(({ status }) => status)).toEqual(["rejected", "rejected"])
  for (const { reason } of first) expect(reason.message).toBe("no disk")
  await db.in(rows).put([3], "row")
  expect(await db.in(rows).list().toArray()).toEqual([[[3], "row"]])
  await db.close()
})

test("a renewed limit is not that of a read which began before the commit", async () => {
  await using store = await openStore({})
  let held = Promise.resolve()
  const snapshot = () => {
    const real = store.snapshot()
    const timestamp = async () => (await Promise.all([real.timestamp(), held]))[0]
    return { ...real, timestamp }
  }
  const shapes = new Shapes(
    { ...store, snapshot },
    realClock,
    0,
    () => {},
    () => {}
  )
  await shapes.forWrite(collection("rows", { key: [Number], value: unchecked<string>() }))
  const { limit } = await shapes.current("rows")
  const { promise, resolve } = Promise.withResolvers<void>()
  held = promise
  const earlier = limit.renew()
  await store.transaction((txn) => txn.put("a", "1"))
  const commitTs = await store.snapshot().timestamp()
  const renewed = limit.renew()
  resolve()
  expect(await earlier).toBeLessThan(commitTs)
  expect(await renewed).toBeGreaterThan(commitTs)
})
