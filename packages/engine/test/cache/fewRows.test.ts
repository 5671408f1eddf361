/** Clients of the raw API can write large values to the family of the locks. The rows in memory must stay small. */
import { expect, test } from "bun:test"
import { CachedReads } from "../../src/cache/CachedReads.ts"
import { FewRows } from "../../src/cache/FewRows.ts"
import type { ReadView } from "../../src/Engine.ts"
import { EngineError } from "../../src/EngineError.ts"

const mib = 1024 * 1024
const keyOf = (i: number) => Uint8Array.of(i)
const put = (i: number, bytes: number) =>
  ({ type: "put", cf: "lock", key: keyOf(i), value: new Uint8Array(bytes) }) as const

/** A family with `count` rows. Counts those that were read. */
const viewOf = (count: number, valueBytes: number) => {
  const read = { rows: 0 }
  const view: ReadView = {
    get: () => undefined,
    getMany: () => [],
    scan: (_, { limit }, visit) => {
      for (let i = 0; i < Math.min(count, limit); i++) {
        read.rows++
        if (visit(keyOf(i), new Uint8Array(valueBytes)) === false) return
      }
    }
  }
  return { view, read }
}

test("large values are not kept, and no more of them are read than the limit allows", () => {
  const { read, view } = viewOf(100, mib)
  const rows = new FewRows("lock")
  expect(rows.in(view)).toBeUndefined()
  expect(read.rows).toBeLessThan(10)
})

test("writes of large values disable the cache; replaced and deleted values do not count", () => {
  const { view } = viewOf(0, 0)
  const rows = new FewRows("lock")
  expect(rows.in(view)?.size).toBe(0)
  for (let i = 0; i < 10; i++) rows.onWrite(put(1, mib))
  for (let i = 0; i < 10; i++) {
    rows.onWrite(put(2, mib))
    rows.onWrite({ type: "delete", cf: "lock", key: keyOf(2) })
  }
  expect(rows.in(view)?.size).toBe(1)
  for (let i = 0; i < 10; i++) rows.onWrite(put(i, mib))
  expect(rows.in(view)).toBeUndefined()
})

test.each([
  ["a range delete", [{ type: "deleteFrom", cf: "lock", start: keyOf(0) }]],
  ["4096 deletes", Array(4_096).fill({ type: "delete", cf: "lock", key: keyOf(0) })]
])("a family that was too large is read again only after %s", (_, ops) => {
  const rows = new FewRows("lock")
  expect(rows.in(viewOf(100, mib).view)).toBeUndefined()
  const { view } = viewOf(2, 1)
  for (const op of ops.slice(1)) rows.onWrite(op)
  expect(rows.in(view)).toBeUndefined()
  rows.onWrite(ops[0])
  expect(rows.in(view)?.size).toBe(2)
})

test("a range delete drops the cached rows", () => {
  const rows = new FewRows("lock")
  expect(rows.in(viewOf(3, 1).view)?.size).toBe(3)
  rows.onWrite({ type: "deleteFrom", cf: "lock", start: keyOf(1) })
  expect(rows.in(viewOf(1, 1).view)?.size).toBe(1)
})

test("a corrupt row ends the caching and fails no read of other rows, but an I/O error is thrown", () => {
  const failing = (reason) => ({
    scan: () => {
      throw new EngineError({ reason, message: reason })
    }
  })
  const rows = new FewRows("lock")
  expect(() => rows.in(failing("io"))).toThrow(EngineError)
  expect(rows.in(failing("corrupt"))).toBeUndefined()
  expect(rows.in(viewOf(2, 1).view)).toBeUndefined()
})

test("a scan of the cached locks obeys its limit, its range, its direction and its visitor", () => {
  const reads = new CachedReads(viewOf(4, 1).view, () => {})
  const scan = (options, goesOn = true) => {
    const keys: Array<number> = []
    reads.scan("lock", { start: keyOf(0), end: new Uint8Array(0), limit: 9, ...options }, (key) => {
      keys.push(key[0]!)
      return goesOn
    })
    return keys
  }
  expect(scan({ limit: 0 })).toEqual([])
  expect(scan({ start: keyOf(1), end: keyOf(3) })).toEqual([1, 2])
  expect(scan({ limit: 2, reverse: true })).toEqual([3, 2])
  expect(scan({}, false)).toEqual([0])
  for (const limit of [-1, Number.NaN]) expect(() => scan({ limit })).toThrow(`scan: limit ${limit}`)
})
