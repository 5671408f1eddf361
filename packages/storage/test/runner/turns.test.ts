/** The turns of one store, on a clock that the test moves. */
import { afterEach, expect, test } from "bun:test"
import { kvrpcpb, TURN_MS_MAX, TURN_WAIT_MS_MAX } from "@reefkv/wire"
import { Clock, Duration, Effect } from "effect"
import { checkEveryMs, Turns, turnsMax } from "../../src/command/Turns.ts"
import { stallMsMax } from "../../src/runner/TurnCalls.ts"
import { kvRead } from "../../src/txn/read.ts"
import { makeTxnWorld, type TxnWorld } from "../support/txns.ts"
import { bytes, text } from "../support/world.ts"

const onePhase = { tryOnePc: true }
let world: TxnWorld
let timers: Array<{ readonly atMs: number; readonly ring: () => void }>
let scheduler: Effect.Effect<bigint, unknown>

const settle = async () => {
  for (let i = 0; i < 3; i++) await new Promise(setImmediate)
}
const pass = async (ms: number) => {
  for (const endMs = world.clock.ms + ms; world.clock.ms < endMs; await settle()) {
    world.clock.ms = Math.min(endMs, world.clock.ms + checkEveryMs)
    const due = timers.filter(({ atMs }) => atMs <= world.clock.ms)
    timers = timers.filter((one) => !due.includes(one))
    for (const { ring } of due) ring()
  }
}

const start = async (config = {}) => {
  timers = []
  scheduler = Effect.succeed(1n)
  const sleep = (time: Duration.Duration) =>
    Effect.callback<void>((resume) => {
      timers.push({ atMs: (world?.clock.ms ?? 0) + Duration.toMillis(time), ring: () => resume(Effect.void) })
    })
  const clock = Object.assign(Object.create(Effect.runSync(Clock.Clock)), { sleep })
  world = await makeTxnWorld(config, { timers: clock, timestamp: Effect.suspend(() => scheduler) })
  await world.prewrite(5, { k: "first" }, onePhase)
  // Each timestamp is new, as a scheduler's.
  let ts = 0n
  Object.defineProperty(world.clock, "timestamp", { configurable: true, get: () => (ts += 100n) })
}
afterEach(() => world.close())

/** Sends a read that asks for the turn. `state` tells what has become of it. */
const take = (part: Partial<kvrpcpb.ReadRequest> = {}, account?: { isClosed: boolean }) => {
  const read = { state: "waits", ts: 0, reply: kvrpcpb.ReadResponse.create() }
  const fields = { context: world.context(), keys: [bytes("k")], takesTurn: true, turnWaitMs: 60_000, ...part }
  const options = account && { reservation: { account, take: () => true } }
  const answer = (reply: kvrpcpb.ReadResponse) => {
    const state = reply.regionError ? "refused" : reply.hasTurn ? "turn" : "no turn"
    Object.assign(read, { state, reply, ts: Number(reply.version) })
  }
  world.storage.run(kvRead, kvrpcpb.ReadRequest.create(fields), 0, answer, options)
  return read
}
const states = (...reads: Array<{ state: string }>) => reads.map(({ state }) => state)
const end = (ts: number, key = "k") =>
  world.call(kvRead, kvrpcpb.ReadRequest.create({ endsTurn: true, keys: [bytes(key)], version: BigInt(ts) }))

test("reads of one key follow each other in order, and each sees the commit before it", async () => {
  await start()
  const timersBefore = timers.length
  const [a, other] = [take(), take({ keys: [bytes("other")] })]
  expect([a.reply.waitedMs, other.state, timers.length]).toEqual([0, "turn", timersBefore])
  const [b, c] = [take(), take()]
  expect([...states(a, b, c), world.storage.stats().lockWaits]).toEqual(["turn", "waits", "waits", 2])
  await pass(30)
  await world.prewrite(a.ts, { k: "of a" }, onePhase)
  expect([...states(b, c), text(b.reply.values[0]), b.reply.waitedMs]).toEqual(["turn", "waits", "of a", 30])
  await end(b.ts)
  expect(c.state).toBe("turn")
})

test("a read takes over the turn of its lost attempt once, and only at that key", async () => {
  await start()
  const [a, b, other] = [take(), take(), take({ keys: [bytes("other")] })]
  const keptTurnTs = BigInt(a.ts)
  const [wrong, again, late] = [take({ keptTurnTs: BigInt(other.ts) }), take({ keptTurnTs }), take({ keptTurnTs })]
  await end(a.ts)
  expect(states(b, wrong, again, late)).toEqual(["waits", "waits", "turn", "waits"])
  await end(again.ts)
  expect(b.state).toBe("turn")
})

