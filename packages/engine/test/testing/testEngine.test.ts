/** The tests of `reefkv/engine/testing` accept a correct engine, and each planted fault fails the test that names its rule. */

import { expect, test } from "bun:test"
import { seedOr } from "../../../../scripts/testSeed.ts"
import type { EngineChange, EngineReader } from "../../src/plain/PlainEngine.ts"
import { testEngine, testEngineWithSeed, usersSeed } from "../../src/plain/testEngine.ts"
import { successor } from "../../src/tree/successor.ts"
import { type FileFaults, mapEngine, type Replace } from "../mapEngine.ts"

testEngineWithSeed(mapEngine(), { test }, seedOr(usersSeed))

const changing =
  (change: (one: EngineChange) => EngineChange): Replace =>
  (engine) => ({ write: (changes) => engine.write(changes.map(change)) })
const reusingBuffer: Replace = (engine) => {
  const buffer = new Uint8Array(3)
  return {
    get: (key) => {
      buffer.set(engine.get(key)!)
      return buffer
    }
  }
}
const leakingCursors: Replace = (engine) => {
  let cursors = 0
  return {
    *scan(range) {
      if (++cursors > 126) throw new Error("too many cursors")
      yield* engine.scan(range)
      cursors--
    }
  }
}
const releasingOldest: Replace = (engine) => {
  const held: Array<{ state: EngineReader }> = []
  return {
    snapshot: () => {
      const own = { state: engine.snapshot() }
      held.push(own)
      return {
        get: (key) => own.state.get(key),
        scan: (range) => own.state.scan(range),
        close: () => {
          held.shift()!.state = engine
        }
      }
    }
  }
}
const syncingOnce: Replace = (engine) => {
  let syncs = 0
  return { sync: () => (syncs++ === 0 ? engine.sync() : undefined), close: engine.sync }
}
const clearingFlagLate: Replace = (engine) => {
  let isDirty = false
  return {
    write: (changes) => {
      isDirty = true
      engine.write(changes)
    },
    sync: async () => {
      if (isDirty) await engine.sync()
      isDirty = false
    },
    close: engine.sync
  }
}

const faults: ReadonlyArray<
  readonly [fault: string, testName: string, error: string, Replace | undefined, FileFaults?]
> = [
  [
    "cuts long keys",
    "keys can have",
    "9234 bytes",
    changing((one) => (one.type === "put" ? { ...one, key: one.key.subarray(0, 4625) } : one))
  ],
  [
    "cuts large values",
    "values can have",
    "6291456 bytes",
    changing((one) => (one.type === "put" ? { ...one, value: one.value.subarray(0, 6 << 20) } : one))
  ],
  [
    "ignores the offset of a view",
    "views",
    "200 bytes",
    changing((one) => (one.type === "put" ? { ...one, value: new Uint8Array(one.value.buffer) } : one))
  ],
  [
    "deletes the end of a range",
    "apply in order",
    "get of <0106>",
    changing((one) => (one.type === "deleteRange" ? { ...one, end: successor(one.end) } : one))
  ],
  [
    "groups changes by type",
    "apply in order",
    "found absent",
    (e) => ({ write: (all) => e.write(all.toSorted((a, b) => a.type.length - b.type.length)) })
  ],
  [
    "takes an empty value for none",
    "empty value",
    "found absent",
    (e) => ({ get: (key) => (e.get(key)?.length ? e.get(key) : undefined) })
  ],
  [
    "begins a reverse scan at its end",
    "ordered",
    "reverse scan",
    (e) => ({ scan: (r) => e.scan(r.reverse ? { ...r, end: successor(r.end) } : r) })
  ],
  [
    "has no real snapshots",
    "snapshots keep",
    "in a snapshot",
    ({ get, scan }) => ({ snapshot: () => ({ get, scan }) })
  ],
  ["releases another snapshot than the closed one", "snapshots keep", "in a snapshot", releasingOldest],
  ["syncs only once", "a crash", "after a crash", syncingOnce],
  ["takes a write during a sync for synced", "the next sync", "after a crash", clearingFlagLate],
  [
    "rejects an asynchronous write",
    "empty value",
    "returned a promise",
    () => ({ write: () => Promise.reject(new Error("late")) })
  ],
  ["reuses a buffer", "arrays", "deep-equal", reusingBuffer],
  ["leaks cursors", "ends early", "too many cursors", leakingCursors],
  ["writes asynchronously", "empty value", "returned a promise", (e) => ({ write: async (all) => e.write(all) })],
  ["lacks a function", "new engine", "lacks these functions: snapshot", () => ({ snapshot: undefined })],
  ["stores nothing", "empty value", "after sync, close and open", () => ({ sync: () => {} })],
  ["stores only when it closes", "a crash", "after a crash", undefined, { appendsIn: "close" }],
  ["appends after a torn write", "a crash", "JSON", undefined, { keepsTornLine: true }],
  ["logs each change alone", "a crash", "after a crash", (e) => ({ write: (all) => all.map((one) => e.write([one])) })]
]

for (const [fault, testName, error, replace, fileFaults] of faults) {
  test(`an engine fails if it ${fault}`, async () => {
    const bodies: Array<() => Promise<void>> = []
    testEngine(mapEngine(replace, fileFaults), { test: (name, body) => name.includes(testName) && bodies.push(body) })
    expect(bodies).toHaveLength(1)
    await expect(bodies[0]!()).rejects.toThrow(error)
  })
}
