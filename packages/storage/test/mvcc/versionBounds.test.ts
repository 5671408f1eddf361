import { describe, expect, spyOn, test } from "bun:test"
import { headerOf } from "@reefkv/core"
import { appendTimestamp, composeTimestamp } from "@reefkv/wire"
import { mvccKey } from "../../src/mvcc/MvccKey.ts"
import { MvccReader } from "../../src/mvcc/MvccReader.ts"
import { encodeWrite } from "../../src/mvcc/WriteRecord.ts"
import { makeTxnWorld, type TxnWorld } from "../support/txns.ts"
import { bytes } from "../support/world.ts"

const conflictOf = async (world: TxnWorld, startTs: number): Promise<bigint | undefined> => {
  const { errors } = await world.prewrite(startTs, { k: "late" }, { tryOnePc: true })
  return errors[0]?.conflict?.conflictCommitTs
}

/** Another store writes a version, as the leader of an earlier term. */
const writeElsewhere = (world: TxnWorld, commitTs: bigint): Promise<unknown> => {
  const key = appendTimestamp(mvccKey(bytes("k")).stored, commitTs)
  const value = encodeWrite({ type: "delete", startTs: commitTs - 1n })
  const header = headerOf(world.context(), 0)
  return new Promise((resolve) =>
    world.router.write({ header, commands: [{ type: "put", cf: "write", key, value }] }, resolve)
  )
}

/** The store knows all versions of `k`, of which the newest was committed at 101. */
const makeKnown = async (trustsTimestamps = true): Promise<TxnWorld> => {
  const world = await makeTxnWorld({ trustsTimestamps })
  await world.prewrite(10, { k: "new" }, { tryOnePc: true })
  const { onePcCommitTs } = await world.prewrite(100, { k: "first" }, { tryOnePc: true })
  expect(onePcCommitTs).toBe(101n)
  return world
}

/** The scheduler has given out `timestamp` when this store leads again. */
const leadAgain = async (world: TxnWorld, timestamp: bigint, meanwhile: () => unknown): Promise<void> => {
  await meanwhile()
  world.clock.timestamp = timestamp
  world.router.loseLeadership(1)
  while (world.storage.stats().leadersWithoutTimestamp > 0) await new Promise((resolve) => setImmediate(resolve))
}

test.each([true, false])("puts and deletes search no versions after the floor; trusted: %p", async (isTrusted) => {
  const world = await makeKnown(isTrusted)
  using searches = spyOn(MvccReader.prototype, "newest")
  await world.prewrite(isTrusted ? 200 : Number(composeTimestamp(121_000, 0)), { k: undefined, other: "new" })
  expect(searches).toHaveBeenCalledTimes(0)
  await world.close()
})

test("a server finds a version that an earlier leader has calculated from a read in the future", async () => {
  const world = await makeKnown(false)
  const future = composeTimestamp(60_000, 0)
  await leadAgain(world, 500n, () => writeElsewhere(world, future))
  expect(await conflictOf(world, Number(composeTimestamp(59_000, 0)))).toBe(future)
  await world.close()
})

describe("a prewrite of a key that was written lately", () => {
  test("finds versions that were committed in one phase and in two", async () => {
    const world = await makeKnown()
    expect(await conflictOf(world, 50)).toBe(101n)
    await world.prewrite(200, { k: "second" })
    await world.commit(200, 300, ["k"])
    expect(await conflictOf(world, 250)).toBe(300n)
    expect(await conflictOf(world, 350)).toBeUndefined()
    await world.close()
  })

  test("finds the rollback of its own transaction, below a newer commit and above an older one", async () => {
    const world = await makeKnown()
    await world.rollback(500, ["k"])
    expect(await conflictOf(world, 500)).toBe(500n)
    await world.prewrite(600, { k: "second" })
    await world.rollback(700, ["k"])
    await world.commit(600, 650, ["k"])
    expect(await conflictOf(world, 700)).toBe(700n)
    await world.close()
  })

  test("finds a version that another leader has written since", async () => {
    const world = await makeKnown()
    await leadAgain(world, 401n, () => writeElsewhere(world, 400n))
    expect(await conflictOf(world, 300)).toBe(400n)
    await world.close()
  })

  test("finds a version that was written while the key was in another region", async () => {
    const world = await makeKnown()
    await writeElsewhere(world, 400n)
    const [left] = world.router.split(1, [mvccKey(bytes("m")).stored])
    world.clock.timestamp = 401n
    world.router.merge(left.id, 1)
    expect(await conflictOf(world, 300)).toBe(400n)
    while (world.storage.stats().leadersWithoutTimestamp > 0) await new Promise((resolve) => setImmediate(resolve))
    expect(await conflictOf(world, 300)).toBe(400n)
    await world.close()
  })
})
