import { describe, expect, test } from "bun:test"
import { mapKey } from "@reefkv/wire"
import { Deferred, Effect } from "effect"
import { WriteBuffer } from "../../../src/txn/buffer/WriteBuffer.ts"
import { conflictAt } from "../../../src/txn/contract/txnErrors.ts"
import { Reruns, repeatedKeysMax } from "../../../src/txn/retries/Reruns.ts"
import {
  bytes,
  inTurn,
  itemsOf,
  keysOf,
  lockAt,
  numbered,
  otherTs,
  outerRun,
  refusedWith,
  scriptedStores,
  text
} from "../scriptedStores.ts"

const bufferOf = (keys: Iterable<string>) => {
  const writes = new WriteBuffer()
  for (const key of keys) writes.set("put", bytes(key))
  return writes
}

const setUp = (options = {}) => {
  const stores = scriptedStores()
  const call = stores.newCall(options)
  const reruns = new Reruns(stores.parts, stores.clearLocks, call)
  /** Records an attempt that has written `written` and conflicted on `key`. Returns the wait for the next attempt. */
  const onLost = (key: string | undefined, { written = [key ?? "w"], ...fields } = {}) => {
    const conflict = conflictAt(key === undefined ? undefined : bytes(key), "was written")
    const txn = { writes: bufferOf(written), runMs: 0, hasInner: false, canConflict: () => true, ...fields }
    call.contention.attempts++
    reruns.onLost(txn, conflict)
    return reruns.next(txn, conflict)
  }
  const lose = (...lost) => {
    stores.run(onLost(...lost))
    return reruns.rerunLock
  }
  const covered = (list = "all") => reruns.rerunLock.keys[list].map(text).join("")
  return { ...stores, call, covered, lose, onLost, reruns }
}
const otherClient = { winnerTs: otherTs }

describe("locks in the stores", () => {
  test.each([
    ["not taken if the winner is unknown", false, {}, {}],
    ["not taken if the winner is in this client", false, {}, { winnerTs: 7n }],
    ["taken if the winner is in another client", true, {}, otherClient],
    ["taken before the last attempt", true, { attemptsMax: 2 }, {}],
    ["not taken before an earlier attempt", false, { attemptsMax: 3 }, {}],
    ["taken by a nested transaction, which skips the client's queue", true, { outer: outerRun() }, {}]
  ])("are %s", (_, isLocked, options, attempt) => {
    const { lose, nowMs, parts } = setUp(options)
    parts.reruns.onCommit(7n)
    expect([lose("a", attempt).hasLockAt(bytes("a")), nowMs()]).toEqual([isLocked, 0])
  })

  test("are added to the same position after a second conflict", () => {
    const { lose, nowMs } = setUp()
    const first = lose("a")
    expect([lose("a") === first, first.hasLockAt(bytes("a")), nowMs()]).toEqual([true, true, 0])
  })

  test("are taken if the previous rerun has found that other clients write the key", () => {
    const { advance, fork, onLost, parts, reruns } = setUp()
    const previous = parts.reruns.enter(keysOf("a"))
    fork(onLost("a"))
    parts.reruns.setShared(bytes("a"), true)
    parts.reruns.leave(previous, keysOf("a"))
    advance()
    expect(reruns.rerunLock.hasLockAt(bytes("a"))).toBe(true)
  })

  test("are taken after the lock of an ended transaction was removed", () => {
    const { answers, lose, sent } = setUp()
    answers.pessimisticLock = inTurn(refusedWith({ locked: lockAt("a") }))
    expect([lose("a", otherClient).hasLockAt(bytes("a")), sent("resolveLock").length]).toEqual([true, 1])
  })

  test("are taken for repeated keys, even if the last run had no rerun lock", () => {
    const { lose, reruns } = setUp()
    lose("a", { written: "ab" })
    reruns.end()
    expect(lose("b", { written: "ab" }).hasLockAt(bytes("a"))).toBe(true)
  })

  test("are not requested after the client was closed", () => {
    const { fork, onLost, parts, reruns, advance, sent } = setUp()
    parts.reruns.enter(keysOf("a"))
    fork(onLost("a", otherClient))
    parts.bodies.close()
    advance()
    expect([reruns.rerunLock, sent("pessimisticLock")]).toEqual([undefined, []])
  })
})

