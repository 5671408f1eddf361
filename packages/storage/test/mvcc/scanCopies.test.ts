/** A page that takes several steps is copied twice. So a step reads all the rows that it may, and no more. */
import { expect, test } from "bun:test"
import { ReplyPairs } from "../../src/mvcc/ReplyPairs.ts"
import { readOf } from "../../src/mvcc/read.ts"
import { ScanWalk } from "../../src/mvcc/ScanWalk.ts"
import { BlockSummary } from "../../src/mvcc/summary/BlockSummary.ts"
import { ReplyBudget } from "../../src/region/ReplyBudget.ts"
import { makeTxnWorld } from "../support/txns.ts"
import { bytes } from "../support/world.ts"

const keys = Array.from({ length: 300 }, (_, i) => `k${1000 + i}`)
const valueAt = (ts: number, key: string) => `${key}@${ts}`.padEnd(1_000, ".")
const isUpdated = (key: string) => key.endsWith("0")
const newest = keys.map((key) => valueAt(isUpdated(key) ? 20 : 10, key))
const limit = 256

/** Checks the page, and returns the rows that each step has read. */
const scan = async (reverse: boolean, entries: number) => {
  const world = await makeTxnWorld()
  for (const ts of [10, 20]) {
    const written = ts === 10 ? keys : keys.filter(isUpdated)
    await world.prewrite(ts - 1, Object.fromEntries(written.map((key) => [key, valueAt(ts, key)])))
    await world.commit(ts - 1, ts, written)
  }
  const reply = new ReplyPairs(new ReplyBudget(1e6), reverse ? "reverse" : "forward")
  const all = { start: bytes(""), end: bytes("") }
  const options = { reverse, keyOnly: false, limit }
  const walk = new ScanWalk(readOf(undefined, 30n), all, options, reply, new BlockSummary().forScan(1))
  const steps = []
  while (!walk.over) steps.push(walk.step(world.engine.latest, entries))
  const values = reply.pairs.map(({ value }) => Buffer.from(value).toString())
  expect(values).toEqual((reverse ? newest.toReversed() : newest).slice(0, limit))
  await world.close()
  return steps
}

for (const reverse of [false, true]) {
  const direction = reverse ? "backwards" : "forwards"

  test(`${direction}, a page with old versions takes one step, unless it has more rows than a slice`, async () => {
    expect(await scan(reverse, 2_048)).toHaveLength(1)
    expect(await scan(reverse, 270)).toEqual([270, expect.any(Number)])
  })
}

/** Scans with a first read that ends early, because each key has an old version. */
const scanOldVersions = async (reply: ReplyPairs) => {
  const world = await makeTxnWorld()
  for (const ts of [10, 20]) {
    await world.prewrite(ts - 1, Object.fromEntries(keys.map((key) => [key, valueAt(ts, key)])))
    await world.commit(ts - 1, ts, keys)
  }
  const all = { start: bytes(""), end: bytes("") }
  const options = { reverse: false, keyOnly: false, limit: 60 }
  const walk = new ScanWalk(readOf(undefined, 30n), all, options, reply, new BlockSummary().forScan(1))
  walk.step(world.engine.latest, 2_048)
  await world.close()
  return { isOver: walk.over, found: reply.pairs.map(({ key }) => Buffer.from(key).toString()) }
}

test("a step ends when it has read the bytes of a slice", async () => {
  const reservation = { limit: { bytes: 1e6 }, take: () => true }
  const { found, isOver } = await scanOldVersions(new ReplyPairs(new ReplyBudget(10_000, reservation)))
  expect([isOver, found.length]).toEqual([false, 31])
})

test("a step reads no further once long values have filled the page", async () => {
  const reply = new ReplyPairs(new ReplyBudget(1e6), "forward", undefined, { bytes: 5_000 })
  expect(await scanOldVersions(reply)).toEqual({ isOver: true, found: keys.slice(0, 5) })
})
