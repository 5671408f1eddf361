import { describe, expect, test } from "bun:test"
import { mapKey } from "@reefkv/wire"
import { Effect } from "effect"
import { WriteBuffer } from "../../../src/txn/buffer/WriteBuffer.ts"
import { RerunLock } from "../../../src/txn/retries/RerunLock.ts"
import {
  bytes,
  denied,
  grantedAt,
  itemsOf,
  keysOf,
  lockAt,
  numbered,
  otherTs,
  outerRun,
  refusedWith,
  scriptedStores,
  tsAt
} from "../scriptedStores.ts"

/** Each letter is a key that has conflicted. With `isRepeated`, the runs have also written all of them. */
const setUp = (letters: string, { isRepeated = false, stores = scriptedStores(), ...options } = {}) => {
  const all = keysOf(letters)
  const keys = { lost: all, repeated: isRepeated ? all : [], all }
  return { ...stores, stores, rerun: new RerunLock(stores.parts, stores.clearLocks, stores.newCall(options), keys) }
}
/** Seventeen keys in one region, of which the last has conflicted. */
const setUpLarge = () => {
  const stores = scriptedStores()
  const all = numbered(17).map(bytes)
  const keys = { lost: all.slice(-1), repeated: all, all }
  return { ...stores, rerun: new RerunLock(stores.parts, stores.clearLocks, stores.newCall(), keys) }
}
/** Answers the requests for each key in turn, and then with success. */
const byKey =
  (answers: Record<string, Array<object>>) =>
  ({ keys }) =>
    answers[keys[0]]?.shift()
/** A capital letter stands for a lock request, and a small one for the removal of a lock. */
const storyOf = (log: Array<string>) =>
  log
    .filter((line) => line.startsWith("pessimistic"))
    .map((line) => (line.startsWith("pessimisticLock") ? line.at(-1).toUpperCase() : line.at(-1)))
    .join("")

describe("the wait for earlier reruns of the client", () => {
  const behindAnother = (options = {}) => {
    const { rerun: earlier, stores } = setUp("a")
    return { ...setUp("ab", { stores, ...options }), earlier }
  }

  test("ends after the earlier one has released its lock and continued", () => {
    const { advance, earlier, fork, rerun, run } = behindAnother()
    run(earlier.awaitPosition())
    const fiber = fork(rerun.awaitPosition())
    advance(100)
    earlier.release()
    expect(fiber.pollUnsafe()).toBeUndefined()
    advance()
    expect([fiber.pollUnsafe()?._tag, earlier.isHeld, rerun.isHeld]).toEqual(["Success", false, true])
  })

  test.each([
    ["the deadline", 500, () => {}],
    ["an abort", 100, ({ aborter }) => aborter.abort()],
    ["the closing of the client", 100, ({ parts }) => parts.bodies.close()]
  ])("ends at %s, which releases the rerun lock", (_, endMs, end) => {
    const aborter = new AbortController()
    const { fork, nowMs, parts, rerun, run } = behindAnother({ timeoutMs: 500, signal: aborter.signal })
    fork(Effect.map(Effect.sleep(100), () => end({ aborter, parts })))
    run(rerun.awaitPosition())
    expect([nowMs(), rerun.isHeld, parts.reruns.claimedOf(itemsOf("b"))]).toEqual([endMs, false, undefined])
  })

  test("leaves no timer and no listener behind", () => {
    const aborter = new AbortController()
    const { advance, earlier, fork, rerun } = behindAnother({ timeoutMs: 500, signal: aborter.signal })
    fork(rerun.awaitPosition())
    earlier.release()
    aborter.abort()
    advance(1_000)
    expect(rerun.isHeld).toBe(true)
  })

  test.each([
    ["aborted", { signal: AbortSignal.abort() }],
    ["nested", { outer: outerRun() }]
  ])("is skipped by a call that is %s", (_, options) => {
    const { nowMs, rerun, run } = behindAnother(options)
    run(rerun.awaitPosition())
    expect(nowMs()).toBe(0)
  })
})

