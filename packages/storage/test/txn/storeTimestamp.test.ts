/** KvPrewrite with `takesTimestamp`. The transaction has started at 20. */
import { expect, test } from "bun:test"
import { kvrpcpb } from "@reefkv/wire"
import { makeTxnWorld } from "../support/txns.ts"

const start = async () => {
  const world = await makeTxnWorld()
  // The leader needs a timestamp before it calculates any.
  while (world.storage.stats().leadersWithoutTimestamp > 0) await new Promise(setImmediate)
  const prewriteAt = (ts: bigint, fields) => {
    world.clock.timestamp = ts
    return world.prewrite(20, { w: "1" }, { takesTimestamp: true, ...fields })
  }
  return { prewriteAt, world }
}

test.each([
  ["one phase", { tryOnePc: true, minCommitTs: 21n }, "onePcCommitTs"],
  ["async commit", { useAsyncCommit: true, minCommitTs: 21n }, "minCommitTs"],
  ["checked reads", { reads: kvrpcpb.CheckedReads.create({ readTs: 20n, checkTs: 20n }) }, "onePcCommitTs"]
])("%s: the first request that gets a timestamp commits above it", async (_, fields, result) => {
  const { prewriteAt, world } = await start()
  const declined = await prewriteAt(0n, fields)
  expect([declined.lacksTimestamp, declined.errors.length, await world.scan(30)]).toEqual([true, 1, []])
  expect((await prewriteAt(80n, fields))[result]).toBe(81n)
  expect((await prewriteAt(90n, fields))[result]).toBe(81n)
})

test("a timestamp beyond the limit of the commit only locks", async () => {
  const { prewriteAt } = await start()
  const reply = await prewriteAt(80n, { tryOnePc: true, minCommitTs: 21n, maxCommitTs: 80n })
  expect([reply.errors, reply.onePcCommitTs]).toEqual([[], 0n])
})

test("a lock without a minimum gets none, so that readers cannot push it", async () => {
  const { prewriteAt, world } = await start()
  await prewriteAt(80n, { minCommitTs: 0n })
  expect((await world.prewrite(85, { w: "2" })).errors[0].locked.minCommitTs).toBe(0n)
})

test("a start that this scheduler has not reached is declined", async () => {
  const { prewriteAt, world } = await start()
  const fields = { tryOnePc: true, minCommitTs: 21n }
  expect([(await prewriteAt(19n, fields)).lacksTimestamp, await world.scan(15)]).toEqual([true, []])
  expect((await prewriteAt(20n, fields)).onePcCommitTs).toBe(21n)
})

test.each([{ tryOnePc: true }, { useAsyncCommit: true }])(
  "each copy of an accepted prewrite with %p returns its own spare, and other prewrites return none",
  async (protocol) => {
    const fields = { ...protocol, minCommitTs: 21n }
    const { prewriteAt, world } = await start()
    const replies = [
      await prewriteAt(80n, fields),
      await prewriteAt(90n, fields),
      await world.prewrite(30, { w: "2" }, { takesTimestamp: true, ...fields }),
      await world.prewrite(30, { v: "2" }, fields)
    ]
    expect(replies.map(({ spareTs }) => spareTs)).toEqual([80n, 90n, 0n, 0n])
  }
)
