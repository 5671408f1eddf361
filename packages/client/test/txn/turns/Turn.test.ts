/** The decisions of one attempt's turn. tests/product/crowds/hotRow.test.ts runs them against a store. */
import { expect, test } from "bun:test"
import { kvrpcpb, TURN_MS_MAX } from "@reefkv/wire"
import { Contention } from "../../../src/txn/call/Contention.ts"
import { BusyKeys, busyMs } from "../../../src/txn/turns/BusyKeys.ts"
import { Turn } from "../../../src/txn/turns/Turn.ts"

const read = { keys: [Uint8Array.of(1)] }

const start = (changes = {}) => {
  const world = { nowMs: 0, ends: 0 }
  const runner = { nowMs: () => world.nowMs, offers: () => true, savesRoundTrip: () => true, send: () => world.ends++ }
  const contention = Object.assign(new Contention(), { attempts: 1 })
  const attempt = {
    call: { isOwn: true, nesting: { isInner: false }, contention, attemptsMax: 100 },
    deadlineMs: 15_000,
    writes: { find: () => ({}) },
    parts: {
      routing: { runner, settings: { attemptTimeoutMs: 5_000 }, stores: {} },
      busyKeys: new BusyKeys(),
      reruns: { isOwn: () => false }
    },
    ...changes
  }
  const turn = Turn.of(attempt)
  const asked = turn?.ask(read)
  const grant = (waitedMs = 0) =>
    turn.onReply(read, kvrpcpb.ReadResponse.create({ hasTurn: true, version: 7n, waitedMs }))
  return { asked, contention, grant, turn, world }
}

test("an attempt with locks waits for no turn, and others wait for a part of their time", () => {
  expect([start({ blocksOthers: true }).turn, start({ rerunLock: {} }).turn]).toEqual([undefined, undefined])
  expect([start().asked.turnWaitMs, start({ deadlineMs: 100 }).asked.turnWaitMs]).toEqual([3_750, 75])
})

test("a turn that the attempt cannot use is ended at once", () => {
  const [abandoned, overtaken] = [start(), start({ startTs: 5n })]
  abandoned.turn.onAttemptEnded({ hasWritten: false })
  abandoned.grant()
  overtaken.grant()
  expect([abandoned.world.ends, overtaken.world.ends]).toEqual([1, 1])
})

test.each([
  [true, {}, 0],
  [true, undefined, 1],
  [false, {}, 1]
])("only a commit of the key needs no message (written: %p, the key: %p)", (hasWritten, found, ends) => {
  const { grant, turn, world } = start({ writes: { find: () => found } })
  grant()
  turn.onAttemptEnded({ hasWritten })
  turn.onAttemptEnded({ hasWritten })
  expect(world.ends).toBe(ends)
})

test.each([
  [{}, 7n, 0],
  [{ hasInner: true }, undefined, 1],
  [{ deadlineMs: 0 }, undefined, 1]
])("a loser keeps its turn only if it runs again at once (%j)", (changes, keptTurnTs, ends) => {
  const { contention, grant, turn, world } = start(changes)
  grant()
  turn.onAttemptEnded({ hasLost: true, hasWritten: false })
  expect([contention.keptTurnTs, world.ends]).toEqual([keptTurnTs, ends])
})

test("an inner transaction waits for no turn, because its holder may be waiting for the outer one", () => {
  expect(start({ call: { isOwn: true, nesting: { isInner: true } } }).turn).toBeUndefined()
})

test("a last attempt takes a lock instead of another turn", () => {
  const contention = Object.assign(new Contention(), { attempts: 1 })
  const { grant, turn } = start({ call: { isOwn: true, nesting: {}, contention, attemptsMax: 2 } })
  grant()
  expect(turn.retriesAtOnce).toBe(false)
})

test("the wait counts as contention, so that a timeout names its cause", () => {
  const { contention, grant } = start()
  grant(300)
  expect([contention.key, contention.waitedMs]).toEqual([read.keys[0], 300])
})

test("a loser takes another turn, unless it is slow, has lost too often, or has met a reservation", () => {
  const [usual, slow, unlucky, reserved] = [start(), start(), start(), start({ reservationLock: read.keys[0] })]
  for (const { grant } of [usual, slow, unlucky, reserved]) grant()
  slow.world.nowMs += TURN_MS_MAX
  unlucky.contention.attempts = 4
  expect([usual, slow, unlucky, reserved].map(({ turn }) => turn.retriesAtOnce)).toEqual([true, false, false, false])
})

test("busy keys are forgotten after their time, and beyond their bound", () => {
  const busy = new BusyKeys()
  const keyOf = (n: number) => Uint8Array.of(n >> 8, n)
  for (let n = 0; n < 2_000; n++) busy.add(keyOf(n), 0)
  expect([busy.has(keyOf(0), 0), busy.has(keyOf(1_999), busyMs - 1)]).toEqual([false, true])
  expect([busy.has(keyOf(1_999), busyMs), busy.isEmpty]).toEqual([false, true])
})