describe("locking", () => {
  test("takes the keys in order, and skips the empty key", () => {
    const { clearLocks, newCall, parts, run, sent } = scriptedStores()
    const all = ["", "a", "b"].map(bytes)
    const rerun = new RerunLock(parts, clearLocks, newCall(), { lost: all, repeated: [], all })
    expect([rerun.lockTs, rerun.hasLockAt(all[1])]).toEqual([undefined, false])
    run(rerun.lock(200))
    expect(sent("pessimisticLock")).toMatchObject([
      { keys: ["a"], isFirstLock: true, startVersion: rerun.lockTs },
      { keys: ["b"], isFirstLock: false, startVersion: rerun.lockTs }
    ])
    expect(all.map((key) => rerun.hasLockAt(key))).toEqual([false, true, true])
  })

  test.each([
    ["small", 200, 900],
    ["small", 9_000, 3_000],
    ["large", 200, 3_000],
    ["large", 4_000, 4_000],
    ["large", 60_000, 10_000]
  ])("gives a %s rerun lock that is held for %d ms a TTL of %d ms", (size, holdMs, lockTtl) => {
    const { rerun, run, sent } = size === "small" ? setUp("abcdefghijklmnop") : setUpLarge()
    run(rerun.lock(holdMs))
    expect(sent("pessimisticLock")[0].lockTtl).toBe(lockTtl)
  })

  test.each([
    ["takes a shared primary key, a batch, and the keys that conflicted", {}, [1, 16, 1]],
    ["takes only the keys that conflicted if its primary key is refused", refusedWith(denied), [1, 1]]
  ])("a large rerun lock %s", (_, first, sizes) => {
    const { answers, rerun, run, sent } = setUpLarge()
    answers.pessimisticLock = () => (sent("pessimisticLock").length === 1 ? first : {})
    run(rerun.lock(200))
    expect(sent("pessimisticLock").map(({ keys }) => keys.length)).toEqual(sizes)
    expect(rerun.hasLockAt(bytes("k00016"))).toBe(true)
  })

  test("leaves no lock and no hold behind if the rerun lock was released before", () => {
    const { parts, rerun, run, sent } = setUpLarge()
    rerun.release()
    run(rerun.lock(200))
    const keysIn = (name) => sent(name).map(({ keys }) => keys)
    expect([keysIn("pessimisticRollback"), parts.holds.size]).toEqual([keysIn("pessimisticLock"), 0])
    expect(keysIn("pessimisticLock").length).toBeLessThanOrEqual(1)
  })

  test.each([
    ["an abort", "A", ({ aborter }) => aborter.abort(), refusedWith({ conflict: {} })],
    ["a release", "Aa", ({ rerun }) => rerun.release(), {}]
  ])("stops after %s", (_, story, stop, answer) => {
    const aborter = new AbortController()
    const { answers, rerun, run, takeLog } = setUp("ab", { signal: aborter.signal })
    answers.pessimisticLock = () => stop({ aborter, rerun }) ?? answer
    run(rerun.lock(200))
    expect(storyOf(takeLog())).toBe(story)
  })

  test("of a large rerun lock sends no batch after an abort", () => {
    const { clearLocks, newCall, parts, run, sent } = scriptedStores()
    const all = numbered(17).map(bytes)
    const call = newCall({ signal: AbortSignal.abort() })
    run(new RerunLock(parts, clearLocks, call, { lost: [], repeated: all, all }).lock(200))
    expect(sent("pessimisticLock").filter(({ keys }) => keys.length > 1)).toEqual([])
  })

  test("repeats a request with a newer timestamp after a write conflict", () => {
    const { answers, rerun, run, sent } = setUp("a")
    answers.pessimisticLock = byKey({ a: [refusedWith({ conflict: {} })] })
    run(rerun.lock(200))
    expect(sent("pessimisticLock").map(({ forUpdateTs }) => forUpdateTs > rerun.lockTs)).toEqual([false, true])
  })

  test.each([
    ["goes on without a key that it may not lock", "b", denied, "ABC"],
    ["goes on without a key at which it meets a deadlock although it holds no lock", "a", { deadlock: {} }, "ABC"],
    ["asks again at once after it has removed the lock of an ended transaction", "b", { locked: lockAt("b") }, "ABBC"]
  ])("%s", (_, key, error, story) => {
    const { answers, nowMs, rerun, run, takeLog } = setUp("abc")
    answers.pessimisticLock = byKey({ [key]: [refusedWith(error)] })
    run(rerun.lock(200))
    expect([storyOf(takeLog()), nowMs(), rerun.hasLockAt(bytes("a"))]).toEqual([story, 0, key !== "a"])
  })
})

