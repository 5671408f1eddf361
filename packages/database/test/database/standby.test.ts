/** Which calls of a standby catch up, which force a commit, and which leave the archive alone. */
import { afterEach, beforeEach, expect, spyOn, test } from "bun:test"
import { equalBytes } from "@reefkv/wire"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import { collection, type Database, queue, unchecked } from "../../../reefkv/src/index.ts"
import { compoundWriteOf } from "../../src/database/compoundWrite.ts"
import { catchingUp } from "../../src/database/standby.ts"
import { fillerKey } from "../../src/format/layout.ts"

const rows = collection("rows", { key: [Number], value: unchecked<string>() })
const copies = collection("copies", { key: [Number], value: unchecked<string>() })
const users = collection("users", { key: [Number], value: unchecked<{ email: string }>(), unique: ["email"] })
const jobs = queue("jobs", { value: unchecked<string>() })
const known = { id: "known", delay: "1h" }

let world: VirtualStore
let holder: Database
let db: Database
/** What the transactions of `db` have done: "catch up", "force" for a forced commit, and "write" for any other mutation. */
let steps: Set<string>
let isStandby: boolean
/** Runs once, before the next catch-up ends. It stands for the writes of the holder that the standby lacks. */
let missed: (() => Promise<unknown>) | undefined

const recording = (txn) => {
  for (const name of ["put", "insert", "delete"]) {
    const real = txn[name]
    const value = (key, ...rest) => {
      steps.add(equalBytes(Buffer.from(key), fillerKey("")) ? "force" : "write")
      return real.call(txn, key, ...rest)
    }
    Object.defineProperty(txn, name, { value, configurable: true })
  }
  return txn
}

beforeEach(async () => {
  world = await virtualStore()
  ;[steps, isStandby, missed] = [new Set(), false, undefined]
  let arriving: Promise<unknown> | undefined
  // Like a real catch-up, each of several concurrent calls resolves only after the missed writes have arrived.
  const run = async () => {
    steps.add("catch up")
    const writes = missed
    missed = undefined
    if (writes !== undefined) arriving = writes()
    await arriving
  }
  const catchUp = { isNeeded: () => isStandby, run, archive: "the archive" }
  const transaction = (body, options) => world.store.transaction((txn) => body(recording(txn)), options)
  holder = world.process()
  db = world.process({ isStandby: () => isStandby, defersWork: () => isStandby, catchUp }, { transaction })
  for (const table of [rows, copies]) await db.in(table).delete(0)
  await db.in(rows).put(1, "one")
  await db.in(jobs).send("x", known)
  await db.in(jobs).repeat("yearly", "x", { cron: "0 0 1 6 *" })
  await world.clock.pause(1_000)
  steps.clear()
  isStandby = true
})
afterEach(() => world.close())

const snapshot = { isolation: "snapshot" }

test.each([
  ["a get", () => db.in(rows).get(1), []],
  ["a snapshot transaction that reads", () => db.transaction((tx) => tx.in(rows).get(1), snapshot), []],
  ["a transaction that reads", () => db.transaction((tx) => tx.in(rows).get(1)), ["catch up"]],
  ["a raw transaction", () => db.raw.transaction((txn) => txn.get("a")), ["catch up"]],
  ["an update of no row", () => db.in(rows).update(2, String), ["catch up", "force"]],
  [
    "an update of no row in a transaction",
    () => db.transaction((tx) => tx.in(rows).update(2, String), snapshot),
    ["force"]
  ],
  ["a send of a known id", () => db.transaction((tx) => tx.in(jobs).send("x", known)), ["catch up", "force"]],
  ["the removal of no schedule", () => db.in(jobs).stopRepeating("none"), ["catch up", "force"]],
  ["an unchanged schedule", () => db.in(jobs).repeat("yearly", "x", { cron: "0 0 1 6 *" }), ["catch up"]],
  ["a lock", () => db.lock("a", { ttl: "10s" }, () => {}), ["catch up", "write"]],
  ["a write of several steps", () => compoundWriteOf(db)("rows", "all", async () => {}), ["force"]],
  ["a duplicate", () => db.transaction((tx) => tx.in(rows).insert(1, "x"), snapshot).catch(() => {}), ["force"]]
])("%s", async (_, call, expected) => {
  await call()
  expect([...steps]).toEqual(expected)
  isStandby = false
  steps.clear()
  await call()
  expect([...steps].filter((step) => step !== "write")).toEqual([])
})

