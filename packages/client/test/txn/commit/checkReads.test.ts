/** Which reads a commit validates, who validates them, and what counts as a change. */
import { describe, expect, test } from "bun:test"
import { CHECKED_KEYS_MAX, CHECKED_RANGES_MAX, composeTimestamp, EMPTY, mapKey } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import { WriteBuffer } from "../../../src/txn/buffer/WriteBuffer.ts"
import { checkReads, needsCheck, readsForStore } from "../../../src/txn/commit/checkReads.ts"
import type { Validation } from "../../../src/txn/reads/ReadParts.ts"
import { ReadSet } from "../../../src/txn/reads/ReadSet.ts"
import { bytes, failure, newerTs, scripted, text } from "../scripted.ts"

const rangeOf = (start: string, end: string) => ({ start: bytes(start), end: bytes(end) })
/** "a1 b2" is the key a with the value 1, and b with 2. */
const entriesOf = (pairs: string) => (pairs.match(/\S+/g) ?? []).map(([key, value]) => [bytes(key), bytes(value)])
const { parts } = scripted()

/** A transaction with the snapshot 1n, which has written w. It finds `before` at 1n, and `now` at 2n. */
const transaction = (before = "", now = before) => {
  const [readSet, writes] = [new ReadSet(), new WriteBuffer()]
  writes.set("put", bytes("w"), EMPTY)
  const asked = []
  const readsAt = (ts: bigint, options) => {
    const entries = entriesOf(ts === 1n ? before : now)
    const keys = entries.map(([key]) => key)
    return {
      batchGet: (items) => {
        asked.push({ ts, keys: items.length, ...options })
        return Effect.succeed(items.map((key) => entries.find(([one]) => mapKey(one) === mapKey(key))?.[1]))
      },
      scan: () => Stream.fromIterable(entries),
      count: (_, limit: number) => Effect.succeed(Math.min(limit, keys.length)),
      peekKeys: (_, limit: number) => Effect.succeed(keys.slice(0, limit))
    }
  }
  const recorded = { readSet, isSettled: true }
  return { parts, recorded, readSet, writes, readsAt, asked, startTs: 1n, contended: undefined }
}
const changedKey = (txn, isPrewritten = true) => text(Effect.runSync(checkReads(txn, 2n, { isPrewritten }))?.error.key)
const scanStart = bytes("a")

test.each([
  ["nothing", () => {}, false],
  ["a key that it writes", ({ readSet }) => readSet.addKey(bytes("w"), undefined), false],
  ["another key", ({ readSet }) => readSet.addKey(bytes("a"), undefined), true],
  ["a range", ({ readSet }) => readSet.ranges.push({}), true],
  ["a count", ({ readSet }) => readSet.counts.set("", {}), true],
  ["too much", ({ readSet }) => Object.assign(readSet, { isOverflowed: true }), true],
  ["something that has not arrived", ({ recorded }) => Object.assign(recorded, { isSettled: false }), true]
])("whether a transaction that has read %s needs validation", (_, read, expected) => {
  const txn = transaction()
  read(txn)
  expect(needsCheck(txn)).toBe(expected)
})

