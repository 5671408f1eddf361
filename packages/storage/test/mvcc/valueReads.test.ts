/** How many values a scan reads from the default family with one call of the engine. */
import { expect, test } from "bun:test"
import { ReplyPairs } from "../../src/mvcc/ReplyPairs.ts"
import { readOf } from "../../src/mvcc/read.ts"
import { ScanWalk } from "../../src/mvcc/ScanWalk.ts"
import { BlockSummary } from "../../src/mvcc/summary/BlockSummary.ts"
import { ReplyBudget } from "../../src/region/ReplyBudget.ts"
import { makeTxnWorld } from "../support/txns.ts"
import { bytes } from "../support/world.ts"

const keys = Array.from({ length: 400 }, (_, i) => `k${1000 + i}`)

/** Scans all keys, checks their values, and returns the calls. */
const callsOf = async ({ budget = new ReplyBudget(1e8), page, reverse = false, sizeOf = (_) => 300, versions = 1 }) => {
  const world = await makeTxnWorld()
  const values = keys.map((key, i) => key.padEnd(sizeOf(i)))
  for (let ts = 10; ts <= 10 * versions; ts += 10) {
    await world.prewrite(ts, Object.fromEntries(keys.map((key, i) => [key, values[i]])))
    await world.commit(ts, ts + 1, keys)
  }
  const { latest } = world.engine
  const calls = []
  const view = {
    getMany: (cf, sought) => calls.push(`seek ${sought.length}`) && latest.getMany(cf, sought),
    scan: (cf, options, visit) => {
      if (cf === "default") calls.push(`range ${options.limit}`)
      latest.scan(cf, options, visit)
    }
  }
  const reply = new ReplyPairs(budget, reverse ? "reverse" : "forward", undefined, page)
  const all = { start: bytes(""), end: bytes("") }
  const options = { reverse, keyOnly: false, limit: 2_000 }
  const walk = new ScanWalk(readOf(undefined, 600n), all, options, reply, new BlockSummary().forScan(1))
  while (!walk.over) walk.step(view, 2_048)
  const found = reply.pairs.map(({ value }) => Buffer.from(value).toString())
  await world.close()
  expect(found).toEqual(reverse ? values.toReversed() : values)
  return calls
}

test.each([false, true])("adjacent short values are read as one range (reverse: %p)", async (reverse) => {
  expect(await callsOf({ reverse })).toEqual(["seek 32", "range 368"])
})

test.each([
  ["old versions", { versions: 3 }],
  ["a limit on the page's bytes", { page: { bytes: 1e6 } }],
  ["slices", { budget: new ReplyBudget(1e6, { limit: { bytes: 1e8 }, take: () => true }) }]
])("with %s, the ranges stay short", async (_, options) => {
  expect((await callsOf(options))[1]).toBe("range 128")
})

test("values that turn out to be long are sought in bounded groups", async () => {
  expect(await callsOf({ sizeOf: (i) => (i < 32 ? 300 : 8_192) })).toEqual([
    "seek 32",
    "range 368",
    "seek 128",
    "seek 112"
  ])
})
