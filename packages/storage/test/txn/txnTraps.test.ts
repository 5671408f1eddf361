/** What breaks real clients, and is easily got wrong: with such answers a Go client crashes, or ends its process. */
import { expect, test } from "bun:test"
import { encodeMemcomparable, kvrpcpb } from "@reefkv/wire"
import { kvGet } from "../../src/txn/get.ts"
import { kvCheckSecondaryLocks, kvCheckTxnStatus } from "../../src/txn/txnStatus.ts"
import { makeTxnWorld, type TxnWorld } from "../support/txns.ts"
import { bytes } from "../support/world.ts"

const { CheckSecondaryLocksRequest, CheckTxnStatusRequest, GetRequest, Mutation, Op, PessimisticLockWakeUpMode } =
  kvrpcpb

test("a lock request has results only in mode ForceLock, and values and flags only if it asks, one for each key", async () => {
  const w = await makeTxnWorld()
  await w.prewrite(1, { b: "v" })
  await w.commit(1, 2, ["b"])
  const mutations = ["a", "b", "c"].map((key) => Mutation.create({ op: Op.PessimisticLock, key: bytes(key) }))
  const lengths = async (startTs: number, part: Partial<kvrpcpb.PessimisticLockRequest>) => {
    const { notFounds, results, values } = await w.lock(startTs, "a", part)
    await w.rollback(startTs, ["a", "b", "c"])
    return [results.length, values.length, notFounds.length]
  }
  expect(await lengths(10, { mutations })).toEqual([0, 0, 0])
  expect(await lengths(20, { mutations, returnValues: true })).toEqual([0, 3, 3])
  expect(await lengths(30, { mutations, checkExistence: true })).toEqual([0, 0, 3])
  const wakeUpMode = PessimisticLockWakeUpMode.WakeUpModeForceLock
  expect(await lengths(40, { wakeUpMode, returnValues: true })).toEqual([1, 0, 0])
  await w.close()
})

test("a calculated commit timestamp is given only if it was asked for, and never both of them", async () => {
  const w = await makeTxnWorld()
  const given = async (startTs: number, part: Partial<kvrpcpb.PrewriteRequest>) => {
    const { minCommitTs, onePcCommitTs } = await w.prewrite(startTs, { [`k${startTs}`]: "v" }, part)
    return [minCommitTs > 0n, onePcCommitTs > 0n]
  }
  expect(await given(10, {})).toEqual([false, false])
  expect(await given(20, { useAsyncCommit: true })).toEqual([true, false])
  expect(await given(30, { tryOnePc: true })).toEqual([false, true])
  // Past this limit the transaction commits in two phases.
  expect(await given(40, { useAsyncCommit: true, tryOnePc: true, maxCommitTs: 1n })).toEqual([false, false])
  await w.close()
})

test("the end of a transaction, once told, never changes", async () => {
  const w = await makeTxnWorld()
  const status = async (lockTs: bigint) => {
    const request = { context: w.context(), primaryKey: bytes("k"), lockTs, currentTs: 2n ** 64n - 1n }
    const { action, commitVersion, error } = await w.call(
      kvCheckTxnStatus,
      CheckTxnStatusRequest.create({ ...request, rollbackIfNotExist: true })
    )
    return [action, commitVersion, error]
  }
  const { LockNotExistRollback, NoAction, TTLExpireRollback } = kvrpcpb.Action
  expect(await status(10n)).toEqual([LockNotExistRollback, 0n, undefined])
  expect((await w.prewrite(10, { k: "late" })).errors.length).toBe(1)
  await w.prewrite(20, { k: "slow" })
  expect(await status(20n)).toEqual([TTLExpireRollback, 0n, undefined])
  expect((await w.commit(20, 21, ["k"])).error?.txnLockNotFound).toBeDefined()
  await w.prewrite(30, { k: "done" })
  await w.commit(30, 31, ["k"])
  expect((await w.rollback(30, ["k"])).error).toBeDefined()
  for (const [startTs, commitTs] of [
    [10n, 0n],
    [20n, 0n],
    [30n, 31n]
  ] as const) {
    expect(await status(startTs)).toEqual([NoAction, commitTs, undefined])
  }
  await w.close()
})

test("a secondary key that was found without its lock can never be locked later", async () => {
  const w = await makeTxnWorld()
  const part = { useAsyncCommit: true, secondaries: [bytes("b")], primaryLock: bytes("a") }
  await w.prewrite(10, { a: "1" }, part)
  const request = { context: w.context(), keys: [bytes("b")], startVersion: 10n }
  const found = await w.call(kvCheckSecondaryLocks, CheckSecondaryLocksRequest.create(request))
  expect([found.locks, found.commitTs]).toEqual([[], 0n])
  const late = await w.prewrite(10, { b: "1" }, { ...part, secondaries: [] })
  expect(late.errors[0]?.conflict?.reason).toBe(kvrpcpb.WriteConflict_Reason.SelfRolledBack)
  await w.close()
})

