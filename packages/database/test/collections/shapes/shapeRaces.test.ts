/** A change of indexes or of the version meets expired rows, a process that is paused, or one that knows an older shape. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"
import { changeShape, readShape } from "../../../src/collections/shapes/storedShape.ts"
import { packKey, unpackKey } from "../../../src/format/key.ts"
import { indexOf, join, rowsOf, tuplesWith } from "../../../src/format/layout.ts"
import { makeClock } from "../../../src/time/Clock.ts"

const leaseMs = 100
let world: VirtualStore
let db: Database
const start = (changes = {}, options = {}) => world.process({ leaseMs, ...options }, changes)
beforeEach(async () => {
  world = await virtualStore()
  db = start()
})
afterEach(() => world.close())

const users = (options = {}) => collection("users", { key: [Number], value: unchecked(), ...options })
const bare = users()
const unique = users({ unique: ["email"] })
const shape = () => readShape(world.store.snapshot(), "users")
const entries = async (field) =>
  (
    await world.store
      .snapshot()
      .scan(tuplesWith(indexOf("users", field)))
      .toArray()
  ).map(([key, packed]) => `${unpackKey(key, [])[3]} → ${unpackKey(packed, ["number"])[0]}`)
const ids = async (list) => (await list.toArray()).map(([[id]]) => id)
const reasonOf = (call) =>
  call.then(
    () => "done",
    ({ reason }) => reason
  )
const until = async (holds) => {
  while (!(await holds())) await world.clock.pause(1)
}

describe("a row that has expired before an index is filled", () => {
  beforeEach(async () => {
    // The first deletion of expired rows is over, and the next is far away.
    await db.in(bare).put([0], {})
    await world.clock.pause(1_000)
    await db.in(bare).put([1], { email: "ada" }, { ttl: "10ms" })
  })
  const rowKey = join(rowsOf("users"), packKey([1]))
  /** A released program leaves the expired row without its entries. */
  const fillAsReleased = async () => {
    const row = await world.store.snapshot().get(rowKey)
    await db.indexed(unique)
    await world.store.transaction((txn) => txn.put(rowKey, row))
  }

  test("is deleted by the filling", async () => {
    await db.indexed(unique)
    expect(await world.store.snapshot().get(rowKey)).toBeUndefined()
  })

  test("is found when it is written again with the same value", async () => {
    await fillAsReleased()
    await db.in(unique).put([1], { email: "ada" })
    expect(await ids(db.in(unique).by("email", "ada"))).toEqual([1])
  })

  test("does not take the entry of another row with it", async () => {
    await db.in(bare).put([2], { email: "ada" })
    await fillAsReleased()
    await db.in(unique).delete(1)
    expect(await ids(db.in(unique).by("email", "ada"))).toEqual([2])
    expect(await reasonOf(db.in(unique).put([3], { email: "ada" }))).toBe("taken")
  })
})

test("a duplicate that gives up its value while the unique index is filled leaves no entry", async () => {
  await db.in(bare).putMany([1, 2].map((id) => [[id], { email: "ada" }]))
  await changeShape(world.store, "users", await shape(), {
    adding: [{ field: "email", unique: true, state: "writes" }]
  })
  const entry = join(indexOf("users", "email"), packKey(["ada"]))
  await world.store.transaction((txn) => txn.put(entry, packKey([2])))
  const [slow, other] = [start(), start()]
  const written = Promise.withResolvers()
  const filled = Promise.withResolvers()
  const moving = slow.transaction(async (tx) => {
    await tx.in(bare).put([1], { email: "eve" })
    written.resolve()
    await filled.promise
  })
  await written.promise
  await other.in(bare).delete(2)
  // The filling reads row 1 with its old value, and finds the entry free.
  await world.store.transaction((txn) => txn.put(entry, packKey([1])))
  filled.resolve()
  await moving
  expect(await entries("email")).toEqual(["eve → 1"])
})