test("only a request that names the key ends its turn, and two phases end it with the second", async () => {
  await start()
  const [a, b] = [take(), take()]
  await end(a.ts, "other")
  await end(a.ts + 1)
  await world.prewrite(a.ts, { index: "entry", k: "of a" })
  await world.commit(a.ts, a.ts + 1, ["index"])
  expect(b.state).toBe("waits")
  await world.commit(a.ts, a.ts + 1, ["k"])
  expect([b.state, text(b.reply.values[0])]).toEqual(["turn", "of a"])
})

test.each([true, false])("taking and ending a turn need the right to write the key (%p)", async (mayWrite) => {
  await start()
  const request = kvrpcpb.ReadRequest.create({ keys: [bytes("k")], takesTurn: true, endsTurn: true })
  kvRead.needs(request).limitReserved?.(({ keys }) => mayWrite && text(keys[0]) === "k", "here")
  expect([request.takesTurn, request.endsTurn]).toEqual([mayWrite, mayWrite])
})

test("a silent client loses its turn, but not while the store writes its commit", async () => {
  await start()
  const [, b, c] = [take(), take(), take()]
  await pass(TURN_MS_MAX - 1)
  expect(b.state).toBe("waits")
  await pass(checkEveryMs)
  world.router.hold()
  const written = world.prewrite(b.ts, { k: "of b" }, onePhase)
  await pass(2 * TURN_MS_MAX)
  expect(states(b, c)).toEqual(["turn", "waits"])
  world.router.release()
  await written
  expect([c.state, text(c.reply.values[0])]).toEqual(["turn", "of b"])
})

test("a client that falls silent after a refused prewrite loses its turn", async () => {
  await start()
  const [a, b] = [take(), take()]
  await world.prewrite(a.ts + 1, { k: "of another" }, onePhase)
  await world.prewrite(a.ts, { k: "of a" }, onePhase)
  await pass(TURN_MS_MAX)
  expect(b.state).toBe("turn")
})

test("in a stalled queue, a read waits for a third of its time or for a second, and then gets no turn", async () => {
  await start()
  const [a, hasty, patient] = [take(), take({ turnWaitMs: 120 }), take()]
  world.router.hold()
  const written = world.prewrite(a.ts, { k: "of a" }, onePhase)
  await pass(50)
  expect(states(hasty, patient)).toEqual(["no turn", "waits"])
  await pass(stallMsMax - 50)
  expect(patient.state).toBe("no turn")
  world.router.release()
  await written
})

test.each([
  [1_200, 1_200],
  [60_000, TURN_WAIT_MS_MAX]
])("in a queue that advances, a read that allows %d ms waits for %d ms", async (turnWaitMs, waitMs) => {
  await start()
  const before = Array.from({ length: waitMs / 100 + 1 }, () => take())
  const last = take({ turnWaitMs })
  for (const one of before.slice(0, -1)) {
    expect(last.state).toBe("waits")
    await end(one.ts)
    await pass(100)
  }
  expect(last.state).toBe("no turn")
})

test("turns that expire do not count as an advance of the queue", async () => {
  await start()
  const reads = Array.from({ length: 10 }, () => take())
  await pass(stallMsMax)
  expect(reads[9].state).toBe("no turn")
})

test("a closed connection loses its turn and its places, and a frozen one stalls the key once", async () => {
  await start()
  const [dead, frozen] = [{ isClosed: false }, { isClosed: false }]
  const twelve = (account: typeof dead) => Array.from({ length: 12 }, () => take({}, account))
  const [ofDead, ofFrozen, last] = [twelve(dead), twelve(frozen), take()]
  dead.isClosed = true
  await pass(checkEveryMs)
  expect(states(ofDead[11], ofFrozen[0], last)).toEqual(["no turn", "turn", "waits"])
  await pass(TURN_MS_MAX)
  expect(states(ofFrozen[11], last)).toEqual(["no turn", "turn"])
})

test("a turn begins after the key's lock is removed, and is passed on if the lock stays", async () => {
  await start()
  await world.lock(7, "k")
  const a = take()
  expect(a.state).toBe("waits")
  await world.prewrite(7, { k: "locked" }, { forUpdateTs: 7n, pessimisticActions: [1] })
  await world.commit(7, 8, ["k"])
  expect([a.state, text(a.reply.values[0])]).toEqual(["turn", "locked"])
  await end(a.ts)
  await world.lock(9_000, "k")
  const b = take()
  await pass(TURN_MS_MAX + checkEveryMs)
  expect(b.state).toBe("no turn")
})