const again = async (
  w: TxnWorld,
  part: Partial<kvrpcpb.PrewriteRequest>
): Promise<ReadonlyArray<kvrpcpb.PrewriteResponse>> => {
  const first = await w.prewrite(10, { k: "v" }, part)
  const context = { ...w.context(), isRetryRequest: true }
  return [first, await w.prewrite(10, { k: "v" }, { ...part, context })]
}

test("a prewrite that arrives again gets the same answer, also after its commit", async () => {
  const w = await makeTxnWorld()
  const [first, second] = await again(w, { tryOnePc: true })
  expect(second).toEqual(first as kvrpcpb.PrewriteResponse)
  expect(await w.get("k", Number(first?.onePcCommitTs))).toBe("v")
  // Nothing is locked by the second one.
  expect(await w.scan(1_000)).toEqual(["k=v"])
  await w.close()

  const other = await makeTxnWorld()
  const [prewritten, repeated] = await again(other, { useAsyncCommit: true })
  expect(repeated).toEqual(prewritten as kvrpcpb.PrewriteResponse)
  await other.close()
})

test("region errors name transactional keys and bounds in their stored form", async () => {
  const w = await makeTxnWorld()
  const middle = encodeMemcomparable(bytes("m"))
  const [left] = w.router.split(1, [middle])
  const context = w.context(left?.id)
  const { regionError } = await w.call(kvGet, GetRequest.create({ context, key: bytes("z"), version: 10n }))
  expect(regionError?.keyNotInRegion).toMatchObject({ key: encodeMemcomparable(bytes("z")), endKey: middle })
  await w.close()
})

test("client-java's Long.MAX_VALUE expires a lock, and does not count as a read in the future", async () => {
  const w = await makeTxnWorld()
  await w.prewrite(10, { k: "v" }, { lockTtl: 0 })
  const check = { context: w.context(), primaryKey: bytes("k"), lockTs: 10n, currentTs: 2n ** 63n - 1n }
  const { action } = await w.call(kvCheckTxnStatus, CheckTxnStatusRequest.create(check))
  expect(action).toBe(kvrpcpb.Action.TTLExpireRollback)
  expect((await w.prewrite(100, { k: "v" }, { tryOnePc: true })).onePcCommitTs).toBe(101n)
  await w.close()
})

test("a prewrite whose writes are in txn_file_chunks is refused, because they would be ignored", async () => {
  const w = await makeTxnWorld()
  const { errors } = await w.prewrite(10, { k: "v" }, { txnFileChunks: [1n] })
  expect(errors[0]?.abort).toContain("txn_file_chunks")
  expect(await w.scan(20)).toEqual([])
  await w.close()
})

test("the lock of an insert is refused only if the key has a value", async () => {
  const w = await makeTxnWorld()
  await w.prewrite(1, { present: "v", deleted: "v" })
  await w.commit(1, 2, ["present", "deleted"])
  await w.prewrite(3, { deleted: undefined })
  await w.commit(3, 4, ["deleted"])
  const errorsOf = async (key: string) => {
    const mutation = Mutation.create({ op: Op.PessimisticLock, key: bytes(key), assertion: kvrpcpb.Assertion.NotExist })
    return (await w.lock(10, key, { mutations: [mutation] })).errors
  }
  expect(await errorsOf("new")).toEqual([])
  expect(await errorsOf("deleted")).toEqual([])
  expect(await errorsOf("present")).toMatchObject([{ alreadyExist: { key: bytes("present") } }])
  await w.close()
})

test("a repeated lock request in mode ForceLock reports no conflict with its own lock", async () => {
  const w = await makeTxnWorld()
  for (let i = 0; i < 2; i++) {
    const { results } = await w.lock(10, "a", { wakeUpMode: PessimisticLockWakeUpMode.WakeUpModeForceLock })
    expect(results).toMatchObject([{ lockedWithConflictTs: 0n }])
  }
  await w.close()
})

test("a prewrite that finds another transaction's lock in place of its own fails, and does not offer that lock for resolving", async () => {
  const w = await makeTxnWorld()
  await w.lock(20, "a")
  const pessimisticActions = [kvrpcpb.PrewriteRequest_PessimisticAction.DO_PESSIMISTIC_CHECK]
  const { errors } = await w.prewrite(10, { a: "v" }, { forUpdateTs: 10n, pessimisticActions })
  expect(errors).toMatchObject([{ locked: undefined, abort: expect.stringMatching(/pessimistic/i) }])
  await w.close()
})
