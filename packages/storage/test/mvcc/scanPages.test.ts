/** The page of a scan against a plain model, on a view whose cursor has offsets into buffers that it overwrites after each step. */
import { expect, test } from "bun:test"
import type { ColumnFamily, ReadView, ScanOptions } from "@reefkv/engine"
import { RowCursor } from "@reefkv/engine"
import { appendTimestamp, compareBytes, EMPTY, encodeMemcomparable, keyInRange, pairBytes } from "@reefkv/wire"
import * as fc from "fast-check"
import { encodeLock } from "../../src/mvcc/LockRecord.ts"
import { ReplyPairs } from "../../src/mvcc/ReplyPairs.ts"
import { readOf } from "../../src/mvcc/read.ts"
import { ScanWalk } from "../../src/mvcc/ScanWalk.ts"
import { BlockSummary } from "../../src/mvcc/summary/BlockSummary.ts"
import { decodeWrite, encodeWrite, findShortValue } from "../../src/mvcc/WriteRecord.ts"
import { ReplyBudget } from "../../src/region/ReplyBudget.ts"
import { differenceFromPlainScan } from "../../src/testing/plainScan.ts"

type Row = readonly [key: Uint8Array, value: Uint8Array]

const viewOf = (rows: Record<string, Array<Row>>) => {
  for (const family of Object.values(rows)) family.sort(([a], [b]) => compareBytes(a, b))
  const lent: Array<Uint8Array> = []
  const select = (cf: ColumnFamily, { end, limit, reverse, start }: ScanOptions) => {
    const inside = rows[cf]!.filter(([key]) => keyInRange(key, start, end))
    return (reverse ? inside.reverse() : inside).slice(0, limit)
  }
  const get = (cf: ColumnFamily, key: Uint8Array) => rows[cf]!.find(([own]) => compareBytes(own, key) === 0)?.[1]
  const view: ReadView = {
    get,
    getMany: (cf, keys) => keys.map((key) => get(cf, key)),
    scan: (cf, options, visit) => void select(cf, options).every(([key, value]) => visit(key, value) !== false),
    cursor: (cf, options, visit) => {
      const row = new RowCursor()
      select(cf, options).every(([key, value]) => {
        Object.assign(row, {
          keys: Buffer.concat([Buffer.of(1, 2), key, Buffer.of(3)]),
          keyStart: 2,
          keyEnd: 2 + key.length
        })
        Object.assign(row, {
          values: Buffer.concat([Buffer.of(4), value, Buffer.of(5)]),
          valueStart: 1,
          valueEnd: 1 + value.length
        })
        lent.push(row.values)
        return visit(row)
      })
    }
  }
  const overwriteValues = () => {
    for (const values of lent.splice(0)) values.fill(0xee)
  }
  return { view, overwriteValues }
}

const lockOf = (primary: Uint8Array) =>
  encodeLock({ type: "put", primary, startTs: 1n, ttlMs: 0, forUpdateTs: 0n, txnSize: 0n, minCommitTs: 0n })

const version = fc.record({
  type: fc.constantFrom("put", "put", "put", "put", "delete", "rollback"),
  valueBytes: fc.constantFrom(0, 3, 255, 256, 513, 300, 300)
})
const history = fc.record({
  versions: fc.oneof(
    { weight: 20, arbitrary: fc.array(version, { minLength: 1, maxLength: 2 }) },
    { weight: 1, arbitrary: fc.array(version, { maxLength: 20, size: "max" }) }
  ),
  isLocked: fc.nat(29).map((n) => n === 7)
})
const scenario = fc.record({
  keys: fc.array(history, { maxLength: 120, size: "max" }),
  firstTs: fc.constantFrom(2n, 2n ** 28n - 3n, 2n ** 35n - 3n, 2n ** 58n + 12_345n, 2n ** 63n + 2n),
  seenVersions: fc.constantFrom(1, 2, 30),
  reverse: fc.boolean(),
  keyOnly: fc.constantFrom(false, false, true),
  hasFilter: fc.constantFrom(false, false, true),
  limit: fc.constantFrom(1, 40, 1_000, 1_000),
  entries: fc.constantFrom(1, 7, 512, 512)
})

