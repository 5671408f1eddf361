import { describe, expect, spyOn, test } from "bun:test"
import { headerOf } from "@reefkv/core"
import { appendTimestamp } from "@reefkv/wire"
import { mvccKey } from "../src/mvcc/MvccKey.ts"
import { RegionBounds } from "../src/mvcc/VersionBounds.ts"
import { encodeWrite } from "../src/mvcc/WriteRecord.ts"
import { makeTxnWorld, type TxnWorld } from "./support/txns.ts"
import { bytes } from "./support/world.ts"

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
const makeKnown = async (): Promise<TxnWorld> => {
  const world = await makeTxnWorld()
  using set = spyOn(RegionBounds.prototype, "set")
  // A new key gets no bound, so that a load does not replace the bounds of the busy keys.
  await world.prewrite(10, { k: "new" }, { tryOnePc: true })
  expect(set).toHaveBeenCalledTimes(0)
  const { onePcCommitTs } = await world.prewrite(100, { k: "first" }, { tryOnePc: true })
  expect(onePcCommitTs).toBe(101n)
  expect(set).toHaveBeenCalledTimes(1)
  return world
}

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
    world.router.loseLeadership(1)
    await writeElsewhere(world, 400n)
    expect(await conflictOf(world, 300)).toBe(400n)
    await world.close()
  })

  test("finds a version that was written while the key was in another region", async () => {
    const world = await makeKnown()
    world.router.split(1, [mvccKey(bytes("a")).stored])
    await writeElsewhere(world, 400n)
    expect(await conflictOf(world, 300)).toBe(400n)
    await world.close()
  })
})