test("turns alternate with the transactions that wait for the key's lock", async () => {
  await start()
  await world.lock(7, "k")
  const order: Array<string> = []
  const lockers = [8, 9].map(async (ts) => {
    // A woken request is told to lock again.
    await world.lock(ts, "k", { waitTimeout: 1_000 })
    await world.lock(ts, "k", { forUpdateTs: 50n })
    order.push(`${ts} after ${states(a, b)}`)
    await world.rollback(ts, ["k"])
  })
  await settle()
  const [a, b] = [take(), take()]
  await world.rollback(7, ["k"])
  await settle()
  expect([a.state, order]).toEqual(["turn", []])
  await end(a.ts)
  await lockers[0]
  await end(b.ts)
  await lockers[1]
  expect(order).toEqual(["8 after turn,waits", "9 after turn,turn"])
})

test("after a split or a merge the waiters queue anew, without waiting for the old turn", async () => {
  await start()
  const [, b, c, d] = [take(), take(), take(), take()]
  const [left, right] = world.router.split(1, [bytes("z\0\0\0\0\0\0\0\xf8")])
  await settle()
  expect(states(b, c, d)).toEqual(["turn", "waits", "waits"])
  world.router.merge(left.id, right.id)
  await settle()
  expect(states(c, d)).toEqual(["turn", "waits"])
})

test("after a split, the time in the old queue does not count as a stall", async () => {
  await start()
  const reads = Array.from({ length: 14 }, () => take())
  for (const one of reads.slice(0, 11)) {
    await end(one.ts)
    await pass(100)
  }
  world.router.split(1, [bytes("z\0\0\0\0\0\0\0\xf8")])
  await pass(3 * checkEveryMs)
  expect(states(...reads.slice(12))).toEqual(["turn", "waits"])
})

test("the waiters are sent to a new leader, and refused after a removal of the region or a stop", async () => {
  await start()
  const { router } = world
  const status = router.region(1)
  for (const [now, error] of [
    [{ ...status, leaderPeerId: 12 }, "notLeader"],
    [undefined, "regionNotFound"]
  ]) {
    router.regionByKey = () => status
    const [, waiter] = [take(), take()]
    router.regionByKey = () => now
    router.loseLeadership(1)
    await settle()
    expect(waiter.reply.regionError?.[error]).toBeDefined()
  }
  router.regionByKey = () => status
  const [, waiter] = [take(), take()]
  await world.close()
  expect(states(waiter, take())).toEqual(["refused", "refused"])
})

test("a store without the scheduler's leader asks for the timestamp after the wait, and declines without one", async () => {
  await start()
  Object.defineProperty(world.clock, "timestamp", { value: 0n })
  scheduler = Effect.succeed(50n)
  const [a, b, c] = [take(), take(), take()]
  await settle()
  scheduler = Effect.never
  await end(a.ts)
  scheduler = Effect.succeed(70n)
  await pass(TURN_MS_MAX + checkEveryMs)
  expect([a, b, c].map(({ state, ts }) => `${state} at ${ts}`)).toEqual(["turn at 50", "no turn at 0", "turn at 70"])
})

test("waiters and turns are bounded, and overdue turns make room", async () => {
  await start({ lockWaitersMax: 2 })
  expect(states(take(), take(), take(), take())).toEqual(["turn", "waits", "waits", "no turn"])
  let nowMs = 0
  const turns = new Turns(Effect.runFork, 0, () => nowMs)
  const isGiven = (name: string) => {
    let hasTurn = false
    turns.take(bytes(name), 1, { onTurn: (turn) => (hasTurn = turns.start(turn, BigInt(name))), onNoTurn: () => {} })
    return hasTurn
  }
  for (let key = 1; key <= turnsMax; key++) isGiven(`${key}`)
  expect(isGiven("-1")).toBe(false)
  nowMs += TURN_MS_MAX
  expect(isGiven("-1")).toBe(true)
})

test("thousands of invalid reads pass the turn on without recursion", async () => {
  await start()
  const a = take()
  const invalid = Array.from({ length: 10_000 }, () => take({ reverse: true }))
  const last = take()
  await end(a.ts)
  expect(states(invalid[9_999], last)).toEqual(["no turn", "turn"])
})
