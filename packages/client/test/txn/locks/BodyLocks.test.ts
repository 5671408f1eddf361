import { describe, expect, test } from "bun:test"
import { mapKey, TIMESTAMP_MAX } from "@reefkv/wire"
import { Effect } from "effect"
import { WriteBuffer } from "../../../src/txn/buffer/WriteBuffer.ts"
import { conflictAt, hasEnded } from "../../../src/txn/contract/txnErrors.ts"
import { BodyLocks, firstCallsMax } from "../../../src/txn/locks/BodyLocks.ts"
import {
  bytes,
  denied,
  grantedAt,
  inTurn,
  itemsOf,
  keyError,
  lockAt,
  otherTs,
  outerRun,
  refusedWith,
  scriptedStores,
  text,
  tsAt
} from "../scriptedStores.ts"

const startTs = tsAt(-10)

const setUp = (stores = scriptedStores(), { call = stores.newCall(), hasRerunLock = false, ...fields } = {}) => {
  const beating: Array<string> = []
  const txn = {
    parts: stores.parts,
    call,
    writes: new WriteBuffer(),
    isolation: "snapshot",
    timestamp: Effect.succeed(startTs),
    lockTs: startTs,
    deadlineMs: call.time.deadlineMs,
    isOpen: true,
    get holdsLocks() {
      return locks.primary !== undefined
    },
    get blocksOthers() {
      return this.holdsLocks || hasRerunLock
    },
    writing: (_, key) => ({ startTs, primary: locks.primary ?? key, lockTtlMs: 1, forUpdateTs: locks.forUpdateTs }),
    startHeartBeats: (_, primary) => beating.push(text(primary)),
    lostTo: (winnerTs, key, why) => Object.assign(conflictAt(key, why), { winnerTs }),
    endedError: hasEnded,
    ...fields
  }
  const locks = new BodyLocks(txn, stores.clearLocks)
  return { ...stores, beating, locks, txn, take: (letters: string) => locks.take(itemsOf(letters)) }
}

test("the first locked key becomes the primary key, and the buffer gets a copy of each value", () => {
  const { answers, beating, run, sent, take, txn } = setUp()
  const reply = grantedAt(0n, "1")
  answers.pessimisticLock = inTurn(reply, grantedAt(0n))
  for (const letters of ["", "b", "aa"]) run(take(letters))
  reply.results[0].value.fill(0)
  expect([...txn.writes.lockedValues]).toEqual([{ key: bytes("b"), value: bytes("1") }, { key: bytes("a") }])
  expect(sent("pessimisticLock")).toMatchObject([
    { keys: ["b"], primaryLock: bytes("b"), forUpdateTs: startTs, isFirstLock: false },
    { keys: ["a"], primaryLock: bytes("b"), forUpdateTs: startTs, isFirstLock: false }
  ])
  expect(new Set(beating)).toEqual(new Set(["b"]))
})

test.each([
  ["snapshot", false, startTs + 1n],
  ["snapshot", true, 0n],
  ["serializable", false, 0n]
])("readers may push only a snapshot transaction that was not overtaken (%s, %p)", (isolation, wasOvertaken, ts) => {
  const { run, sent, take, txn } = setUp(undefined, { isolation })
  txn.call.contention.wasOvertaken = wasOvertaken
  run(take("a"))
  expect(sent("pessimisticLock")).toMatchObject([{ minCommitTs: ts }])
})

test.each(["ReefKV", "TiKV"])("a newer version raises forUpdateTs, which is recorded by key (%s)", (servers) => {
  const { answers, locks, run, take } = setUp(scriptedStores({ servers }))
  answers.pessimisticLock = inTurn(grantedAt(0n), grantedAt(tsAt(5)), grantedAt(0n))
  for (const letter of "abc") run(take(letter))
  // The next request stays below that version, whose timestamp the scheduler may not have issued yet.
  const lockedAt = new Map([startTs, tsAt(5), tsAt(5) - 1n].map((ts, i) => [mapKey(bytes("abc"[i])), ts]))
  expect([locks.forUpdateTs, locks.lockedAt]).toEqual([tsAt(5), lockedAt])
})

test("forUpdateTs is set by the first lock request, so that the commit counts as pessimistic", () => {
  const { locks, run, take } = setUp()
  expect(locks.forUpdateTs).toBeUndefined()
  run(take("a"))
  expect(locks.forUpdateTs).toBe(startTs)
})

