/** Pessimistic locks that several transactions share. */
import { expect, test } from "bun:test"
import { kvrpcpb } from "@reefkv/wire"
import * as fc from "fast-check"
import { decodeStoredLock, encodeSharedLocks, sharersMax } from "../../src/mvcc/SharedLocks.ts"
import { kvPessimisticRollback } from "../../src/txn/pessimisticRollback.ts"
import { kvResolveLock } from "../../src/txn/resolveLock.ts"
import { kvScanLock } from "../../src/txn/scanLock.ts"
import { makeTxnWorld, type TxnWorld } from "../support/txns.ts"
import { bytes } from "../support/world.ts"

const { Mutation, Op } = kvrpcpb

const share = async (w: TxnWorld, startTs: number, key = "k"): Promise<ReadonlyArray<kvrpcpb.KeyError>> => {
  const mutations = [Mutation.create({ op: Op.SharedPessimisticLock, key: bytes(key) })]
  const part = { mutations, primaryLock: bytes(`own ${startTs}`), waitTimeout: -1n }
  return (await w.lock(startTs, key, part)).errors
}

const prewriteShare = (w: TxnWorld, startTs: number): Promise<kvrpcpb.PrewriteResponse> =>
  w.prewrite(
    startTs,
    {},
    {
      primaryLock: bytes(`own ${startTs}`),
      forUpdateTs: BigInt(startTs),
      mutations: [Mutation.create({ op: Op.SharedLock, key: bytes("k") })],
      pessimisticActions: [kvrpcpb.PrewriteRequest_PessimisticAction.DO_PESSIMISTIC_CHECK]
    }
  )

/** The transactions that lock the key, and how. */
const locks = async (w: TxnWorld): Promise<ReadonlyArray<readonly [bigint, kvrpcpb.Op]>> => {
  const request = kvrpcpb.ScanLockRequest.create({ context: w.context(), maxVersion: 1_000n })
  return (await w.call(kvScanLock, request)).locks.map(({ lockType, lockVersion }) => [lockVersion, lockType])
}

test("several transactions share a key until each has committed or rolled back", async () => {
  const w = await makeTxnWorld()
  await w.prewrite(1, { k: "v" })
  await w.commit(1, 2, ["k"])
  for (const startTs of [10, 20, 30]) expect(await share(w, startTs)).toEqual([])
  expect((await locks(w)).map(([startTs]) => startTs)).toEqual([10n, 20n, 30n])
  expect(await w.get("k", 100)).toBe("v")
  expect(await w.scan(100)).toEqual(["k=v"])

  expect((await prewriteShare(w, 10)).errors).toEqual([])
  expect(new Map(await locks(w)).get(10n)).toBe(Op.Lock)
  expect((await w.commit(10, 40, ["k"])).error).toBeUndefined()
  await w.rollback(20, ["k"])
  expect(await locks(w)).toEqual([[30n, Op.PessimisticLock]])
  const rollback = { context: w.context(), startVersion: 30n, forUpdateTs: 30n, keys: [bytes("k")] }
  await w.call(kvPessimisticRollback, kvrpcpb.PessimisticRollbackRequest.create(rollback))
  expect(await locks(w)).toEqual([])
  expect((await prewriteShare(w, 30)).errors[0]?.abort).toContain("PessimisticLockNotFound")
  await w.close()
})

test("an exclusive request closes a shared key, waits until all are gone, and keeps others out meanwhile", async () => {
  const w = await makeTxnWorld()
  await share(w, 10)
  await share(w, 20)
  const forceLock = { wakeUpMode: kvrpcpb.PessimisticLockWakeUpMode.WakeUpModeForceLock }
  const [first] = (await w.lock(30, "k", forceLock)).errors
  expect(first?.locked?.lockType).toBe(Op.SharedLock)
  expect(first?.locked?.sharedLockInfos.map(({ lockVersion }) => lockVersion)).toEqual([10n, 20n])

  const waiting = w.lock(30, "k", forceLock)
  expect(w.storage.stats().lockWaits).toBe(1)
  expect((await share(w, 40))[0]?.locked?.sharedLockInfos.length).toBe(2)
  // Those that are in may ask again.
  expect(await share(w, 20)).toEqual([])
  await w.rollback(10, ["k"])
  expect(w.storage.stats().lockWaits).toBe(1)
  await w.rollback(20, ["k"])
  expect((await waiting).errors).toEqual([])
  expect((await share(w, 40))[0]?.locked?.lockVersion).toBe(30n)
  await w.close()
})

test("without waiting an exclusive request fails and leaves the key open; an optimistic prewrite fails too", async () => {
  const w = await makeTxnWorld()
  await share(w, 10)
  expect((await w.lock(20, "k", { waitTimeout: -1n })).errors[0]?.locked?.sharedLockInfos.length).toBe(1)
  expect((await w.prewrite(20, { k: "v" })).errors[0]?.locked?.sharedLockInfos.length).toBe(1)
  expect(await share(w, 30)).toEqual([])
  // A transaction that shares the key cannot have it for itself.
  expect((await w.lock(30, "k")).errors[0]?.abort).toContain("cannot become an exclusive one")
  await w.close()
})

test("one request can end several transactions on a shared key", async () => {
  const w = await makeTxnWorld()
  for (const startTs of [10, 20, 30]) {
    await share(w, startTs)
    await prewriteShare(w, startTs)
  }
  const txnInfos = [kvrpcpb.TxnInfo.create({ txn: 10n, status: 40n }), kvrpcpb.TxnInfo.create({ txn: 20n })]
  const request = kvrpcpb.ResolveLockRequest.create({ context: w.context(), txnInfos })
  expect((await w.call(kvResolveLock, request)).error).toBeUndefined()
  expect(await locks(w)).toEqual([[30n, Op.Lock]])
  await w.close()
})

test("a key that the largest number of transactions share accepts no further one", async () => {
  const w = await makeTxnWorld()
  for (let startTs = 1; startTs <= sharersMax; startTs++) await share(w, startTs)
  expect((await share(w, sharersMax + 1))[0]?.locked?.sharedLockInfos.length).toBe(sharersMax)
  await w.rollback(1, ["k"])
  await w.close()
})

test("shared locks are decoded as they were encoded", async () => {
  const lock = fc.record({
    type: fc.constantFrom("pessimistic", "lock" as const),
    primary: fc.uint8Array({ minLength: 1, maxLength: 20 }),
    startTs: fc.bigInt({ min: 1n, max: 0xffff_ffff_ffff_ffffn }),
    ttlMs: fc.nat(),
    forUpdateTs: fc.constant(5n),
    txnSize: fc.constant(0n),
    minCommitTs: fc.constant(0n)
  })
  await fc.assert(
    fc.property(fc.array(lock, { maxLength: 5 }), fc.boolean(), (locks, isClosed) => {
      const shared = { type: "shared", locks, isClosed } as const
      expect(decodeStoredLock(encodeSharedLocks(shared))).toEqual(shared)
    })
  )
})
