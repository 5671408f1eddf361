/** MvccGetByKey and MvccGetByStartTs. */
import { expect, test } from "bun:test"
import { kvrpcpb } from "@reefkv/wire"
import { mvccGetByKey } from "../../src/txn/mvccGetByKey.ts"
import { mvccGetByStartTs } from "../../src/txn/mvccGetByStartTs.ts"
import { makeTxnWorld, type TxnWorld } from "../support/txns.ts"
import { bytes, text } from "../support/world.ts"

const { MvccGetByKeyRequest, MvccGetByStartTsRequest, Op } = kvrpcpb
const long = "long ".repeat(100)

const makeHistory = async (config = {}): Promise<TxnWorld> => {
  const w = await makeTxnWorld(config)
  await w.prewrite(10, { a: "1", b: "1" })
  await w.commit(10, 11, ["a", "b"])
  await w.prewrite(20, { b: long })
  await w.commit(20, 21, ["b"])
  await w.rollback(30, ["b"])
  await w.prewrite(40, { b: undefined })
  return w
}

test("everything about a key: its lock, its write records and its long values", async () => {
  const w = await makeHistory()
  const { error, info } = await w.call(
    mvccGetByKey,
    MvccGetByKeyRequest.create({ context: w.context(), key: bytes("b") })
  )
  expect(error).toBe("")
  expect(info?.lock).toMatchObject({ type: Op.Del, startTs: 40n, primary: bytes("b"), ttl: 3_000 })
  expect(info?.writes.map(({ commitTs, shortValue, type }) => [type, commitTs, text(shortValue)])).toEqual([
    [Op.Rollback, 30n, ""],
    [Op.Put, 21n, ""],
    [Op.Put, 11n, "1"]
  ])
  expect(info?.values.map(({ startTs, value }) => [startTs, text(value)])).toEqual([[20n, long]])
  await w.close()
})

test("the first key that a transaction has written, also if the search takes several slices", async () => {
  const w = await makeHistory({ scanSliceEntries: 1 })
  const find = (startTs: bigint) =>
    w.call(mvccGetByStartTs, MvccGetByStartTsRequest.create({ context: w.context(), startTs }))
  const first = await find(10n)
  expect([text(first.key), first.info?.writes.length]).toEqual(["a", 1])
  expect(text((await find(20n)).key)).toBe("b")
  const none = await find(99n)
  expect([text(none.key), none.info]).toEqual(["", kvrpcpb.MvccInfo.create()])
  await w.close()
})

test("a history that does not fit in a reply is refused", async () => {
  const w = await makeHistory({ replyMaxBytes: 400 })
  const context = w.context()
  const byKey = await w.call(mvccGetByKey, MvccGetByKeyRequest.create({ context, key: bytes("b") }))
  expect(byKey.regionError?.message).toContain("the reply would be over 400 bytes")
  const byTxn = await w.call(mvccGetByStartTs, MvccGetByStartTsRequest.create({ context, startTs: 20n }))
  expect(byTxn.regionError?.message).toContain("the reply would be over 400 bytes")
  await w.close()
})