describe("the store", () => {
  const keys =
    (count: number, length = 5) =>
    ({ readSet }) => {
      for (let i = 0; i < count; i++) readSet.keys.set(`${i}`, { key: new Uint8Array(length) })
    }
  const ranges =
    (count: number, range = rangeOf("a", "b")) =>
    ({ readSet }) =>
      readSet.ranges.push(...Array(count).fill({ range, entries: [] }))
  const counted =
    (count: number) =>
    ({ readSet }) =>
      readSet.counts.set("", { count, range: rangeOf("a", "b") })
  const absent =
    (end: string) =>
    ({ readSet }) =>
      readSet.absences.set("", { rangeAt: () => rangeOf("a", end) })

  test.each([
    ["the most keys", keys(CHECKED_KEYS_MAX), true],
    ["more keys", keys(CHECKED_KEYS_MAX + 1), false],
    ["the most ranges", ranges(CHECKED_RANGES_MAX), true],
    ["more ranges", ranges(CHECKED_RANGES_MAX + 1), false],
    ["the highest count", counted(CHECKED_KEYS_MAX), true],
    ["a higher count", counted(CHECKED_KEYS_MAX + 1), false],
    ["256 KiB of keys", keys(1, 2 ** 18), true],
    ["more bytes of keys", keys(1, 2 ** 18 + 1), false],
    ["more bytes of bounds", ranges(1, { start: new Uint8Array(2 ** 18), end: bytes("b") }), false],
    ["a key of another region", ({ readSet }) => readSet.addKey(bytes("x"), undefined), false],
    ["a written key of another region", ({ readSet }) => readSet.addKey(bytes("w"), undefined), true],
    ["a range up to the end of the region", ranges(1, rangeOf("a", "m")), true],
    ["a range beyond it", ranges(1, rangeOf("a", "n")), false],
    ["an absence in the region", absent("m"), true],
    ["an absence beyond it", absent("n"), false],
    ["an incomplete read set", ({ readSet }) => Object.assign(readSet, { isOverflowed: true }), false],
    ["a read that has not arrived", ({ recorded }) => Object.assign(recorded, { isSettled: false }), false],
    ["reads without a snapshot", (txn) => Object.assign(txn, { startTs: undefined }), false],
    ["reads on TiKV", (txn) => Object.assign(txn, { parts: scripted({ isTikv: true }).parts }), false],
    ["reads in an unknown region", (txn) => Object.assign(txn, { parts: scripted({ isCold: true }).parts }), false]
  ])("is asked to validate %s only if it can", (_, read, expected) => {
    const txn = transaction()
    read(txn)
    expect(readsForStore(txn, [{ key: bytes("a") }]) !== undefined).toBe(expected)
  })

  const serializable = { isolation: "serializable" }
  test.each([false, true])("gets the reads with the prewrite (after a lock: %p)", async (hasLock) => {
    const t = scripted()
    const body = async (txn) => {
      await txn.getAsync("b")
      if (hasLock) await t.effect(txn.lock(["a"]))
      txn.put("a", "new")
    }
    expect(await t.run(body, serializable)).toBe("committed")
    const reads = { keys: [bytes("b")], readTs: t.issued[0], checkTs: t.issued[1] }
    expect(t.requests("prewrite")).toMatchObject([{ tryOnePc: false, reads }])
  })

  test("gets a read that the function has not awaited", async () => {
    const t = scripted()
    t.on("get", t.after(50))
    await t.run((txn) => {
      void txn.getAsync("b")
      txn.put("a", "new")
    }, serializable)
    expect(t.requests("prewrite")[0].reads.keys).toEqual([bytes("b")])
  })

  test("gets no reads if the writes need several requests", async () => {
    const t = scripted()
    await t.run((txn) => {
      txn.put("a", "new")
      txn.put("x", "new")
      return txn.getAsync("b")
    }, serializable)
    expect(t.log.slice(2, 6)).toEqual(["prewrite a", "prewrite x", "timestamp", "batchGet b"])
  })

  test.each([
    ["no limit", undefined, composeTimestamp(250, 1)],
    ["a later limit", newerTs, composeTimestamp(250, 1)],
    ["an earlier limit", 100n, 100n]
  ])("validates an absence up to the last timestamp at which it may commit, with %s", async (_, limitAfter, lead) => {
    const t = scripted({ takesTimestamps: true })
    const body = async (txn) => {
      const ts = await t.effect(txn.timestamp)
      if (limitAfter !== undefined) txn.limitCommit({ timestamp: ts + 2n + limitAfter })
      txn.recordedReads().readSet.addAbsence("none", { rangeAt: (at) => rangeOf("a", `b${at}`) })
      txn.put("a", "new")
    }
    await t.run(body)
    const maxCommitTs = t.issued[1] + lead
    const reads = { emptyRanges: [{ endKey: bytes(`b${maxCommitTs}`) }] }
    expect(t.requests("prewrite")).toMatchObject([{ takesTimestamp: false, maxCommitTs, reads }])
  })
})

