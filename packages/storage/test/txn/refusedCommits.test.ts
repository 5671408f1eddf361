import { expect, test } from "bun:test"
import { kvrpcpb } from "@reefkv/wire"
import { kvCheckTxnStatus } from "../../src/txn/txnStatus.ts"
import { makeTxnWorld } from "../support/txns.ts"
import { bytes } from "../support/world.ts"

test("readers overtake a commit only twice, and then wait for it", async () => {
  const w = await makeTxnWorld()
  const mayIgnoreLock = async (readerTs: bigint) => {
    const times = { lockTs: 10n, callerStartTs: readerTs, currentTs: readerTs }
    const request = kvrpcpb.CheckTxnStatusRequest.create({ context: w.context(), primaryKey: bytes("a"), ...times })
    return (await w.call(kvCheckTxnStatus, request)).action === kvrpcpb.Action.MinCommitTSPushed
  }
  await w.prewrite(10, { a: "new" }, { minCommitTs: 11n })
  for (const commitTs of [20, 30]) {
    expect(await mayIgnoreLock(BigInt(commitTs + 1))).toBe(true)
    expect((await w.commit(10, commitTs, ["a"])).error?.commitTsExpired).toBeDefined()
  }
  expect(await mayIgnoreLock(41n)).toBe(false)
  expect(await mayIgnoreLock(31n)).toBe(true)
  expect((await w.commit(10, 40, ["a"])).error).toBeUndefined()
  expect([await w.get("a", 31), await w.get("a", 41)]).toEqual([undefined, "new"])
})

test("a commit that repeats a refused timestamp makes no reader wait", async () => {
  const w = await makeTxnWorld()
  await w.prewrite(10, { a: "new" }, { minCommitTs: 25n })
  for (const commitTs of [20, 20, 24])
    expect((await w.commit(10, commitTs, ["a"])).error?.commitTsExpired).toBeDefined()
  const times = { lockTs: 10n, callerStartTs: 30n, currentTs: 30n }
  const request = kvrpcpb.CheckTxnStatusRequest.create({ context: w.context(), primaryKey: bytes("a"), ...times })
  expect((await w.call(kvCheckTxnStatus, request)).action).toBe(kvrpcpb.Action.MinCommitTSPushed)
})
