/** Whether a commit has all writes of a task that its function has not awaited must not depend on microtask counts. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { collection, type Database, unchecked } from "../../../reefkv/src/index.ts"
import { type VirtualStore, virtualStore } from "../../../reefkv/test/virtualStore.ts"

const items = collection("items", { key: [Number, Number], value: unchecked<number>() })
const writesOfTask = 6

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
  await db.in(items).put([-1, 0], 0)
})
afterEach(() => world.close())

test.each([
  ["makes no call", () => {}],
  ["takes its timestamp", (tx) => tx.timestamp()],
  ["reads", (tx) => tx.in(items).get(-1, 0)],
  ["writes", (tx) => tx.in(items).put([-1, 0], 1)]
])("the commit waits for a task that is between two writes when a function that %s ends", async (_, call) => {
  for (let microtasks = 0; microtasks < 40; microtasks++) {
    let outcome: Promise<string> | undefined
    await db.transaction(async (tx) => {
      const task = async () => {
        for (let i = 0; i < writesOfTask; i++) await tx.in(items).put([microtasks, i], i)
        return "done"
      }
      outcome = task().catch(String)
      await call(tx)
      for (let i = 0; i < microtasks; i++) await undefined
    })
    const rows = await db.in(items).count({ prefix: [microtasks] })
    expect([microtasks, await outcome, rows]).toEqual([microtasks, "done", writesOfTask])
  }
})

test("the commit waits for a task that reads before each write, beside a function that writes", async () => {
  for (let microtasks = 0; microtasks < 40; microtasks++) {
    let outcome: Promise<string> | undefined
    await db.transaction(async (tx) => {
      const task = async () => {
        for (let i = 0; i < 2; i++) await tx.in(items).put([microtasks, i], await tx.in(items).count({ prefix: [-1] }))
        return "done"
      }
      outcome = task().catch(String)
      await undefined
      await tx.in(items).put([-1, 0], 1)
      for (let i = 0; i < microtasks; i++) await undefined
    })
    expect([microtasks, await outcome]).toEqual([microtasks, "done"])
  }
})

test.each([
  ["count", (table) => table.count()],
  ["list", async (table) => (await table.list().toArray()).length]
])(
  "after a write, the commit waits for a task that is still in its first %s when the function ends",
  async (_, countIn) => {
    await db.transaction(async (tx) => {
      const table = tx.in(items)
      await table.put([-1, 0], 1)
      void countIn(table).then((count) => table.put([0, 0], count))
    })
    expect(await db.in(items).get(0, 0)).toBe(1)
  }
)

test("the function of an update does not run within the call", async () => {
  const orderIn = async (table) => {
    const order = []
    const updating = table.update([-1, 0], () => order.push("function"))
    order.push("returned")
    await updating
    return order
  }
  expect(await orderIn(db.in(items))).toEqual(["returned", "function"])
  expect(await db.transaction((tx) => orderIn(tx.in(items)))).toEqual(["returned", "function"])
})

test("a transaction that only reads ends beside a loop of microtasks", async () => {
  let hasEnded = false
  void db.transaction((tx) => tx.in(items).get(-1, 0)).then(() => (hasEnded = true))
  for (let reads = 0; reads < 1_000; reads++) await db.in(items).get(-1, 0)
  expect(hasEnded).toBe(true)
})

test("a transaction ends while a matcher of Bun waits for it", async () => {
  const add = () => db.transaction((tx) => tx.in(items).update([-1, 0], (n) => n + 1))
  await add()
  await expect(add()).resolves.toBe(2)
})