describe("the next attempt backs off", () => {
  test("after a conflict without a key, which needs no rerun lock", () => {
    const { lose, nowMs } = setUp()
    expect([lose(undefined), lose(undefined), nowMs()]).toEqual([undefined, undefined, 2 + 4])
  })

  test.each([
    ["a conflict despite locks in the stores", otherClient, {}],
    ["a nested transaction", {}, { hasInner: true }]
  ])("after %s, without its rerun lock", (_, first, second) => {
    const { fork, lose, nowMs, onLost, parts, reruns, advance } = setUp()
    const before = lose("a", first)
    fork(onLost("a", second))
    expect([before.isHeld, parts.reruns.claimedOf(itemsOf("a")), reruns.rerunLock]).toEqual([
      false,
      undefined,
      undefined
    ])
    advance(2)
    expect([reruns.rerunLock.hasLockAt(bytes("a")), nowMs()]).toEqual([true, 2])
  })
})

describe("the rerun lock", () => {
  test("covers the last 16 keys that conflicted, in key order", () => {
    const { covered, lose } = setUp()
    for (const key of "qponmlkjihgfedcbq") lose(key)
    expect(covered()).toBe("bcdefghijklmnopq")
    lose("a")
    expect(covered()).toBe("abcdefghijklmnoq")
  })

  test("is replaced if it has run out of time or lacks a key", () => {
    const { advance, lose } = setUp()
    const first = lose("a")
    advance(200)
    expect([first.isHeld, lose("a").isHeld]).toEqual([false, true])
    const other = setUp()
    const narrow = other.lose("a")
    expect([other.lose("b").isHeld, narrow.isHeld, other.covered()]).toEqual([true, false, "ab"])
  })

  test("covers the start of a scanned range, and later also the key of the latest conflict in it", () => {
    const { covered, lose } = setUp()
    const coverAfter = (key: string) => lose(key, { contended: bytes("a") }) && covered()
    expect([..."xyz"].map(coverAfter)).toEqual(["a", "ay", "az"])
  })

  test("may be held for twice the longest run, at least for 200 ms, and longer with many keys", () => {
    const { lose, nowMs } = setUp()
    const heldMs = (key: string, runMs: number) => lose(key, { runMs, written: "abcd" }).dueMs - nowMs()
    expect([heldMs("a", 10), heldMs("a", 300), heldMs("a", 10), heldMs("b", 10)]).toEqual([200, 600, 600, 602])
  })

  test("of the outer transaction is released if a nested one conflicts on its key", () => {
    let releases = 0
    const { onLost } = setUp({ outer: outerRun({ rerunLock: { hasLockAt: () => true, release: () => releases++ } }) })
    onLost("a")
    expect(releases).toBe(1)
  })
})

describe("the keys that two runs have both written", () => {
  const [first, second] = [{ written: "abcx" }, { written: "abcy" }]
  const endedEarly = { conflict: conflictAt(undefined, "is in a deadlock") }

  test.each([
    ["covered after a conflict on another key", "b", second, {}, "abc"],
    ["not covered after a conflict on the same key", "a", second, {}, ""],
    ["covered before the last attempt", "a", second, { attemptsMax: 3 }, "abc"],
    ["not covered before an earlier attempt", "a", second, { attemptsMax: 4 }, ""],
    ["not covered after a conflict on a key that was only read", "r", second, {}, ""],
    ["covered after a conflict on a key that the function failed to lock", "r", { ...second, ...endedEarly }, {}, "abc"]
  ])("are %s", (_, key, attempt, options, repeated) => {
    const { covered, lose } = setUp(options)
    lose("a", first)
    lose(key, attempt)
    expect(covered("repeated")).toBe(repeated)
  })

  test("follow later runs, except for a run that ended early", () => {
    const { covered, lose } = setUp()
    lose("a", first)
    lose("b", second)
    lose("r", { written: "a", ...endedEarly })
    expect([covered("repeated"), covered()]).toEqual(["abc", "abcr"])
    lose("a", { written: "by" })
    expect(covered("repeated")).toBe("by")
  })

  test.each([
    [repeatedKeysMax, undefined],
    [repeatedKeysMax + 1, expect.stringContaining("the same 65537 keys")]
  ])("lead to advice instead of locks only above the limit (%d)", (count, advice) => {
    const { call, reruns } = setUp()
    const key = bytes("a")
    const writes = { ids: () => [mapKey(key)], find: () => ({}), mutations: () => Array(count).fill({ key }) }
    for (const lost of keysOf("ab")) reruns.onLost({ writes, runMs: 0 }, { key: lost })
    expect(call.contention.advice).toEqual(advice)
  })
})

