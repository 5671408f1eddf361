/** A commit never has only some writes of a task that its function has not awaited, whatever the microtask counts. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import { collection, type Database, unchecked } from "../../../reefkv/src/index.ts"

const items = collection("items", { key: [Number, Number], value: unchecked<number>() })
const writesOfTask = 6
const outcomeOf = (call: Promise<unknown>) =>
  call.then(
    () => "committed",
    ({ message }) => (message.includes("returned before all calls on tx had ended") ? "refused" : message)
  )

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
])("a task that is between two writes when a function that %s ends writes all or nothing", async (_, call) => {
  for (let microtasks = 0; microtasks < 40; microtasks++) {
    let task: Promise<void> | undefined
    const running = db.transaction(async (tx) => {
      task = (async () => {
        for (let i = 0; i < writesOfTask; i++) await tx.in(items).put([microtasks, i], i)
      })()
      await call(tx)
      for (let i = 0; i < microtasks; i++) await undefined
    })
    const outcome = await outcomeOf(running)
    await task
    const rows = await db.in(items).count({ prefix: [microtasks] })
    expect([microtasks, outcome, rows]).toEqual([
      microtasks,
      ...(rows === 0 ? ["refused", 0] : ["committed", writesOfTask])
    ])
    // The task has ended before the function only after many microtasks.
    if (microtasks < 10) expect(outcome).toBe("refused")
  }
})

test.each([
  ["has written", true],
  ["has not written", false]
])("a task that starts to write just after a function that %s writes all or nothing", async (_, writes) => {
  const outcomes = new Set<string>()
  for (let microtasks = 0; microtasks < 40; microtasks++) {
    let task: Promise<unknown> | undefined
    const running = db.raw.transaction((tx) => {
      if (writes) tx.put(`${microtasks}/first`, "v")
      task = (async () => {
        for (let i = 0; i < microtasks; i++) await undefined
        for (let i = 0; i < writesOfTask; i++) await tx.put(`${microtasks}/${i}`, "v")
      })().catch(({ reason }) => reason)
    })
    outcomes.add(`${await outcomeOf(running)}, ${await task}`)
    const stored = await db.raw
      .snapshot()
      .scan({ prefix: `${microtasks}/` })
      .toArray()
    expect([microtasks, stored]).toEqual([microtasks, []])
  }
  // A transaction without writes does not wait, so a later task finds it ended.
  const late = writes ? [] : ["refused, invalid-argument", "committed, invalid-argument"]
  expect([...outcomes]).toEqual(["refused, undefined", ...late])
})

test.each([
  ["one read", (tx) => tx.in(items).list().values()],
  ["a loop", (tx) => Array.fromAsync(tx.in(items).list())],
  ["several reads in turn", (tx) => [1, 2, 3].reduce((last, i) => last.then(() => tx.total(i)), tx.total(0))]
])("an unused task with %s fails a transaction only if that writes", async (_, read) => {
  const run = (microtasks: number, writes: boolean) =>
    db.transaction(async (tx) => {
      if (writes) await tx.in(items).put([-1, 0], 1)
      void Promise.allSettled([read(tx)])
      for (let i = 0; i < microtasks; i++) await undefined
    })
  for (let microtasks = 0; microtasks < 40; microtasks++)
    expect([microtasks, await outcomeOf(run(microtasks, false))]).toEqual([microtasks, "committed"])
  expect(await outcomeOf(run(0, true))).toBe("refused")
  expect(await db.in(items).get(-1, 0)).toBe(0)
})

test("an unused task that reads and then writes writes all or nothing", async () => {
  for (let microtasks = 0; microtasks < 60; microtasks++) {
    let task: Promise<unknown> | undefined
    const running = db.transaction(async (tx) => {
      task = (async () => {
        await tx.in(items).get(-1, 0)
        for (let i = 0; i < 5; i++) await undefined
        for (let i = 0; i < writesOfTask; i++) await tx.in(items).put([microtasks, i], i)
      })().catch(({ reason }) => reason)
      for (let i = 0; i < microtasks; i++) await undefined
    })
    const [outcome, failure] = [await outcomeOf(running), await task]
    const isWhole = outcome === "committed" && failure === undefined
    expect([microtasks, await db.in(items).count({ prefix: [microtasks] })]).toEqual([
      microtasks,
      isWhole ? writesOfTask : 0
    ])
  }
})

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
