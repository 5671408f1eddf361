/** The fields of the commands that depend on their options, and the helpers that send them. */
import { expect, test } from "bun:test"
import { CHECK_SOURCE, kvrpcpb, makeKeyCodec, RERUN_SOURCE } from "@reefkv/wire"
import { Effect, Result } from "effect"
import {
  commitTsCommand,
  givenRead,
  pessimisticLockCommand,
  plainRead,
  reading,
  rollbackCommand
} from "../../../src/txn/requests/commands.ts"
import { getAtPeer } from "../../../src/txn/requests/getAtPeer.ts"
import { Timestamps } from "../../../src/txn/requests/Timestamps.ts"
import { bytes, failure, scripted, writing } from "../scripted.ts"

const codec = makeKeyCodec("V1", "txn")
const region = { start: bytes(""), end: bytes(""), context: kvrpcpb.Context.create() }
const itemsOf = (keys: string) => [...keys].map((key) => ({ key: bytes(key) }))

test("a read names the locks that it passes, and only a validation has its mark", () => {
  const contextOf = (more) => reading(region, { ...plainRead(1n), ...more })
  expect(contextOf({ ignored: new Set([3n]) })).toMatchObject({ resolvedLocks: [3n], requestSource: "" })
  expect(contextOf({ committed: new Set([4n]), isCheck: true })).toMatchObject({
    committedLocks: [4n],
    requestSource: CHECK_SOURCE
  })
})

test.each([
  [{ isReplicaRead: false }, false, false],
  [{ isReplicaRead: true, isStale: false, ignored: new Set([3n]) }, false, false],
  [{ isReplicaRead: true }, false, true],
  [{ isReplicaRead: true, isStaleOnce: true }, false, false],
  [{ isReplicaRead: true, isStaleOnce: true }, true, true]
])("whether a read with %j, at a replica: %p, is stale", (options, replicaRead, expected) => {
  const context = { ...region.context, replicaRead }
  expect(reading({ context }, { ...givenRead(1n), ...options }).staleRead).toBe(expected)
})

test("a read of the commit timestamp asks for it", () => {
  expect(commitTsCommand(codec, bytes("a"), plainRead(1n)).transport.request(region).value.needCommitTs).toBe(true)
})

test.each([
  ["a", true, "WakeUpModeForceLock", ""],
  ["ab", true, "WakeUpModeNormal", ""],
  ["a", false, "WakeUpModeNormal", RERUN_SOURCE]
])("a lock request for %s that takes newer versions (%p) has %s", (keys, takesNewer, mode, requestSource) => {
  const { command } = pessimisticLockCommand(codec, itemsOf(keys), { primary: bytes("a"), waitMs: 1, takesNewer })
  const wakeUpMode = kvrpcpb.PessimisticLockWakeUpMode[mode]
  expect(command.transport.request(region).value).toMatchObject({ wakeUpMode, context: { requestSource } })
})

test("only a repeated prewrite is marked as a retry", async () => {
  const t = scripted()
  t.on("prewrite", "lost")
  await t.run(writing("a"))
  expect(t.requests("prewrite").map(({ context }) => context.isRetryRequest)).toEqual([false, true])
})

test.each(["a", "ax"])("a request for the keys %s reaches each region, and fails with a refusal", async (keys) => {
  const t = scripted()
  const error = failure("refused")
  const sent = t.parts.each(
    itemsOf(keys),
    100,
    (group) => rollbackCommand(codec, group, 1n),
    () => error
  )
  expect(await t.time.until(t.effect(Effect.flip(sent)))).toBe(error)
  expect(t.log).toEqual([...keys].map((key) => `batchRollback ${key}`))
})

test.each([
  [99, "paused"],
  [100, "deadline"]
])("a backoff of %d ms before a deadline at 100 ms ends as %s", async (waitMs, expected) => {
  const t = scripted()
  const pause = t.parts.pause({ next: () => waitMs }, 100, () => failure("deadline"))
  const ended = Effect.match(pause, { onSuccess: () => "paused", onFailure: ({ reason }) => reason })
  expect(await t.time.until(t.effect(ended))).toBe(expected)
})

test.each([
  [100, 100],
  [-5, 1]
])("work with a deadline at %d ms is interrupted at %d ms", async (deadlineMs, expected) => {
  const t = scripted()
  expect(
    await t.time.until(t.effect(t.parts.until(deadlineMs, Effect.never, () => Effect.succeed(t.time.nowMs))))
  ).toBe(expected)
})

test("a read at a peer connects to its store first", async () => {
  const connection = { call: () => Effect.succeed("reply") }
  const stores = { connected: () => undefined, resolve: (_, done) => done(Result.succeed(connection)) }
  const read = { cached: region, key: bytes("a"), region: { id: 2 }, ts: 7n }
  expect(await Effect.runPromise(getAtPeer({ codec, stores }, read, { storeId: 1 }))).toBe("reply")
})

/** The test answers each request to the scheduler by calling its entry of `requests`. */
const moments = () => {
  const [requests, events] = [[], []]
  const timestamps = new Timestamps({
    timestamp: () => Effect.callback((resume) => void requests.push((ts) => resume(Effect.succeed(ts)))),
    timestampAtOnce: (onTimestamp) => void requests.push(onTimestamp)
  })
  const begin = () => Effect.runFork(timestamps.takeForMoment(0, (ts) => events.push(`moment ${ts}`)))
  const takeAtOnce = () =>
    timestamps.takeAtOnce(
      (ts) => events.push(`call ${ts}`),
      () => events.push("call failed")
    )
  return { requests, events, timestamps, begin, takeAtOnce }
}

test.each([
  [
    [0, 1],
    ["moment 1", "call 2"]
  ],
  [
    [1, 0],
    ["moment 1", "call failed"]
  ]
])("a call without a fiber gets no timestamp before an earlier moment (answers %p)", (order, expected) => {
  const { begin, events, requests, takeAtOnce } = moments()
  begin()
  takeAtOnce()
  for (const [i, at] of order.entries()) requests[at](BigInt(i + 1))
  expect(events).toEqual(expected)
})

test("a moment that is interrupted no longer waits", () => {
  const { begin, timestamps } = moments()
  begin().interruptUnsafe()
  expect(timestamps.hasWaitingMoment).toBe(false)
})