/** A process whose timers stop at `pause`. After `resume`, the timer that renews its lock is the last to ring. */
const pausable = () => {
  let due: Array<() => void> | undefined
  let isResumed = false
  const clock = makeClock(world.clock.nowMs, (ms, ring) => {
    const cancelled = new AbortController()
    world.clock.pause(ms, cancelled.signal).then(() => {
      const late = () => world.clock.pause(ms > 2 * leaseMs ? 10 * leaseMs : 0).then(ring)
      if (cancelled.signal.aborted) return
      if (due === undefined || isResumed) ring()
      else due.push(late)
    })
    return () => cancelled.abort()
  })
  return {
    db: start({}, { clock }),
    pause: async () => {
      await world.clock.pause(leaseMs / 2)
      due = []
    },
    resume: () => {
      isResumed = true
      for (const ring of due) ring()
    }
  }
}

const up = ({ mail, ...rest }) => ({ ...rest, email: mail })
const down = ({ email, ...rest }) => ({ ...rest, mail: email })
const first = users({ unique: ["mail"] })
const second = users({ unique: ["email"], migrations: [{ up, down, renames: { mail: "email" } }] })

describe("a process that was paused for longer than its lock", () => {
  test("does not fill an index that has been dropped meanwhile", async () => {
    await db.in(bare).put([1], { email: "ada" })
    const paused = pausable()
    const filling = reasonOf(paused.db.indexed(unique))
    await until(async () => (await shape()).adding[0]?.state === "writes")
    await paused.pause()
    await db.dropIndex(bare, "email")
    paused.resume()
    const outcome = await filling
    expect(await entries("email")).toEqual([])
    expect(outcome).toBe("deadline")
  })

  test("does not finish an upgrade that has been taken back meanwhile", async () => {
    const plain = users({ index: ["email"], migrations: second.migrations })
    await db.in(first).put([1], { mail: "ada" })
    const paused = pausable()
    const upgrading = reasonOf(paused.db.upgrade(plain))
    await until(async () => (await shape()).upgradingFrom === 0)
    await paused.pause()
    await db.downgrade(plain, { migrations: 0 })
    paused.resume()
    expect(await upgrading).toBe("deadline")
    expect(await start().in(first).get(1)).toEqual({ mail: "ada" })
  })
})

describe.each(["upgrade", "downgrade"])("during the %s of a renamed field", (call) => {
  /** Calls `meet` at each change of the shape, with a process that has read the shape just before, and one that reads it anew. */
  const atEachStep = async (meet) => {
    await db.in(first).put([0], { mail: "first" })
    if (call === "downgrade") await db.upgrade(second)
    const watched = async (body, options) => {
      const [before, stale] = [await shape(), start()]
      await stale.in(second).put([0], { email: "first" })
      await stale.in(second).getBy("email", "first")
      const result = await world.store.transaction(body, options)
      if ((await shape()).changes !== before.changes) await meet(stale.in(second), start().in(second), ++steps)
      return result
    }
    let steps = 0
    await start({ transaction: watched })[call](second, call === "downgrade" ? { migrations: 0 } : undefined)
    expect(steps).toBeGreaterThan(1)
  }

  test("a search finds the row that another process has just written", () =>
    atEachStep(async (stale, fresh, step) => {
      await fresh.put([step], { email: `${step}` })
      expect(await ids(stale.by("email", `${step}`))).toEqual([step])
    }))

  test("the value that another process has just written is taken", () =>
    atEachStep(async (stale, fresh, step) => {
      await fresh.put([step], { email: `${step}` })
      expect(await reasonOf(stale.put([-step], { email: `${step}` }))).toBe("taken")
    }))

  test("only one of two writes at the same time gets a value", () =>
    atEachStep(async (stale, fresh, step) => {
      await fresh.delete(-1_000)
      const writes = [fresh.put([step], { email: `${step}` }), stale.put([-step], { email: `${step}` })]
      expect((await Promise.all(writes.map(reasonOf))).sort()).toEqual(["done", "taken"])
    }))
})
