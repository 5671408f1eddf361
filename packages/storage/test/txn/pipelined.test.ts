/** Pipelined transactions: flushes, own reads, and the end by commit or rollback. */
import { expect, test } from "bun:test"
import { EMPTY, kvrpcpb } from "@reefkv/wire"
import { kvBufferBatchGet } from "../../src/txn/bufferBatchGet.ts"
import { kvFlush } from "../../src/txn/flush.ts"
import { kvResolveLock } from "../../src/txn/resolveLock.ts"
import { kvTxnHeartBeat } from "../../src/txn/txnHeartBeat.ts"
import { makeTxnWorld, type TxnWorld } from "../support/txns.ts"
import { bytes, text } from "../support/world.ts"

const { AssertionLevel, Assertion, Mutation, Op } = kvrpcpb
const long = "long ".repeat(100)

/** Undefined deletes the key. Returns the errors. */
const flush = async (
  w: TxnWorld,
  startTs: number,
  generation: number,
  changes: Readonly<Record<string, string | undefined>>,
  part: Partial<kvrpcpb.Mutation> = {}
): Promise<ReadonlyArray<kvrpcpb.KeyError>> => {
  const request = kvrpcpb.FlushRequest.create({
    context: w.context(),
    startTs: BigInt(startTs),
    generation,
    primaryKey: bytes("a"),
    lockTtl: 3_000,
    assertionLevel: AssertionLevel.Fast,
    mutations: Object.entries(changes).map(([key, value]) =>
      Mutation.create({
        op: value === undefined ? Op.Del : Op.Put,
        key: bytes(key),
        value: bytes(value ?? ""),
        ...part
      })
    )
  })
  return (await w.call(kvFlush, request)).errors
}

const flushed = async (w: TxnWorld, startTs: number, keys: ReadonlyArray<string>): Promise<ReadonlyArray<string>> => {
  const request = { context: w.context(), version: BigInt(startTs), keys: keys.map(bytes) }
  const { pairs } = await w.call(kvBufferBatchGet, kvrpcpb.BufferBatchGetRequest.create(request))
  return pairs.map(({ key, value }) => `${text(key)}=${text(value)}`)
}

const resolve = async (w: TxnWorld, startTs: number, commitTs: number): Promise<void> => {
  const request = { context: w.context(), startVersion: BigInt(startTs), commitVersion: BigInt(commitTs) }
  const { error } = await w.call(kvResolveLock, kvrpcpb.ResolveLockRequest.create(request))
  expect(error).toBeUndefined()
}

test("a transaction reads what it has flushed, others see it after the commit", async () => {
  const w = await makeTxnWorld()
  await w.prewrite(1, { c: "old" })
  await w.commit(1, 2, ["c"])
  expect(await flush(w, 10, 1, { a: "1", b: long, c: undefined })).toEqual([])
  expect(await flushed(w, 10, ["a", "b", "c", "d"])).toEqual(["a=1", `b=${long}`, "c="])
  expect(await flushed(w, 11, ["a", "b", "c"])).toEqual([])
  expect(await w.get("c", 10)).toBe("old")

  // A later flush replaces the value; an older one that arrives late does not.
  expect(await flush(w, 10, 3, { b: "3" })).toEqual([])
  expect(await flush(w, 10, 2, { b: "2" })).toEqual([])
  expect(await flushed(w, 10, ["b"])).toEqual(["b=3"])

  await w.commit(10, 20, ["a"])
  await resolve(w, 10, 20)
  expect(await w.scan(20)).toEqual(["a=1", "b=3"])
  expect(await w.scan(19)).toEqual(["c=old"])
  // The flush arrives again, after the commit.
  expect(await flush(w, 10, 1, { a: "1" })).toEqual([])
  expect(await w.scan(30)).toEqual(["a=1", "b=3"])
  await w.close()
})

test("a value that a later flush replaces leaves nothing behind", async () => {
  const w = await makeTxnWorld()
  await flush(w, 10, 1, { a: long })
  await flush(w, 10, 2, { a: "short" })
  let values = 0
  w.engine.latest.scan("default", { start: EMPTY, end: EMPTY, limit: 10 }, () => ++values > 0)
  expect(values).toBe(0)
  await w.close()
})

test("a flush fails on locks of others, newer versions and existing keys, and changes nothing", async () => {
  const w = await makeTxnWorld()
  await w.prewrite(5, { locked: "5" })
  expect((await flush(w, 10, 1, { a: "1", locked: "1" })).map(({ locked }) => locked?.lockVersion)).toEqual([5n])
  expect(await flushed(w, 10, ["a"])).toEqual([])
  await w.commit(5, 15, ["locked"])
  const [conflict] = await flush(w, 10, 1, { a: "1", locked: "1" })
  expect(conflict?.conflict?.conflictCommitTs).toBe(15n)
  const [exists] = await flush(w, 20, 1, { locked: "2" }, { op: Op.Insert })
  expect(text(exists?.alreadyExist?.key ?? bytes(""))).toBe("locked")
  const [asserted] = await flush(w, 20, 1, { locked: "2" }, { assertion: Assertion.NotExist })
  expect(asserted?.assertionFailed?.existingCommitTs).toBe(15n)
  expect(await flushed(w, 20, ["a", "locked"])).toEqual([])
  await w.close()
})

test("after a rollback no flush of the transaction succeeds, also if another one committed at its start timestamp", async () => {
  const w = await makeTxnWorld()
  await w.prewrite(5, { b: "5" })
  await w.commit(5, 10, ["b"])
  await flush(w, 10, 1, { a: "1", b: "1" })
  await resolve(w, 10, 0)
  for (const key of ["a", "b"]) {
    const [error] = await flush(w, 10, 2, { [key]: "2" })
    expect(error?.conflict?.reason).toBe(kvrpcpb.WriteConflict_Reason.SelfRolledBack)
  }
  expect(await w.get("b", 20)).toBe("5")
  await w.close()
})

test("a heartbeat raises the timestamp before which readers ignore the locks", async () => {
  const w = await makeTxnWorld()
  await flush(w, 10, 1, { a: "1" })
  const request = { context: w.context(), primaryLock: bytes("a"), startVersion: 10n, minCommitTs: 30n }
  await w.call(kvTxnHeartBeat, kvrpcpb.TxnHeartBeatRequest.create(request))
  expect(await w.get("a", 29)).toBeUndefined()
  await expect(w.get("a", 30)).rejects.toThrow("lockVersion")
  expect((await w.commit(10, 20, ["a"])).error?.commitTsExpired?.minCommitTs).toBe(30n)
  await w.close()
})
