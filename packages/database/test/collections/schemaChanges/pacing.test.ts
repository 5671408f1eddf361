/** The filling and the removal of an index give way to the program's calls. */
import { expect, test } from "bun:test"
import { z } from "zod"
import { virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection } from "../../../../reefkv/src/index.ts"

const value = z.object({ n: z.int() })
const rowsWith = (options) => collection("rows", { key: [Number], value, ...options })
const [bare, indexed] = [rowsWith({}), rowsWith({ index: ["n"] })]
const defaulted = rowsWith({ value: value.extend({ tag: z.string().default("a") }), index: ["tag"] })
const leaseMs = 300

const get = (db) => db.in(bare).get(1)
const inBackground = (definition) => async (db, filled) => {
  await db.in(definition).put(0, { n: 0 })
  await filled
}

/** Each transaction of `work` takes `stepMs`, and `call` runs during it. Returns the pauses, without the longer waits for leases and expiry. */
const pausesOf = async (work, call, { stepMs = 10, stored = bare } = {}) => {
  await using world = await virtualStore()
  await world
    .process()
    .in(stored)
    .putMany(Array.from({ length: 600 }, (_, n) => [n, { n }]))
  const filled = Promise.withResolvers()
  const pauses = []
  const pause = (ms, signal) => {
    pauses.push(ms)
    return world.clock.pause(ms, signal)
  }
  let steps = 0
  const transaction = async (...args) => {
    await call(db, ++steps)
    await world.clock.pause(stepMs)
    return world.store.transaction(...args)
  }
  const onEvent = ({ type }) => type === "indexes-filled" && filled.resolve()
  const db = world.process({ leaseMs, onEvent, clock: { ...world.clock, pause } }, { transaction })
  await work(db, filled.promise)
  expect(steps).toBeGreaterThan(5)
  return pauses.filter((ms) => ms < 100)
}

test.each([
  ["a backfill", inBackground(indexed), get, {}, 20],
  ["the storing of a default", inBackground(defaulted), get, {}, 20],
  ["a removal after db.indexed", (db) => db.indexed(indexed).then(() => db.dropIndex(bare, "n")), get, {}, 20],
  ["a removal", (db) => db.dropIndex(bare, "n"), get, { stored: indexed }, 20],
  ["a backfill with slow steps", inBackground(indexed), get, { stepMs: 100 }, 50],
  ["a backfill beside many callers", inBackground(indexed), (db) => Promise.all(Array(1_024).fill(db).map(get)), {}, 5]
])("%s pauses between its steps", async (_, work, call, options, ms) => {
  const pauses = await pausesOf(work, call, options)
  expect(pauses.length).toBeGreaterThan(1)
  expect(new Set(pauses)).toEqual(new Set([ms]))
})

test.each([
  ["without other calls", inBackground(indexed), () => {}],
  ["while db.indexed waits", (db) => db.indexed(indexed), get],
  ["while db.upgrade waits", (db) => db.upgrade(indexed), get],
  ["for a unique index", inBackground(rowsWith({ unique: ["n"] })), get],
  ["for a by that lacks the index", inBackground(indexed), (db) => db.in(indexed).by("n", 1).values()],
  ["for a byAny that lacks the index", inBackground(indexed), (db) => db.in(indexed).byAny("n", [1]).values()],
  ["for a find that lacks the index", inBackground(indexed), (db) => db.in(indexed).find({ n: 1 }).values()]
])("a backfill makes no pause %s", async (_, work, call) => {
  expect(await pausesOf(work, call)).toEqual([])
})

test("the pauses end a second after the last call", async () => {
  const once = (db, step) => step === 6 && get(db)
  expect(await pausesOf(inBackground(defaulted), once, { stepMs: 400 })).toEqual([50, 50, 50])
})

test("a loop of searches that read all rows lets a transaction commit", async () => {
  await using world = await virtualStore()
  const db = world.process()
  await db.in(bare).putMany(Array.from({ length: 2_000 }, (_, n) => [n, { n }]))
  let [searches, isCommitted] = [0, false]
  const committing = db.transaction((tx) => tx.in(bare).put(0, { n: 0 })).then(() => (isCommitted = true))
  while (!isCommitted && ++searches < 100) await db.in(indexed).by("n", 1).keys()
  await committing
  expect(searches).toBeLessThan(100)
})

test.each(["tx", "db"])("an unawaited task that searches all rows through %s is refused", async (through) => {
  await using world = await virtualStore()
  const db = world.process()
  await db.in(bare).putMany(Array.from({ length: 1_500 }, (_, n) => [n, { n }]))
  const task = async (tx) => {
    for (let n = 0; n < 5; n++) await { db, tx }[through].in(indexed).by("n", n).values()
    await tx.in(bare).put(2, { n: -2 })
  }
  let running: Promise<void> | undefined
  const committing = db.transaction(async (tx) => {
    await tx.in(bare).put(1, { n: -1 })
    running = task(tx)
  })
  await expect(committing).rejects.toThrow("nothing was written")
  await running
  expect(await db.in(bare).getMany([1, 2])).toEqual([{ n: 1 }, { n: 2 }])
})
