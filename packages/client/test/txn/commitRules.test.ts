/** Bounds and rare branches of the commit, each with only the parts of a transaction that it reads. */
import { expect, test } from "bun:test"
import { CHECKED_KEYS_MAX, composeTimestamp, kvrpcpb, makeKeyCodec } from "@reefkv/wire"
import { Effect } from "effect"
import { WriteBuffer } from "../../src/txn/buffer/WriteBuffer.ts"
import { obstacleTo } from "../../src/txn/commit/beforePrewrite.ts"
import { checkReads, readsForStore } from "../../src/txn/commit/checkReads.ts"
import { lockLate } from "../../src/txn/commit/prewriteConflicts.ts"
import { TxnStatuses } from "../../src/txn/locks/TxnStatuses.ts"
import { ReadSet } from "../../src/txn/reads/ReadSet.ts"
import { withoutRepeats } from "../../src/txn/requests/commands.ts"

const key = Uint8Array.of(97)
const codec = makeKeyCodec("V1", "txn")
const everywhere = { start: new Uint8Array(), end: new Uint8Array() }

test("a request never names a key twice", () => {
  expect(withoutRepeats([{ key }, { key: Uint8Array.of(97) }])).toEqual([{ key }])
})

test("only a commit of few keys gives way to a queued rerun", () => {
  const call = { attemptsMax: 9, contention: { attempts: 1 }, nesting: {} }
  const txn = { call, deadlineMs: 1, parts: { reruns: { claimedOf: () => key } } }
  const obstacleOf = (count: number) => obstacleTo(txn, Array(count).fill({ key }), 0)?.type
  expect([obstacleOf(256), obstacleOf(256 + 1)]).toEqual(["RerunQueued", undefined])
})

test("a store validates scans only if their entries are known to be few", () => {
  const isSent = (entries: Array<unknown> | undefined) => {
    const readSet = new ReadSet()
    readSet.ranges.push({ range: everywhere, entries })
    const routing = { pd: {}, cache: { locate: () => everywhere } }
    const txn = { parts: { routing }, recorded: { isSettled: true, close: () => {}, readSet }, startTs: 1n }
    return readsForStore(txn, [{ key }]) !== undefined
  }
  expect([Array(CHECKED_KEYS_MAX), Array(CHECKED_KEYS_MAX + 1), undefined].map(isSent)).toEqual([true, false, false])
})

test("keys are read again in batches of at most 4 MiB", async () => {
  const readSet = new ReadSet()
  for (const [i, mib] of [3, 3, 1, 1].entries()) readSet.keys.set(`${i}`, { key, bytes: mib * 2 ** 20, isCopied: true })
  const sizes: Array<number> = []
  const batchGet = (items) => Effect.sync(() => sizes.push(items.length) && [])
  const txn = { recorded: { readSet }, writes: new WriteBuffer(), readsAt: () => ({ batchGet }) }
  await Effect.runPromise(checkReads(txn, 2n, { isPrewritten: true }))
  expect(sizes).toEqual([1, 2, 1])
})

test.each([
  ["put", 5n, "accepted"],
  ["insert", 5n, "exists"],
  ["put", 6n, "refused"]
])("a rerun's %s of a key that it locked later, changed at %p, is %s", async (op, conflictCommitTs, expected) => {
  const writes = new WriteBuffer()
  writes.set(op, key, key)
  writes.setLocked(key, key)
  const txn = { parts: { routing: { codec } }, startTs: 5n, rerunLock: {}, writes }
  const errors = [{ conflict: { key: codec.encodeKey(key), conflictTs: 6n, conflictCommitTs } }]
  const guards = new Map()
  const result = await Effect.runPromise(
    lockLate(txn, { guards, startTs: 1n }, { errors, mutations: [{ key, op }] })
  ).then(
    (left) => (left.length === 0 ? "accepted" : "refused"),
    ({ reason }) => reason
  )
  expect([result, guards.size]).toEqual([expected, expected === "accepted" ? 1 : 0])
})

test.each([
  [10, "RolledBack"],
  [1_000, "Running"]
])("a lock that is reported without its TTL of %d ms, and has no primary, is %s", async (lockTtl, type) => {
  const lock = kvrpcpb.LockInfo.create({ key, primaryLock: key, lockVersion: composeTimestamp(1, 0) })
  let requests = 0
  const runUntil = ({ transport }) => {
    if (++requests > 3) throw new Error("too many requests")
    const { case: name, value } = transport.request(everywhere)
    const error = value.rollbackIfNotExist ? undefined : { txnNotFound: {} }
    const reply =
      name === "scanLock" ? { locks: [{ ...lock, lockTtl }] } : kvrpcpb.CheckTxnStatusResponse.create({ error })
    return Effect.succeed({ reply: { value: reply } })
  }
  const parts = { routing: { codec, runner: { runUntil } }, timestamp: () => Effect.succeed(composeTimestamp(100, 0)) }
  expect(await Effect.runPromise(new TxnStatuses(parts).of(lock, { readerTs: undefined }))).toEqual({ type })
})