describe("the client", () => {
  describe.each([true, false])("with a copy of what it has read: %p", (isCopied) => {
    test.each([
      ["a1", "a1", undefined],
      ["", "", undefined],
      ["a1", "a2", "a"],
      ["a1", "", "a"],
      ["", "a1", "a"]
    ])("compares a key that was %p and is %p", (before, now, expected) => {
      const txn = transaction(before, now)
      const [key, value] = [bytes("a"), isCopied ? entriesOf(before)[0]?.[1] : undefined]
      txn.readSet.keys.set(mapKey(key), { key, bytes: 1, isCopied, value })
      expect([changedKey(txn), txn.asked.length]).toEqual([expected, isCopied ? 1 : 2])
    })

    test.each([
      ["b1 d1", undefined],
      ["b1 d1 w1", undefined],
      ["b1 d2", "d"],
      ["b1", "d"],
      ["d1", "b"],
      ["b1 c1 d1", "c"],
      ["b1 d1 e1", "e"]
    ])("compares a range that was b1 d1 and is %p", (now, expected) => {
      const txn = transaction("b1 d1", now)
      txn.readSet.ranges.push({ scanStart, entries: isCopied ? entriesOf("b1 d1") : undefined })
      expect([changedKey(txn), txn.contended]).toEqual([expected, expected && scanStart])
    })
  })

  test("ignores only those keys of a range that the transaction had locked before the scan", () => {
    const txn = transaction("", "b1 c1")
    txn.writes.setLocked(bytes("b"), bytes("1"))
    txn.readSet.ranges.push({ scanStart, entries: [], buffered: txn.writes.mark() })
    expect(changedKey(txn)).toBe("c")
  })

  test.each([
    ["a2", undefined],
    ["", "a"]
  ])("only needs some value of a key on whose presence it relies: %p", (now, expected) => {
    const txn = transaction("a1", now)
    txn.readSet.addPresence(bytes("a"))
    expect(changedKey(txn)).toBe(expected)
  })

  test("checks written and locked keys only if no prewrite has done so", () => {
    const written = transaction("", "w1")
    written.readSet.addKey(bytes("w"), undefined)
    const locked = transaction("", "a2")
    locked.writes.setLocked(bytes("a"), bytes("1"))
    expect([written, locked].map((txn) => [changedKey(txn, true), changedKey(txn, false)])).toEqual([
      [undefined, "w"],
      [undefined, "a"]
    ])
  })

  test.each([
    ["b2", undefined],
    ["", "a"],
    ["b1 c1", "a"]
  ])("compares a count of 1 with %p", (now, expected) => {
    const txn = transaction("b1", now)
    txn.readSet.addCount({ count: 1, range: rangeOf("a", "z"), scanStart })
    expect([changedKey(txn), txn.contended]).toEqual([expected, expected && scanStart])
  })

  test.each([
    ["a1 b1", undefined],
    ["a1 k1", "k"],
    ["a1 b1 c1", "c"]
  ])("searches two keys of %p for the absent k", (now, expected) => {
    const txn = transaction("", now)
    txn.readSet.addAbsence("k", { isOfKind: (key) => text(key) === "k", keysMax: 2, rangeAt: () => {} })
    expect(changedKey(txn)).toBe(expected)
  })

  test("reads at most 1,024 keys in a batch", () => {
    const txn = transaction()
    for (let i = 0; i < 1_025; i++) txn.readSet.addKey(bytes(`a${i}`), undefined)
    changedKey(txn)
    expect(txn.asked.map(({ keys }) => keys)).toEqual([1_024, 1])
  })

  test("gives way only to the lock of a newer transaction, and remembers the scan", () => {
    const txn = transaction()
    txn.readSet.addCount({ count: 0, range: rangeOf("a", "z"), scanStart })
    const { readsAt } = txn
    let giveWay: Validation["giveWay"]
    txn.readsAt = (ts, options) => {
      giveWay = options.giveWay
      return readsAt(ts, options)
    }
    changedKey(txn)
    expect([giveWay([{ key: bytes("b"), lockVersion: 1n }]), txn.contended]).toEqual([undefined, undefined])
    expect([giveWay([{ key: bytes("b"), lockVersion: 2n }]).reason, txn.contended]).toEqual(["conflict", scanStart])
  })

  test("does not take a failed read for a change", () => {
    const txn = transaction()
    txn.readSet.addPresence(bytes("a"))
    txn.readsAt = () => ({ batchGet: () => Effect.fail(failure("unavailable")) })
    expect(Effect.runSync(Effect.flip(checkReads(txn, 2n, { isPrewritten: true }))).reason).toBe("unavailable")
  })
})