describe("a key that another transaction holds", () => {
  const heldBy = (count: number, holderOf = (_: number) => otherTs) =>
    Array.from({ length: count }, (_, i) => refusedWith({ locked: lockAt("b", { lockVersion: holderOf(i) }) }, 500))
  const lockWith = (answersByKey, options = {}) => {
    const { answers, nowMs, parts, rerun, run, takeLog } = setUp("abc", options)
    answers.pessimisticLock = byKey(answersByKey)
    answers.checkTxnStatus = () => ({ lockTtl: 60_000 })
    run(rerun.lock(200))
    return { story: storyOf(takeLog()), isQueued: parts.reruns.claimedOf(itemsOf("a")) !== undefined, ms: nowMs() }
  }

  test("is requested again after a pause if the store did not queue the request", () => {
    expect(lockWith({ b: [refusedWith({ locked: lockAt("b") })] })).toEqual({ story: "ABBC", isQueued: true, ms: 2 })
  })

  test("makes the rerun release its locks and its position after a second behind the same transaction", () => {
    expect(lockWith({ b: heldBy(2) })).toMatchObject({ story: "ABBBC", isQueued: true })
    expect(lockWith({ b: heldBy(3) })).toMatchObject({ story: "ABBBaBC", isQueued: false })
  })

  test("does not do that while its holders change", () => {
    expect(lockWith({ b: heldBy(4, (i) => tsAt(i)) })).toMatchObject({ story: "ABBBBBC", isQueued: true })
  })

  test("makes a rerun with repeated keys start over, with twice the patience", () => {
    const { story } = lockWith({ b: [...heldBy(3), {}, ...heldBy(4)] }, { isRepeated: true })
    expect(story).toBe("ABBBaBbABBBBBC")
  })

  test("does not make it start over if it held no lock yet", () => {
    expect(lockWith({ a: heldBy(3) }, { isRepeated: true }).story).toBe("AAAABC")
  })
})

describe("a deadlock at the third of four keys", () => {
  const [older, newer] = [otherTs, tsAt(1_000)]
  /** Each entry gives the holder of "c", and the key of the rerun that is awaited. */
  const lockAfter = (deadlocks: Array<[bigint, string]>, isRepeated = true) => {
    const { answers, rerun, run, sent, takeLog } = setUp("abcd", { isRepeated })
    answers.pessimisticLock = ({ keys, startVersion }) => {
      if (keys[0] !== "c" || deadlocks.length === 0) return {}
      const [lockTs, awaited] = deadlocks.shift()
      const waitChain = [
        { key: bytes("c"), waitForTxn: lockTs },
        { key: bytes(awaited), waitForTxn: startVersion }
      ]
      return refusedWith({ deadlock: { lockTs, waitChain } })
    }
    run(rerun.lock(200))
    const isNewer = sent("pessimisticLock").at(-1).forUpdateTs > rerun.lockTs
    return { story: storyOf(takeLog()), isNewer }
  }

  test("releases the earlier keys for good if only keys that conflicted are locked", () => {
    expect(lockAfter([[newer, "a"]], false).story).toBe("ABCabCD")
  })

  test("with a newer transaction releases only the awaited key, which is locked again last", () => {
    expect(lockAfter([[newer, "a"]])).toEqual({ story: "ABCaCDA", isNewer: true })
  })

  test.each([
    ["with an older transaction", [[older, "a"]]],
    ["whose awaited key is unknown", [[newer, ""]]],
    [
      "that is reported again before the locks are gone",
      [
        [older, "a"],
        [newer, "a"]
      ]
    ]
  ])("%s makes the rerun start over", (_, deadlocks) => {
    const story = `ABCab${"C".repeat(deadlocks.length)}cABCD`
    expect(lockAfter(deadlocks)).toEqual({ story, isNewer: true })
  })
})