describe("concurrent calls", () => {
  const atOnce = (...calls) => Effect.all(calls.map(Effect.result), { concurrency: "unbounded" })
  const requestsOf = (sent) =>
    sent("pessimisticLock").map(({ atMs, keys, primaryLock }) => `${keys.join("")} of ${text(primaryLock)} at ${atMs}`)

  test("start together, and each key that a lock names as its primary key is known", () => {
    const { answers, locks, run, sent, take } = setUp()
    answers.pessimisticLock = () => ({ ...grantedAt(0n), afterMs: 9 })
    run(Effect.andThen(atOnce(take("a"), take("bc")), take("d")))
    expect(requestsOf(sent)).toEqual(["a of a at 0", "b of b at 0", "c of a at 9", "d of a at 18"])
    expect([locks.primary, ...locks.otherPrimaries].map(text)).toEqual(["a", "b"])
  })

  test("add a limited number of primary keys", () => {
    const { answers, locks, run, txn } = setUp()
    answers.pessimisticLock = () => ({ ...grantedAt(0n), afterMs: 9 })
    run(atOnce(...Array.from({ length: 3 * firstCallsMax }, (_, i) => locks.take([{ key: bytes(`a${i}`) }]))))
    expect([txn.writes.lockedCount, locks.otherPrimaries.length]).toEqual([3 * firstCallsMax, firstCallsMax - 1])
  })

  test("request each key only once", () => {
    const { answers, run, sent, take } = setUp()
    run(take("p"))
    answers.pessimisticLock = () => ({ ...grantedAt(0n), afterMs: 9 })
    run(atOnce(take("a"), take("ab"), take("b"), take("c")))
    expect(requestsOf(sent).slice(1)).toEqual(["a of p at 0", "b of p at 0", "c of p at 0"])
  })

  test("go on beyond that number if the first calls are refused", () => {
    const { answers, locks, run } = setUp()
    let requests = 0
    answers.pessimisticLock = () =>
      ++requests > firstCallsMax ? grantedAt(0n) : { ...refusedWith(denied), afterMs: 9 }
    run(atOnce(...Array.from({ length: firstCallsMax + 1 }, (_, i) => locks.take([{ key: bytes(`a${i}`) }]))))
    expect(text(locks.primary)).toBe(`a${firstCallsMax}`)
  })

  test("request a key only once, although its first call has failed", () => {
    const { answers, fork, run, sent, take } = setUp()
    run(take("p"))
    const granted = { ...grantedAt(0n), afterMs: 9 }
    answers.pessimisticLock = inTurn({ ...refusedWith(denied), afterMs: 9 }, granted, granted)
    fork(atOnce(take("a"), take("a")))
    run(Effect.andThen(Effect.sleep(12), take("a")))
    expect(requestsOf(sent).slice(1)).toEqual(["a of p at 0", "a of p at 9"])
  })

  test("keep the lock of an interrupted call if a later call is locking the same key", () => {
    const { answers, fork, run, sent, take } = setUp()
    run(take("p"))
    answers.pessimisticLock = () => ({ ...grantedAt(0n), afterMs: 9 })
    const earlier = fork(take("a"))
    run(Effect.sleep(3))
    earlier.interruptUnsafe()
    run(Effect.andThen(take("a"), Effect.sleep(100)))
    expect(sent("pessimisticRollback")).toEqual([])
  })

  test("remove the lock of an interrupted call at the newer version that it has locked", () => {
    const { answers, fork, run, sent, take } = setUp()
    answers.pessimisticLock = () => ({ ...grantedAt(tsAt(5)), afterMs: 9 })
    const interrupted = fork(take("a"))
    run(Effect.sleep(3))
    interrupted.interruptUnsafe()
    run(Effect.sleep(100))
    expect(sent("pessimisticRollback")).toMatchObject([{ keys: ["a"], forUpdateTs: tsAt(5) }])
  })

  test("request a key only once, although a call that waits for it is interrupted", () => {
    const { answers, fork, run, sent, take } = setUp()
    run(take("p"))
    answers.pessimisticLock = () => ({ ...grantedAt(0n), afterMs: 9 })
    fork(take("a"))
    const waiting = fork(take("a"))
    run(Effect.sleep(3))
    waiting.interruptUnsafe()
    run(take("a"))
    expect(requestsOf(sent).slice(1)).toEqual(["a of p at 0"])
  })

  test("go on if an earlier call is interrupted", () => {
    const { answers, fork, run, take, txn } = setUp()
    answers.pessimisticLock = inTurn({ ...refusedWith(denied), afterMs: 9 }, grantedAt(0n))
    const earlier = fork(take("a"))
    run(
      atOnce(
        take("a"),
        Effect.sync(() => earlier.interruptUnsafe())
      )
    )
    expect(txn.writes.isLocked(bytes("a"))).toBe(true)
  })
})

