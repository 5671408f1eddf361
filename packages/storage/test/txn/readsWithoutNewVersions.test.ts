/** The check of a prewrite's reads, on a store that knows its newest version. The transaction has read at 20. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { CHECKED_KEYS_MAX, kvrpcpb } from "@reefkv/wire"
import { VersionBounds } from "../../src/mvcc/VersionBounds.ts"
import { makeTxnWorld, type TxnWorld } from "../support/txns.ts"
import { bytes } from "../support/world.ts"

const range = { startKey: bytes("a"), endKey: bytes("m") }
let world: TxnWorld

beforeEach(async () => {
  world = await makeTxnWorld({ trustsTimestamps: true })
})
afterEach(() => world.close())

const write = async (commitTs: number, keys: Array<string>) => {
  await world.prewrite(10, Object.fromEntries(keys.map((key) => [key, "1"])))
  await world.commit(10, commitTs, keys)
}
const commits = async (read: Partial<kvrpcpb.CheckedReads>) => {
  const reads = kvrpcpb.CheckedReads.create({ ...read, readTs: 20n, checkTs: 30n })
  return (await world.prewrite(20, { w: "1" }, { reads })).onePcCommitTs > 0n
}

describe.each([
  ["keys", { keys: [bytes("a"), bytes("b")] }],
  ["a range", { ranges: [range] }]
])("%s", (_, read) => {
  test.each([20, 21])("a version at %d fails the check only if it is newer than the read", async (ts) => {
    await write(ts, ["b"])
    expect(await commits(read)).toBe(ts === 20)
  })
  test("the lock of a write fails the check", async () => {
    await world.prewrite(15, { b: "1" })
    expect(await commits(read)).toBe(false)
  })
  test("a pessimistic lock passes the check", async () => {
    await world.lock(15, "b")
    expect(await commits(read)).toBe(true)
  })
})

test("a range is not scanned, so its size does not matter", async () => {
  await write(
    20,
    Array.from({ length: CHECKED_KEYS_MAX + 1 }, (_, i) => `c${i}`)
  )
  expect(await commits({ ranges: [range] })).toBe(true)
})

test("an old key is found in a range that must be empty", async () => {
  await write(12, ["b"])
  expect(await commits({ emptyRanges: [range] })).toBe(false)
})

test("an earlier leader may have written versions up to the floor", () => {
  const bounds = new VersionBounds()
  expect([undefined, 21n, 19n].map((floor) => bounds.above(floor).hasNoneAfter(20n))).toEqual([false, false, true])
})