describe("a large rerun", () => {
  const loseTwice = ({ lose }, count: number, attempt = {}) => {
    const written = numbered(count)
    for (const key of written.slice(0, 2)) lose(key, { written, ...attempt })
  }

  test.each([
    [16, 15_000],
    [17, 15_034]
  ])("extends a default timeout (%d keys)", (count, deadlineMs) => {
    const stores = setUp({ isDefault: true })
    loseTwice(stores, count)
    expect(stores.call.time.deadlineMs).toBe(deadlineMs)
  })

  test.each([
    [70, 70],
    [5_000, 1_000]
  ])("waits for the last run's rollback of %d ms for %d ms", (rollbackMs, waitMs) => {
    const stores = setUp()
    const rollback = Deferred.makeUnsafe<boolean>()
    stores.parts.finishing.set(7n, rollback)
    stores.fork(Effect.delay(Deferred.succeed(rollback, true), rollbackMs))
    loseTwice(stores, 17, { lockTs: 7n })
    expect(stores.sent("pessimisticLock")[0].atMs).toBe(waitMs)
  })
})

describe("the call", () => {
  test.each([
    ["the client's queue", ({ parts }) => parts.reruns.enter(keysOf("a")), {}],
    ["a store", ({ answers }) => Object.assign(answers, { pessimisticLock: () => ({ afterMs: 900 }) }), otherClient]
  ])("fails with the conflict if it times out in %s", (_, block, attempt) => {
    const stores = setUp({ timeoutMs: 500 })
    block(stores)
    const { code, message } = stores.failureOf(stores.onLost("a", attempt))
    expect([code, stores.nowMs()]).toEqual(["contention", 500])
    expect(message).toMatch(/a was written.*1 attempt, 500 ms behind/)
  })

  test("counts all time until the next attempt as contention", () => {
    const { advance, answers, call, fork, onLost, parts } = setUp()
    const previous = parts.reruns.enter(keysOf("a"))
    answers.pessimisticLock = () => ({ afterMs: 40 })
    const waitedAfter = (ms: number) => advance(ms) ?? call.contention.waitedMs
    advance(10)
    fork(onLost("a", otherClient))
    expect(waitedAfter(20)).toBe(10)
    parts.reruns.leave(previous, keysOf("a"))
    expect([waitedAfter(0), waitedAfter(40)]).toEqual([30, 70])
  })

  test("remembers the key of a conflict that the attempt had read but not written", () => {
    const { call, lose } = setUp()
    const readKeyAfter = (key?: string) => lose(key, { written: "a" }) && call.contention.readKey
    expect(["r", "a", "r", undefined].map(readKeyAfter)).toEqual([bytes("r"), undefined, bytes("r"), undefined])
  })

  test("fails after the second conflict with a write of its own nested transaction", () => {
    const { failureOf, lose, onLost } = setUp()
    const attempt = { hasInner: true, innerKeys: new Map([["a", bytes("a")]]) }
    lose("a", attempt)
    expect(failureOf(onLost("a", attempt)).reason).toBe("invalid-argument")
  })
})
