/** The rules for taking many locks, for waiting in a prewrite, and for the work after a commit. */
import { expect, test } from "bun:test"
import { composeTimestamp, kvrpcpb, makeKeyCodec } from "@reefkv/wire"
import { Effect } from "effect"
import { mustGiveWay } from "../../src/txn/commit/prewriteConflicts.ts"
import { holdEveryMs } from "../../src/txn/history/Holds.ts"
import { KeyQueue } from "../../src/txn/locks/KeyQueue.ts"
import { QueueWait } from "../../src/txn/locks/QueueWait.ts"
import { getCommand, plainRead } from "../../src/txn/requests/commands.ts"
import { KeepProcess, makeSecondPhases } from "../../src/txn/requests/secondPhases.ts"
import { lockInBatches } from "../../src/txn/retries/lockInBatches.ts"
import { RerunLock } from "../../src/txn/retries/RerunLock.ts"

const numberOf = (key: Uint8Array) => Buffer.from(key).readUInt16BE()
const keysUpTo = (count: number) => Array.from({ length: count }, (_, i) => Uint8Array.of(i >> 8, i))

/** Returns the steps. A batch is refused at its first contended key, and `taken` also refuses a request of a burst. */
const stepsOf = (count: number, contended: Array<number>, taken = -1) => {
  const steps: Array<string> = []
  const locks = {
    askForBatch: (keys) =>
      Effect.sync(() => {
        const key = keys.find((one) => contended.includes(numberOf(one)))
        if (key === undefined) steps.push(`batch ${numberOf(keys[0])}+${keys.length}`)
        return { count: keys.length, error: key && { conflict: { key } } }
      }),
    ask: (_wait, key) =>
      Effect.sync(() => {
        if (steps.at(-1) !== "burst") steps.push("burst")
        return numberOf(key) === taken ? {} : undefined
      }),
    unlock: (keys) => steps.push(`unlock ${numberOf(keys[0])}+${keys.length}`)
  }
  const lockKey = (key) => Effect.sync(() => steps.push(`${numberOf(key)}`))
  const locking = { locks, lockKey, timestamp: Effect.succeed(1n), decodeKey: (key) => key, isStopped: () => false }
  Effect.runSync(lockInBatches(locking, keysUpTo(count), []))
  return steps
}

test("a burst follows eight refused batches, and its refused key is then awaited without later locks", () => {
  const first = [0, 1, 2, 3, 4, 5, 6, 7]
  const singly = first.slice(0, 7).map(String)
  expect(stepsOf(300, first)).toEqual([...singly, "burst", "batch 263+37"])
  expect(stepsOf(300, first, 20)).toEqual([...singly, "burst", "unlock 21+242", "20", "batch 21+279"])
})

test("refusals that are far apart start no burst", () => {
  const contended = Array.from({ length: 10 }, (_, i) => 100 * i)
  expect(stepsOf(1_000, contended)).toEqual(contended.flatMap((at) => [`${at}`, `batch ${at + 1}+99`]))
})

test.each([
  ["an older prewrite", false, { pausedMs: 9_000 }],
  ["a newer prewrite", true, { isNewer: true }],
  ["a newer prewrite, at first in a rerun", false, { isNewer: true, guards: new Map(), pausedMs: 99 }],
  ["a newer prewrite, later in a rerun", true, { isNewer: true, guards: new Map(), pausedMs: 100 }],
  ["a newer pessimistic lock", true, { isPessimistic: true, isNewer: true, isLast: true }],
  ["a pessimistic lock within its TTL", true, { isPessimistic: true, lockTtl: 10 }],
  ["a pessimistic lock that may have expired", false, { isPessimistic: true, lockTtl: 9 }],
  ["a confirmed pessimistic lock", true, { isPessimistic: true, isConfirmed: true }],
  ["such a lock, at first in the last attempt", false, { isPessimistic: true, isConfirmed: true, isLast: true }],
  ["such a lock, later", true, { isPessimistic: true, isConfirmed: true, isLast: true, pausedMs: 400 }],
  ["an unconfirmed lock, as late", false, { isPessimistic: true, isLast: true, pausedMs: 400 }]
])(
  "a prewrite gives way to %s: %p",
  (_, expected, { guards, isLast, isNewer, isPessimistic, lockTtl = 0, ...standing }) => {
    const txn = { ageMs: 5, call: { attemptsMax: 2, contention: { attempts: isLast ? 2 : 1 } } }
    const lockType = isPessimistic ? kvrpcpb.Op.PessimisticLock : kvrpcpb.Op.Put
    const lock = { lockType, lockTtl, lockVersion: composeTimestamp(isNewer ? 105 : 95, 0) }
    const plan = { guards, startTs: composeTimestamp(100, 0) }
    expect(mustGiveWay(txn, plan, lock, { blocksOthers: true, isConfirmed: false, pausedMs: 0, ...standing })).toBe(
      expected
    )
  }
)

test("the work after a commit keeps the process alive, and closing waits for it", async () => {
  const events: Array<string> = []
  const keep = () => events.push("kept") && (() => events.push("let go"))
  const work = Effect.map(Effect.yieldNow, () => void events.push("done"))
  await Effect.map(makeSecondPhases(), (finish) => finish(work)).pipe(
    Effect.provideService(KeepProcess, keep),
    Effect.scoped,
    Effect.runPromise
  )
  await Promise.resolve()
  expect(events).toEqual(["kept", "done", "let go"])
})

test("a command does not take the reply of another kind of command", () => {
  const { replyIn } = getCommand(makeKeyCodec("V1", "txn"), Uint8Array.of(1), plainRead(1n)).transport
  expect([replyIn({ case: "scan", value: {} }), replyIn({ case: "get", value: {} })]).toEqual([
    undefined,
    { value: {} }
  ])
})

test("a request that waits in the client is watched until it is sent", () => {
  const [queue, bodies] = [new KeyQueue(), new Set()]
  const parts = { bodies, routing: { runner: { nowMs: () => 0 } } }
  const [first, second] = [new QueueWait(parts, queue, "a"), new QueueWait(parts, queue, "a")]
  second.whenReady(100, () => {})
  expect([...bodies]).toEqual([second])
  first.leave()
  expect(bodies.size).toBe(0)
})

test("a rerun lock holds its timestamp from half an interval on", () => {
  const lock = { lockTs: 7n, lockTsMs: 0, keys: { all: keysUpTo(1) } }
  const heldAt = (ms: number) => RerunLock.prototype.held.call(lock, ms)?.ts
  expect([heldAt(holdEveryMs / 2 - 1), heldAt(holdEveryMs / 2)]).toEqual([undefined, 7n])
})

test.each([
  [10, ["batch", "resolve", "batch"]],
  [1_000, ["batch", "wait"]]
])("a batch that meets a lock with a TTL of %d ms resolves it only if it has expired", (lockTtl, expected) => {
  const [keys, steps] = [keysUpTo(1), [] as Array<string>]
  const locked = { key: keys[0], lockVersion: composeTimestamp(1, 0), lockTtl }
  const step = (name: string) => Effect.sync(() => steps.push(name))
  const locking = {
    locks: {
      askForBatch: () => Effect.map(step("batch"), (at) => ({ count: 1, error: at === 1 ? { locked } : undefined }))
    },
    wait: { heldOf: () => Effect.as(step("resolve"), undefined) },
    lockKey: () => step("wait"),
    timestamp: Effect.succeed(composeTimestamp(100, 0)),
    decodeKey: (key) => key,
    isStopped: () => false
  }
  Effect.runSync(lockInBatches(locking, keys, []))
  expect(steps).toEqual(expected)
})
