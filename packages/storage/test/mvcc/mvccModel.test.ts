/** Random transactions, one after the other, compared with a list of versions for each key. */
import { expect, test } from "bun:test"
import { kvrpcpb } from "@reefkv/wire"
import * as fc from "fast-check"
import { ciOrHunt } from "../../../../scripts/sample.ts"
import { makeTxnWorld } from "../support/txns.ts"
import { bytes } from "../support/world.ts"

const keys = ["a", "b", "bb", "c", "d"]
/** Some values are too long for the write record. */
const value = fc.option(fc.constantFrom("x", "", "y".repeat(300)), { nil: undefined })
const key = fc.constantFrom(...keys)
const txn = fc.record({
  changes: fc.dictionary(key, value, { minKeys: 1, noNullPrototype: true }),
  end: fc.constantFrom("commit", "commit", "commit", "rollback" as const)
})
const scan = fc.record({
  ts: fc.nat({ max: 1_500 }),
  start: fc.constantFrom("", ...keys),
  end: fc.constantFrom("", ...keys),
  limit: fc.integer({ min: 1, max: 6 }),
  reverse: fc.boolean(),
  /** Isolation level RCCheckTS: a pair with a newer version is an error. */
  onlyNewest: fc.boolean()
})

interface Version {
  readonly ts: number
  readonly value: string | undefined
}

test("reads at any timestamp return what a list of versions returns", async () => {
  await fc.assert(
    fc.property(
      fc.array(txn, { minLength: 1, maxLength: 60 }),
      fc.dictionary(key, fc.constant("locked"), { noNullPrototype: true }),
      fc.array(scan, { minLength: 5, maxLength: 15 }),
      fc.integer({ min: 1, max: 40 }),
      async (txns, locked, scans, scanSliceEntries) => {
        const w = await makeTxnWorld({ scanSliceEntries })
        const model = new Map<string, Array<Version>>(keys.map((one) => [one, []]))
        let now = 0
        for (const { changes, end } of txns) {
          const startTs = ++now
          const names = Object.keys(changes)
          expect((await w.prewrite(startTs, changes)).errors).toEqual([])
          if (end === "rollback") expect((await w.rollback(startTs, names)).error).toBeUndefined()
          else {
            const commitTs = ++now
            expect((await w.commit(startTs, commitTs, names)).error).toBeUndefined()
            for (const [name, after] of Object.entries(changes)) model.get(name)?.push({ ts: commitTs, value: after })
          }
        }
        const lockTs = ++now
        if (Object.keys(locked).length > 0) expect((await w.prewrite(lockTs, locked)).errors).toEqual([])

        const visible = (name: string, ts: number): string | undefined =>
          model.get(name)?.findLast((version) => version.ts <= ts)?.value
        for (const { end, limit, onlyNewest, reverse, start, ts: any } of scans) {
          const ts = any % (now + 2)
          const isolationLevel = onlyNewest ? kvrpcpb.IsolationLevel.RCCheckTS : kvrpcpb.IsolationLevel.SI
          const context = { ...w.context(), isolationLevel }
          const expected = keys
            .filter((name) => name >= start && (end === "" || name < end))
            .map((name) => {
              if (name in locked && (lockTs <= ts || onlyNewest)) return "error"
              if (onlyNewest && model.get(name)?.some((version) => version.ts > ts)) return "error"
              const found = visible(name, ts)
              return found === undefined ? undefined : `${name}=${found}`
            })
            .filter((pair) => pair !== undefined)
          if (reverse) expected.reverse()
          const [startKey, endKey] = (reverse ? [end, start] : [start, end]).map(bytes) as [Uint8Array, Uint8Array]
          const found = end !== "" && start > end ? [] : await w.scan(ts, { context, startKey, endKey, limit, reverse })
          expect(found).toEqual(end !== "" && start > end ? [] : expected.slice(0, limit))
        }
        for (const name of keys) {
          const ts = lockTs - 1
          expect(await w.get(name, ts)).toBe(visible(name, ts))
        }
        await w.close()
      }
    ),
    { numRuns: ciOrHunt(40, 150) }
  )
}, 120_000)