describe("a rerun lock that is held", () => {
  const locked = (letters: string, answersByKey = {}) => {
    const stores = setUp(letters)
    stores.answers.pessimisticLock = byKey(answersByKey)
    stores.advance(70)
    stores.run(stores.rerun.lock(200))
    stores.takeLog()
    return stores
  }

  test("protects its timestamp from garbage collection after half a second, until it is released", () => {
    const { parts, rerun } = locked("ab")
    expect([rerun.held(569), rerun.held(570)]).toEqual([undefined, { ts: rerun.lockTs, key: bytes("b") }])
    expect([...parts.holds]).toEqual([rerun])
    rerun.release()
    expect([parts.holds.size, setUp("a").rerun.held(570)]).toEqual([0, undefined])
  })

  test("is released at its time limit, unless it is kept", () => {
    const [late, kept] = [locked("a"), locked("a")]
    for (const { rerun } of [late, kept]) rerun.limitTo(100)
    kept.rerun.keep()
    for (const { advance } of [late, kept]) advance(30)
    expect([late, kept].map(({ takeLog }) => storyOf(takeLog()))).toEqual(["a", ""])
  })

  test("is not watched after its release, and gives up its position only once", () => {
    const { parts, rerun, stores } = locked("a")
    setUp("a", { stores })
    parts.bodies = new Set()
    rerun.limitTo(100)
    for (const _ of [1, 2]) rerun.release()
    rerun.limitTo(100)
    expect([parts.bodies.size, parts.reruns.claimedOf(itemsOf("a"))]).toEqual([0, bytes("a")])
  })

  test("guards the writes of its keys, except for keys that the function locked and inserts of existing keys", () => {
    const existing = () => [grantedAt(0n, "1")]
    const { rerun } = locked("abcd", { a: existing(), c: [grantedAt(tsAt(80))], d: existing() })
    const writes = new WriteBuffer()
    writes.setLocked(bytes("b"), undefined)
    for (const key of keysOf("abe")) writes.set("put", key)
    for (const key of keysOf("cd")) writes.set("insert", key)
    expect([...rerun.guardsOf(writes.mutations(), writes, tsAt(80))]).toEqual([
      [mapKey(bytes("a")), rerun.lockTs],
      [mapKey(bytes("c")), tsAt(80)]
    ])
    expect([...rerun.guardsOf(writes.mutations(), writes, tsAt(80) - 1n).keys()]).toEqual([mapKey(bytes("a"))])
    expect(setUp("a").rerun.guardsOf(writes.mutations(), writes, tsAt(80))).toBeUndefined()
  })

  test("keeps the higher timestamp of a lock that it adopts, because a lower one would not remove the lock", () => {
    const { rerun } = locked("ab", { a: [grantedAt(tsAt(90))] })
    rerun.adopt(itemsOf("ab"), tsAt(80))
    expect(keysOf("ab").map((key) => rerun.forUpdateTsOf(key))).toEqual([tsAt(90), tsAt(80)])
  })

  test("removes the locks that it has adopted, but not those that the commit has removed", () => {
    const { rerun, takeLog } = locked("ab")
    const writes = new WriteBuffer()
    writes.set("put", bytes("a"))
    rerun.adopt(itemsOf("c"), tsAt(80))
    for (const one of [setUp("a").rerun, rerun]) one.onCommitted(writes)
    rerun.release()
    expect(storyOf(takeLog())).toBe("bc")
  })
})
