/** The walk that finds garbage: what it deletes in steps of any size, when it is due again, and what it leaves alone. */
import { expect, test } from "bun:test"
import { EngineError, type ReadView } from "@reefkv/engine"
import { appendTimestamp, decodeMemcomparable, EMPTY, KEYSPACE_ID_NONE, timestampOf } from "@reefkv/wire"
import { type GarbageBatch, GarbageWalk } from "../../src/mvcc/garbage.ts"
import { SafePoints } from "../../src/mvcc/SafePoints.ts"
import { storedIn } from "../../src/mvcc/versionRows.ts"
import { keyNamed, type MvccRegion, region } from "../support/MvccRegion.ts"
import { bytes, text } from "../support/world.ts"

const points = new SafePoints(false, new Map([[KEYSPACE_ID_NONE, 100n]]))
const everything = { start: EMPTY, end: EMPTY }
const nameOf = (stored: Uint8Array) => text(decodeMemcomparable(stored))
const types = { P: "put", D: "delete", L: "lock", R: "rollback" } as const

/** A history such as "P120 D90" is a put at 120 and a delete at 90. */
const withHistories = (histories: Record<string, string>): MvccRegion => {
  const on = region()
  for (const [key, history] of Object.entries(histories))
    for (const word of history.split(" ")) on.version(BigInt(word.slice(1)), { type: types[word[0]] }, key)
  return on
}
const withRaw = (on: MvccRegion, key: Uint8Array, value: Uint8Array) =>
  on.write([{ type: "put", cf: "write", key, value }])
const deleted = ({ writes }: GarbageBatch) => writes.map(({ key }) => `${nameOf(storedIn(key))}@${timestampOf(key)}`)
const finish = (walk: GarbageWalk, view: ReadView, entries = 1e6, bytesMax = 1e9, onDamage?: () => void) => {
  const batches: Array<GarbageBatch> = []
  while (!walk.over) batches.push(walk.step(view, entries, bytesMax, onDamage))
  return batches
}

const histories = {
  a: "P90",
  b: "P120 P90 R80 D70 P60",
  c: "P120 D90 P60",
  d: "P50",
  e: "P101 P100 P99",
  f: "R100 R99",
  g: "L130 D110 P40",
  h: "P140 P130",
  i: "D50",
  j: "P40"
}

test.each([1, 2, 3, 5, 1e6])("steps of %d records find the same garbage and the same due keys", (entries) => {
  const due: Array<string> = []
  const walk = new GarbageWalk(everything, points, (stored, ts) => due.push(`${nameOf(stored)} ${ts}`))
  const batches = finish(walk, withHistories(histories).reader.view, entries)
  expect(batches.flatMap(deleted)).toEqual(["b@80", "b@70", "b@60", "c@60", "c@90", "e@99", "f@99", "i@50"])
  expect(due).toEqual(["b 120", "e 101", "f 101", "g 110", "h 140"])
  expect([...walk.due]).toEqual([[KEYSPACE_ID_NONE, 101n]])
  expect(batches.reduce((sum, { records }) => sum + records, 0)).toBe(22)
  for (const batch of batches) {
    expect(batch.records).toBeLessThanOrEqual(entries)
    expect(batch.garbage).toBe(batch.writes.length)
    expect(batch.keys.map(nameOf)).toEqual([...new Set(deleted(batch).map(([name]) => name))])
    if (batch.garbage > 0) expect(batch.writes[0].safePoints).toEqual([{ keyspaceId: KEYSPACE_ID_NONE, ts: 100n }])
  }
})

test("a step ends once its deletes reach the limit of bytes, and a new walk continues at its key", () => {
  const { view } = withHistories(histories).reader
  const walk = new GarbageWalk(everything, points)
  const bytesOfOne = 2 * appendTimestamp(keyNamed("b").stored, 1n).length
  expect(deleted(walk.step(view, 1e6, bytesOfOne))).toEqual(["b@80"])
  expect(nameOf(walk.position)).toBe("b")
})

test("a walk stays within its range", () => {
  const walk = new GarbageWalk({ start: keyNamed("c").stored, end: keyNamed("f").stored }, points)
  expect(finish(walk, withHistories(histories).reader.view).flatMap(deleted)).toEqual(["c@60", "c@90", "e@99"])
})

test("a walk of keys visits only those in stored form, in ascending order", () => {
  const [b, c, i] = ["b", "c", "i"].map((name) => keyNamed(name).stored)
  const walk = GarbageWalk.ofKeys([i, bytes("raw"), appendTimestamp(b, 80n), c], points, () => {})
  expect(finish(walk, withHistories(histories).reader.view).flatMap(deleted)).toEqual(["c@60", "c@90", "i@50"])
})

test("a long value is deleted with its put", () => {
  const on = region().version(90n).version(80n, { startTs: 75n, shortValue: undefined })
  const [{ writes }] = finish(new GarbageWalk(everything, points), on.reader.view)
  expect(writes.map(({ cf, key }) => `${cf} ${timestampOf(key)}`)).toEqual(["write 80", "default 75"])
})

test("data of raw clients is left alone, and so is a delete that may hide it", () => {
  const on = withHistories({ a: "D90", b: "D90" })
  withRaw(on, appendTimestamp(keyNamed("a").stored, 80n), bytes("?"))
  withRaw(on, appendTimestamp(bytes("raw"), 80n), bytes("D\x01"))
  for (const short of ["c", "12345678"]) withRaw(on, bytes(short), bytes("D\x01"))
  withRaw(on, appendTimestamp(keyNamed("d").stored, 80n), EMPTY)
  expect(finish(new GarbageWalk(everything, points), on.reader.view).flatMap(deleted)).toEqual(["b@90"])
})

test("a corrupt record is reported, and its key keeps the delete that may hide older versions", () => {
  const { view } = withHistories({ a: "D90 P80 P70", b: "D90" }).reader
  const failing = (reason: EngineError["reason"]): ReadView => ({
    get: view.get,
    getMany: view.getMany,
    scan: (cf, options, visit) =>
      view.scan(cf, options, (key, value) => {
        if (timestampOf(key) === 80n) throw new EngineError({ reason, message: "unreadable", cf, key })
        return visit(key, value)
      })
  })
  let reports = 0
  const batches = finish(new GarbageWalk(everything, points), failing("corrupt"), 1e6, 1e9, () => reports++)
  expect([batches.flatMap(deleted), reports, batches[0].records]).toEqual([["b@90"], 1, 3])
  expect(() => finish(new GarbageWalk(everything, points), failing("corrupt"))).toThrow("unreadable")
  expect(() => finish(new GarbageWalk(everything, points), failing("io"), 1e6, 1e9, () => {})).toThrow("unreadable")
})
