/** Values of 256 to 2,048 bytes in lock and write records. Clients must not see where a value is stored. */
import { expect, test } from "bun:test"
import { cdcpb, EMPTY, kvrpcpb } from "@reefkv/wire"
import { kvFlush } from "../../src/txn/flush.ts"
import { mvccGetByKey } from "../../src/txn/mvccGetByKey.ts"
import { kvResolveLock } from "../../src/txn/resolveLock.ts"
import { makeTxnWorld, type TxnWorld } from "../support/txns.ts"
import { bytes } from "../support/world.ts"

const valueOf = (length: number, letter = "v"): string => letter.repeat(length)
const sizesIn = ({ engine }: TxnWorld, cf: "default" | "lock"): ReadonlyArray<number> => {
  const sizes: Array<number> = []
  engine.latest.scan(cf, { start: EMPTY, end: EMPTY, limit: 1_000 }, (_, value) => void sizes.push(value.length))
  return sizes
}

/** Runs a history across the switch, which goes on after `narrowSteps`. Returns all that clients can see of it. */
const seenWith = async (narrowSteps: number) => {
  let step = 0
  const w = await makeTxnWorld({}, { hasWideValues: () => step >= narrowSteps })
  const rows: Array<cdcpb.Event_Row> = []
  const write = ({ events }: cdcpb.ChangeDataEvent): boolean => {
    rows.push(...events.flatMap(({ event }) => (event?.case === "entries" ? event.value.entries : [])))
    return true
  }
  const { regionEpoch } = w.context()
  const feed = w.storage.openFeed({ write, fail: (why) => expect.unreachable(why) })
  feed.request(cdcpb.ChangeDataRequest.create({ regionId: 1, regionEpoch, extraOp: kvrpcpb.ExtraOp.ReadOldValue }))
  while (rows.length === 0) await new Promise(setImmediate)
  const all = (letter: string) => Object.fromEntries([255, 256, 2_048, 2_049].map((n) => [`k${n}`, valueOf(n, letter)]))
  const keys = Object.keys(all(""))
  const flush = (generation: number, length: number) => {
    const mutations = [kvrpcpb.Mutation.create({ key: bytes("f"), value: bytes(valueOf(length)) })]
    const request = { context: w.context(), startTs: 60n, primaryKey: bytes("f"), generation, mutations }
    return w.call(kvFlush, kvrpcpb.FlushRequest.create(request))
  }
  const steps = [
    () => w.prewrite(10, all("a")),
    () => w.commit(10, 11, keys),
    () => w.prewrite(20, all("b")),
    () => w.rollback(20, keys),
    () => w.prewrite(30, all("c"), { tryOnePc: true, minCommitTs: 31n }),
    () => w.prewrite(57, all("d")),
    () => w.commit(57, 58, keys),
    () => flush(1, 300),
    () => flush(2, 400),
    () => w.commit(60, 61, ["f"])
  ]
  const seen: Array<unknown> = []
  for (const run of steps) {
    seen.push(await run(), await w.scan(15), await w.scan(55, { reverse: true }), await w.get("k256", 9))
    for (const key of [...keys, "f"])
      seen.push(
        await w.call(mvccGetByKey, kvrpcpb.MvccGetByKeyRequest.create({ context: w.context(), key: bytes(key) }))
      )
    step++
  }
  expect([await w.get("k256", 70), await w.get("f", 70)]).toEqual([valueOf(256, "d"), valueOf(400)])
  while (rows.at(-1)?.commitTs !== 61n) await new Promise(setImmediate)
  const longSizes = new Set(sizesIn(w, "default"))
  feed.close()
  await w.close()
  return { seen, rows, longSizes }
}

test("replies, feeds and debug calls are the same whenever the switch goes on", async () => {
  const narrow = await seenWith(Number.POSITIVE_INFINITY)
  expect(narrow.longSizes).toEqual(new Set([256, 400, 2_048, 2_049]))
  for (const narrowSteps of [0, 1, 3, 8]) {
    const { longSizes, rows, seen } = await seenWith(narrowSteps)
    expect(seen).toEqual(narrow.seen)
    expect(rows).toEqual(narrow.rows)
    expect(longSizes).toEqual(new Set(narrowSteps === 0 ? [2_049] : [256, 2_048, 2_049]))
  }
})

const keys = Array.from({ length: 20 }, (_, i) => `k${10 + i}`)
const primary = keys.at(-1)!

/** A transaction whose commit records do not fit in one Raft entry. */
const prewriteLarge = async (): Promise<TxnWorld> => {
  const w = await makeTxnWorld({ valueMaxBytes: 8_000 }, { hasWideValues: () => true, raftEntryMaxBytes: 10_000 })
  for (const key of keys) await w.prewrite(10, { [key]: valueOf(2_000) }, { primaryLock: bytes(primary) })
  return w
}

test.each([
  ["KvCommit", (w: TxnWorld) => w.commit(10, 11, keys)],
  [
    "KvResolveLock",
    (w: TxnWorld) => {
      const request = { context: w.context(), startVersion: 10n, commitVersion: 11n, keys: keys.map(bytes) }
      return w.call(kvResolveLock, kvrpcpb.ResolveLockRequest.create(request))
    }
  ]
])("%s commits more wide values than one Raft entry can hold", async (_, commit) => {
  const w = await prewriteLarge()
  expect(await commit(w)).toMatchObject({ error: undefined, regionError: undefined })
  expect(await w.scan(12)).toEqual(keys.map((key) => `${key}=${valueOf(2_000)}`))
  await w.close()
})

test("a large commit writes nothing if any key lacks its lock", async () => {
  const w = await prewriteLarge()
  expect((await w.commit(10, 11, [...keys, "z"])).error?.txnLockNotFound).toBeDefined()
  expect(sizesIn(w, "lock")).toHaveLength(keys.length)
  await w.close()
})

test("a large commit begins with the primary key, and reports success if a later part fails", async () => {
  const w = await prewriteLarge()
  const write = w.router.write.bind(w.router)
  let parts = 0
  w.router.write = (request, answer) =>
    write(parts++ === 0 ? request : { ...request, header: { ...request.header, regionId: 99 } }, answer)
  expect(await w.commit(10, 11, keys)).toMatchObject({ regionError: undefined, commitVersion: 11n })
  expect([parts, await w.get(primary, 12)]).toEqual([2, valueOf(2_000)])
  await w.close()
})
