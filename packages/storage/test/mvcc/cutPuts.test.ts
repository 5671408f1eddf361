/** Walks that need no values let the engine cut the records of puts (`ScanOptions.mayCutPuts`), with the same results. */
import { expect, test } from "bun:test"
import type { ReadView } from "@reefkv/engine"
import { EMPTY, KEYSPACE_ID_NONE, timestampOf } from "@reefkv/wire"
import { GarbageWalk } from "../../src/mvcc/garbage.ts"
import { ReplyPairs } from "../../src/mvcc/ReplyPairs.ts"
import { readOf } from "../../src/mvcc/read.ts"
import { SafePoints } from "../../src/mvcc/SafePoints.ts"
import { ScanWalk } from "../../src/mvcc/ScanWalk.ts"
import { BlockSummary } from "../../src/mvcc/summary/BlockSummary.ts"
import { isStoredChange, isStoredDelete } from "../../src/mvcc/WriteRecord.ts"
import { ReplyBudget } from "../../src/region/ReplyBudget.ts"
import { region } from "../support/MvccRegion.ts"
import { text } from "../support/world.ts"

const everything = { start: EMPTY, end: EMPTY }

/** A view that cuts every put that it may, and counts the puts that it passes whole. */
const cuttingView = () => {
  const { view: whole } = region()
    .version(90n, {}, "a")
    .version(60n, { shortValue: undefined }, "b")
    .version(70n, {}, "b")
    .version(80n, {}, "b")
    .version(40n, {}, "c")
    .version(120n, {}, "d").reader
  const read = { puts: 0 }
  const view: ReadView = {
    get: (cf, key) => {
      if (cf === "write") read.puts++
      return whole.get(cf, key)
    },
    getMany: (cf, keys) => keys.map((key) => view.get(cf, key)),
    scan: (cf, options, visit) =>
      whole.scan(cf, options, (key, value) => {
        if (cf !== "write" || !isStoredChange(value) || isStoredDelete(value)) return visit(key, value)
        if (options.mayCutPuts === true) return visit(key, value.subarray(0, 1))
        read.puts++
        return visit(key, value)
      })
  }
  return { view, read }
}

const scan = (view: ReadView, options: { keyOnly: boolean; reverse: boolean }, onlyNewest = false) => {
  const reply = new ReplyPairs(new ReplyBudget(1e6))
  const read = { ...readOf(undefined, 100n), onlyNewest }
  const walk = new ScanWalk(read, everything, { ...options, limit: 10 }, reply, new BlockSummary().forScan(1))
  while (!walk.over) walk.step(view, 512)
  return reply.pairs.map(({ error, key, value }) => error?.conflict?.conflictTs ?? `${text(key)}=${text(value)}`)
}

test.each([false, true])("only a scan of keys leaves the values unread (reverse: %p)", (reverse) => {
  const { read, view } = cuttingView()
  expect(scan(view, { keyOnly: true, reverse }).sort()).toEqual(["a=", "b=", "c="])
  expect(read.puts).toBe(0)
  expect(scan(view, { keyOnly: false, reverse }).sort()).toEqual(["a=old", "b=old", "c=old"])
})

test("a scan of keys that conflicts with a newer put reports that put's transaction", () => {
  expect(scan(cuttingView().view, { keyOnly: true, reverse: false }, true)).toEqual(["a=", "b=", "c=", 5n])
})

test("a search for garbage reads only the puts of keys with several versions, and deletes their long values", () => {
  const { read, view } = cuttingView()
  const walk = new GarbageWalk(everything, new SafePoints(false, new Map([[KEYSPACE_ID_NONE, 100n]])))
  const { writes } = walk.step(view, 512, 1e6)
  expect(writes.map(({ cf, key }) => `${cf}@${timestampOf(key)}`)).toEqual(["write@70", "write@60", "default@5"])
  expect(read.puts).toBe(3)
})
