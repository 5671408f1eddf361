/** Calls share the read of a shape, and the store does not answer for a little longer than one timeout. */
import { expect, test } from "bun:test"
import { virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, KvError, unchecked } from "../../../../reefkv/src/index.ts"

const rows = collection("rows", { key: [Number], value: unchecked() })
const timeoutMs = 15_000

const put = (db, id = -1) => db.in(rows).put([id], 1)

/** Returns the outcome of a call at each of the times, and how many reads have met the outage. */
const duringOutage = async (call, { before = () => {}, isKnown, outageMs, startsMs }) => {
  await using world = await virtualStore()
  const { clock, store } = world
  let endMs = 0
  let reads = 0
  const snapshot = (options) => {
    const real = store.snapshot(options)
    const get = async (...args) => {
      const waitMs = endMs - clock.nowMs()
      if (waitMs > 0) {
        reads++
        await clock.pause(Math.min(waitMs, timeoutMs))
      }
      if (waitMs > timeoutMs) throw new KvError({ reason: "deadline", message: "timed out" })
      return real.get(...args)
    }
    return { ...real, get }
  }
  const db = world.process({ leaseMs: 100 }, { snapshot })
  await put(isKnown ? db : world.process())
  before(db)
  await clock.pause(200)
  endMs = clock.nowMs() + outageMs
  const beganMs = clock.nowMs()
  const endsMs = []
  const outcomes = startsMs.map(async (ms) => {
    await clock.pause(ms)
    return call(db, ms)
      .finally(() => endsMs.push(clock.nowMs() - beganMs))
      .then(
        () => "done",
        ({ reason }) => reason
      )
  })
  return { outcomes: await Promise.all(outcomes), endsMs, reads }
}

test.each([
  ["a write whose lease has ended", put, true],
  ["the first write of a definition", put, false],
  ["the first read of a definition", (db) => db.in(rows).get([1]), false]
])("%s does not fail with the timeout of an earlier call", async (_, call, isKnown) => {
  const { outcomes } = await duringOutage(call, { isKnown, outageMs: 16_000, startsMs: [0, 5_000, 14_000] })
  expect(outcomes).toEqual(["deadline", "done", "done"])
})

test("a commit that renews its lease does not fail with the timeout of an earlier call", async () => {
  const mayCommit = Promise.withResolvers()
  let runs = 0
  let committed: Promise<void>
  const body = async (tx) => {
    runs++
    await put(tx, -2)
    await mayCommit.promise
  }
  const before = (db) => {
    committed = db.transaction(body, { timeoutMs: 4 * timeoutMs })
  }
  const call = (db, ms) => {
    if (ms === 0) return put(db)
    mayCommit.resolve()
    return committed
  }
  const { outcomes } = await duringOutage(call, { before, isKnown: true, outageMs: 16_000, startsMs: [0, 5_000] })
  expect([outcomes, runs]).toEqual([["deadline", "done"], 1])
})

test("in a longer outage, the late calls share one more read, and each fails after its own timeout", async () => {
  const startsMs = [0, 500, 5_000, 14_000]
  const { endsMs, outcomes, reads } = await duringOutage(put, { isKnown: false, outageMs: 60_000, startsMs })
  expect([new Set(outcomes), reads]).toEqual([new Set(["deadline"]), 2])
  expect(endsMs.map((ms) => Math.round(ms / 1_000))).toEqual([15, 15, 20, 29])
})

test("the first writes on a slow store share one preparation", async () => {
  const teams = collection("teams", { key: [Number], value: unchecked() })
  const references = [{ on: "team", to: teams }]
  const players = collection("players", { key: [Number], value: unchecked(), index: ["team"], references })
  await using world = await virtualStore()
  const { clock, store } = world
  await world.process().in(teams).put([1], {})
  let transactions = 0
  const transaction = (body, options) => {
    transactions++
    return store.transaction((txn) => Promise.resolve(body(txn)).finally(() => clock.pause(2_500)), options)
  }
  const db = world.process({ leaseMs: 5_000 }, { transaction })
  const write = (_, i) => clock.pause(300 * i).then(() => db.in(players).put([i], { team: 1 }))
  await Promise.all(Array.from({ length: 20 }, write))
  expect(transactions).toBe(22)
})
