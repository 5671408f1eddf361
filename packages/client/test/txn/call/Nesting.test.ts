import { describe, expect, test } from "bun:test"
import { mapKey } from "@reefkv/wire"
import { Nesting } from "../../../src/txn/call/Nesting.ts"
import { bytes, keysOf, otherTs, outerRun, text } from "../scriptedStores.ts"

/** A transaction two levels inside `outer`. */
const within = (outer) => new Nesting(outerRun({ nesting: new Nesting(outer), lockTs: 1n }))
const writesOf = (letters: string, op = "put") => ({ mutations: () => keysOf(letters).map((key) => ({ key, op })) })

test("a transaction is nested only while the function that started it runs", () => {
  const outer = outerRun()
  const inner = new Nesting(outer)
  expect([inner.isInner, inner.isWithin(outerRun()), new Nesting(undefined).isInner]).toEqual([true, false, false])
  outer.isOpen = false
  expect(inner.isInner).toBe(false)
})

test("an outer transaction that is committing keeps its rerun lock", () => {
  const released: Array<boolean> = []
  for (const isOpen of [true, false]) {
    const rerunLock = { hasLockAt: () => true, release: () => released.push(isOpen) }
    within(outerRun({ isOpen, rerunLock })).releaseRerunLocksAt(bytes("a"))
  }
  expect(released).toEqual([true])
})

describe("the keys that nested transactions commit", () => {
  test("are remembered by an outer run that has read, except for keys that were only locked", () => {
    const [reader, unstarted] = [outerRun(), outerRun({ startTs: undefined })]
    for (const outer of [reader, unstarted]) {
      for (const writes of [writesOf("a"), writesOf("b", "lock"), writesOf("c")]) within(outer).onCommitted(writes)
    }
    expect([[...reader.innerKeys.values()].map(text), unstarted.innerKeys]).toEqual([["a", "c"], undefined])
  })

  test("are remembered up to a bound", () => {
    const innerKeys = { size: 2 ** 20 - 1, set: () => innerKeys.size++ }
    within(outerRun({ innerKeys })).onCommitted(writesOf("abc"))
    expect(innerKeys.size).toBe(2 ** 20)
  })
})

describe("after a conflict with a nested write of a", () => {
  const secondRun = (fields = {}) => {
    const nesting = new Nesting(undefined)
    nesting.checkRerun({ innerKeys: new Map([[mapKey(bytes("a")), bytes("a")]]), canConflict: () => true })
    return outerRun({ nesting, canConflict: (key) => text(key) === "b", ...fields })
  }

  test.each([
    ["the same key", "xa", "61"],
    ["another key that the run uses", "xb", "62"]
  ])("a nested write of %s is refused", (_, letters, keyHex) => {
    const error = within(secondRun()).checkCommit(writesOf(letters))
    expect([error.reason, error.keyHex]).toEqual(["invalid-argument", keyHex])
    expect(error.message).toContain("it was not repeated. Write through `tx` there")
  })

  test.each([
    ["writes other keys", {}, writesOf("x")],
    ["only locks the key", {}, writesOf("a", "lock")],
    ["commits after the function has ended", { isOpen: false }, writesOf("a")],
    ["commits before the function's first read", { startTs: undefined }, writesOf("a")],
    ["belongs to a call without such a conflict", { nesting: new Nesting(undefined) }, writesOf("b")]
  ])("a nested transaction may commit if it %s", (_, fields, writes) => {
    expect(within(secondRun(fields)).checkCommit(writes)).toBeUndefined()
  })

  test("a conflict with another client is no mistake", () => {
    const run = secondRun()
    expect(run.nesting.checkRerun(run)).toBeUndefined()
  })
})

describe("a wait for a lock, from 1,000 ms on,", () => {
  const isRefused = (outer, nowMs: number) => within(outer).checkWait(bytes("a"), otherTs, 1_000, nowMs) !== undefined

  test.each([
    ["after 5 s", 60_000, 6_000],
    ["1.5 s before the outer deadline", 4_000, 2_500],
    ["not before 900 ms", 1_100, 1_900]
  ])("of the outer transaction is refused %s", (_, deadlineMs, atMs) => {
    expect([atMs - 1, atMs].map((nowMs) => isRefused(outerRun({ deadlineMs }), nowMs))).toEqual([false, true])
  })

  test.each([
    ["another transaction", { lockTs: 2n }],
    ["an outer transaction that is committing", { isOpen: false }]
  ])("of %s is not refused", (_, fields) => {
    expect(isRefused(outerRun(fields), 9_000)).toBe(false)
  })
})
