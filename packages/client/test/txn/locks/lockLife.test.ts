import { expect, test } from "bun:test"
import { keepAlive, unlockLater } from "../../../src/txn/locks/lockLife.ts"
import { itemsOf, keysOf, scriptedStores, unreachable } from "../scriptedStores.ts"

const primaries = (letters: string) => () => keysOf(letters).map((primary) => ({ primary, startTs: 1n, lockTtlMs: 1 }))

test.each([
  [9_000, [1_000, 2_000]],
  [1_800, [600, 1_200, 1_800]]
])("locks with a TTL of %d ms get heartbeats at %p, even if those fail", (ttlMs, times) => {
  const { advance, answers, parts, sent } = scriptedStores()
  answers.txnHeartBeat = () => unreachable
  const beats = keepAlive(parts, primaries("a"), () => ttlMs)
  advance(2_000)
  beats.interruptUnsafe()
  advance(5_000)
  expect(sent("txnHeartBeat").map(({ atMs }) => atMs)).toEqual(times)
})

test("a slow heartbeat does not delay those of other primary keys", () => {
  const { advance, answers, parts, takeLog } = scriptedStores()
  answers.txnHeartBeat = () => ({ afterMs: 500 })
  keepAlive(parts, primaries("ab"))
  advance(1_000)
  expect(takeLog()).toEqual(["txnHeartBeat a", "txnHeartBeat b"])
})

test("locks are removed as background work, which is not started for an empty list", () => {
  const { parts, run, sent } = scriptedStores()
  const work = []
  parts.finish = (effect) => work.push(effect)
  for (const letters of ["", "a"]) unlockLater(parts, itemsOf(letters), 1n, 2n)
  expect(work).toHaveLength(1)
  run(work[0])
  expect(sent("pessimisticRollback")).toMatchObject([{ keys: ["a"], startVersion: 1n, forUpdateTs: 2n }])
})