describe("a refused request", () => {
  test("is repeated for the refused keys, with a new timestamp after a write conflict", () => {
    const { answers, run, sent, take, takeLog } = setUp()
    answers.pessimisticLock = inTurn({}, refusedWith({ conflict: {} }))
    run(take("ab"))
    expect(sent("pessimisticLock")[2].forUpdateTs).toBeGreaterThan(startTs)
    expect(takeLog()).toEqual(["pessimisticLock a", "pessimisticLock b", "pessimisticLock b"])
  })

  test.each([
    ["after a pause if the lock's transaction is running", { lockTtl: 3_000 }, 2, 0],
    ["at once if the lock could be removed", {}, 0, 1]
  ])("is repeated %s", (_, status, atMs, removals) => {
    const { answers, run, sent, take } = setUp()
    answers.pessimisticLock = inTurn(refusedWith({ locked: lockAt("a") }))
    answers.checkTxnStatus = () => status
    run(take("a"))
    expect(sent("pessimisticLock")).toMatchObject([{ atMs: 0 }, { atMs, forUpdateTs: startTs }])
    expect(sent("resolveLock")).toHaveLength(removals)
  })

  test("ends the attempt with a conflict after a deadlock", () => {
    const { answers, failureOf, take, txn } = setUp()
    answers.pessimisticLock = inTurn(refusedWith({ deadlock: { lockKey: bytes("a"), lockTs: otherTs } }))
    expect(failureOf(take("a"))).toBe(txn.conflict)
    expect(txn.conflict).toMatchObject({ winnerTs: otherTs, message: expect.stringContaining(": a is in a deadlock") })
  })

  const aborted = keyError({ abort: "rolled back" })
  test.each([
    ["a", aborted, "conflict"],
    ["", aborted, "refused"],
    ["a", denied, "denied"]
  ])("is a conflict only if the transaction has lost locks (held: %p)", (held, error, reason) => {
    const { answers, failureOf, run, take, txn } = setUp()
    run(take(held))
    answers.pessimisticLock = inTurn(refusedWith(error))
    expect([failureOf(take("b")).reason, txn.conflict !== undefined]).toEqual([reason, reason === "conflict"])
  })
})

describe("after the end of the body", () => {
  test("no lock is requested", () => {
    const { failureOf, take, takeLog } = setUp(undefined, { isOpen: false })
    expect([failureOf(take("a")).message, takeLog()]).toEqual([hasEnded().message, []])
  })

  test("a late lock is removed, unless the commit covers its key", () => {
    const { answers, failureOf, fork, run, sent, take, txn } = setUp()
    run(take("a"))
    answers.pessimisticLock = () => ({ afterMs: 50 })
    fork(Effect.map(Effect.sleep(10), () => Object.assign(txn, { isOpen: false })))
    expect(failureOf(take("ab")).message).toBe(hasEnded().message)
    expect(sent("pessimisticRollback")).toMatchObject([
      { keys: ["b"], startVersion: startTs, forUpdateTs: TIMESTAMP_MAX }
    ])
    expect(txn.writes.lockedKeys).toEqual(itemsOf("a"))
  })
})

describe("the first lock request of a transaction", () => {
  /** An earlier transaction of the client waits 100 ms for the key "a". */
  const behindAnother = (answer = {}) => {
    const earlier = setUp()
    earlier.answers.pessimisticLock = inTurn({ ...answer, afterMs: 100 })
    earlier.fork(earlier.take("a"))
    return { ...earlier, times: () => earlier.sent("pessimisticLock").map(({ atMs }) => atMs) }
  }

  test.each([
    ["gets the lock", {}],
    ["fails", refusedWith(denied)]
  ])("waits in the client until an earlier request for the key %s", (_, answer) => {
    const stores = behindAnother(answer)
    stores.run(setUp(stores).take("a"))
    expect([stores.times(), stores.parts.firstLocks.size]).toEqual([[0, 100], 0])
  })

  test("stops waiting when the earlier transaction ends", () => {
    const stores = behindAnother()
    stores.fork(setUp(stores).take("a"))
    stores.locks.stopWaiting()
    stores.advance()
    expect(stores.times()).toEqual([0, 0])
  })

  test.each([
    ["has a rerun lock", () => ({ hasRerunLock: true })],
    ["is nested", ({ newCall }) => ({ call: newCall({ outer: outerRun() }) })]
  ])("does not wait if the transaction %s, because the earlier one may be waiting for it", (_, fieldsOf) => {
    const stores = behindAnother()
    stores.run(setUp(stores, fieldsOf(stores)).take("a"))
    expect(stores.times()).toEqual([0, 0])
  })
})