test("a page has the pairs of a plain model, and takes exactly their bytes from the budget", async () => {
  await fc.assert(
    fc.property(scenario, ({ entries, firstTs, hasFilter, keyOnly, keys, limit, reverse, seenVersions }) => {
      const rows: Record<string, Array<Row>> = { default: [], lock: [], write: [] }
      const readTs = firstTs + 2n * BigInt(seenVersions) - 1n
      const isShown = hasFilter ? (key: Uint8Array) => key[0]! % 3 > 0 : undefined
      const model: Array<{ key: Uint8Array; value: Uint8Array | "locked" }> = []
      for (const [i, { isLocked, versions }] of keys.entries()) {
        const key = new Uint8Array(1 + (i % 18)).fill(i)
        const stored = encodeMemcomparable(key)
        let visible: Uint8Array | undefined
        for (const [n, { type, valueBytes }] of versions.entries()) {
          const startTs = firstTs + 2n * BigInt(n)
          const value = type === "put" ? new Uint8Array(valueBytes).fill(i + n) : undefined
          // The values of 256 and 513 bytes are wide.
          const isLong = valueBytes === 300
          if (value !== undefined && isLong) rows.default!.push([appendTimestamp(stored, startTs), value])
          const record = encodeWrite({ type, startTs, shortValue: isLong ? undefined : value })
          rows.write!.push([appendTimestamp(stored, startTs + 1n), record])
          if (n < seenVersions && type !== "rollback") visible = value
        }
        if (isLocked) rows.lock!.push([stored, lockOf(key)])
        if (isShown?.(key) === false) continue
        if (isLocked) model.push({ key, value: "locked" })
        else if (visible !== undefined) model.push({ key, value: keyOnly ? EMPTY : visible })
      }
      const { overwriteValues, view } = viewOf(rows)
      const summary = new BlockSummary()
      const scan = (budgetBytes: number) => {
        const reply = new ReplyPairs(new ReplyBudget(budgetBytes), reverse ? "reverse" : "forward")
        const onSummarized = (done) => expect(differenceFromPlainScan(done)).toBeUndefined()
        const options = { reverse, keyOnly, limit, isShown, onSummarized }
        const walk = new ScanWalk(
          readOf(undefined, readTs),
          { start: EMPTY, end: EMPTY },
          options,
          reply,
          summary.forScan(1)
        )
        for (; !walk.over; overwriteValues()) walk.step(view, entries)
        return reply
      }
      const { pairs } = scan(1e9)
      const found = pairs.map(({ error, key, value }) =>
        error ? { key: error.locked!.key, value: "locked" } : { key, value }
      )
      expect(found).toEqual((reverse ? model.reverse() : model).slice(0, limit))
      const bytes = pairs.reduce((sum, pair) => sum + pairBytes(pair), 0)
      expect(scan(bytes).pairs).toEqual(pairs)
      if (bytes > 0) expect(scan(bytes - 1).refusal?.refused).toContain("ask for fewer pairs")
    }),
    { numRuns: 60 }
  )
})

test("findShortValue accepts the same records as decodeWrite", async () => {
  const letters = fc.constantFrom(0, 1, 2, 0x80, 0xff, ...Buffer.from("vvVR"))
  await fc.assert(
    fc.property(fc.nat(11), fc.array(letters, { maxLength: 6 }), (varintBytes, rest) => {
      const record = Uint8Array.of(0x50, ...new Array(varintBytes).fill(0x81), ...rest)
      const row = Object.assign(new RowCursor(), {
        values: Uint8Array.of(0, ...record, 0, 0),
        valueStart: 1,
        valueEnd: 1 + record.length
      })
      const outcomeOf = (read: () => Uint8Array | undefined) => {
        try {
          return read()?.join()
        } catch (error) {
          return String(error)
        }
      }
      const atCursor = () => {
        const span = { start: 0, end: 0 }
        return findShortValue(row, span) ? row.values.subarray(span.start, span.end) : undefined
      }
      expect(outcomeOf(atCursor)).toBe(outcomeOf(() => decodeWrite(record).shortValue))
    }),
    { numRuns: 1_000 }
  )
})