test("an insert that meets a duplicate runs once more after it has taken the archive", async () => {
  using transactions = spyOn(world.store, "transaction")
  await expect(db.in(rows).insert(1, "x")).rejects.toMatchObject({ reason: "exists" })
  // The second transaction takes the archive.
  expect([transactions.mock.calls.length, await holder.in(rows).get(1)]).toEqual([3, "one"])
})

test("an insert of a key that only the old data has is accepted", async () => {
  missed = () => holder.in(rows).delete(1)
  await db.in(rows).insert(1, "new")
  expect(await holder.in(rows).get(1)).toBe("new")
})

test("a unique value that only the old data has in use is accepted", async () => {
  await holder.in(users).put(1, { email: "a" })
  let runs = 0
  const id = await db.transaction(async (tx) => {
    runs++
    try {
      await tx.in(users).put(2, { email: "a" })
      return 2
    } finally {
      // The holder's deletion arrives after the first run has read the index.
      if (runs === 1) await holder.in(users).delete(1)
    }
  })
  expect([runs, await db.in(users).getBy("email", "a")]).toEqual([2, [[id], { email: "a" }]])
})

test("a transaction with one attempt reports a duplicate without running again or taking the archive", async () => {
  using transactions = spyOn(world.store, "transaction")
  let runs = 0
  const inserting = db.transaction(
    (tx) => {
      runs++
      return tx.in(rows).insert(1, "x")
    },
    { attempts: 1 }
  )
  await expect(inserting).rejects.toMatchObject({ reason: "exists" })
  expect([runs, transactions.mock.calls.length]).toEqual([1, 1])
})

test("a changed schedule is stored", async () => {
  await db.in(jobs).repeat("yearly", "y", { cron: "0 0 1 7 *" })
  expect(await holder.in(jobs).repeating()).toMatchObject([{ name: "yearly", cron: "0 0 1 7 *", value: "y" }])
})

test("a schedule is stored if only the order in its value has changed", async () => {
  for (const letters of ["ab", "ba"]) await db.in(jobs).repeat("yearly", new Set(letters), { cron: "0 0 1 6 *" })
  const [{ value }] = await holder.in(jobs).repeating()
  expect([...value]).toEqual(["b", "a"])
})

test("copyFrom copies the rows that the standby lacked", async () => {
  missed = () => holder.in(rows).put(2, "two")
  expect(await db.in(copies).copyFrom(db.in(rows))).toBe(2)
})

test("a write waits for an earlier write of a list that has its row only in the current data", async () => {
  missed = async () => {
    await world.clock.pause(10)
    await holder.in(rows).put(2, "two")
  }
  const updating = db
    .in(rows)
    .list()
    .update((value) => `${value}, list`)
  await Promise.all([updating, db.in(rows).update(2, (value) => `${value}, row`)])
  expect(await db.in(rows).get(2)).toBe("two, list, row")
})

test("expired rows stay until the database holds the archive", async () => {
  await holder.in(rows).put(2, "two", { ttl: "1s" })
  await holder.close()
  await world.clock.pause(100_000)
  expect([...steps]).toEqual([])
  isStandby = false
  await world.clock.pause(100_000)
  expect([...steps]).toEqual(["write"])
})

test("a consumer takes no job and cleans nothing until the database holds the archive", async () => {
  await holder.in(jobs).send("job")
  await holder.close()
  const done: Array<string> = []
  db.in(jobs).consume(({ value }) => void done.push(value))
  await world.clock.pause(1_000)
  using counting = spyOn(world.store, "transaction")
  await world.clock.pause(61_000)
  const whileWaiting = counting.mock.calls.length
  expect([done, [...steps], whileWaiting]).toEqual([[], [], 0])
  isStandby = false
  await world.clock.pause(1_000)
  expect(done).toEqual(["job"])
})

test.each([
  ["during", 2_000, "unavailable"],
  ["after", 100, "deadline"]
])("a timeout %s a catch-up of %i ms has the reason %s", async (_, catchUpMs, reason) => {
  const catchUp = {
    isNeeded: () => true,
    run: (signal: AbortSignal) => world.clock.pause(catchUpMs, signal),
    archive: "the archive"
  }
  const store = catchingUp(world.store, catchUp, () => true)
  const transaction = store.transaction((txn) => world.clock.pause(2_000, txn.signal), { timeoutMs: 1_000 })
  expect(await transaction.catch((error: unknown) => error)).toMatchObject({ reason })
})
