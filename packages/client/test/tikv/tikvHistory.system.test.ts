/** Old versions on TiKV: who deletes them, who holds them, and what a reader gets when they are gone. */
import { describe, expect, test } from "bun:test"
import { GrpcCode, GrpcError } from "@reefkv/rpc"
import { etcdserverpb, kvrpcpb, physicalMsOf } from "@reefkv/wire"
import { connect } from "../../src/facade/connect.ts"
import { trustedMs } from "../../src/txn/history/safePoints.ts"
import { failureOf, until, withClients } from "./withClients.ts"

const minuteMs = 60_000
const collected = { reason: "refused", code: "history-collected" }
/** Until the client no longer relies on a new timestamp, or on an answer of PD. */
const outlastTrust = () => Bun.sleep(trustedMs + 20)

/** A short program with the option. Returns when its round has ended. */
const runProgram = async (t, options = {}): Promise<void> => {
  const before = t.sent(/^Txn$/).length
  const isEnd = ({ success }) => !Buffer.from(success[0].request.value.value).includes("from")
  const kv = await t.connect({ tikvHistoryMs: minuteMs, ...options })
  await until(
    () =>
      t
        .sent(/^Txn$/)
        .slice(before + 1)
        .some(isEnd) || t.failures.length > 0
  )
  await kv.close()
}

/** A transaction whose client has stopped after the commit of its primary key "a". */
const leaveLock = async (t, kv): Promise<void> => {
  // On a slow machine the client would hold the safe point.
  const withoutHolds = (request, next) =>
    next(
      Buffer.from(request.serviceId ?? request.barrierId).includes("reads")
        ? { ...request, ttl: 0n, ttlSeconds: -1n }
        : request
    )
  t.intercept({ calls: { SetGCBarrier: withoutHolds, UpdateServiceGCSafePoint: withoutHolds } })
  const KvCommit = (request, next) =>
    Buffer.from(request.keys[0]).toString().endsWith("z") ? kvrpcpb.CommitResponse.create() : next(request)
  const undo = t.intercept({ calls: { KvCommit } })
  await kv.transaction((tx) => ["a", "z"].forEach((key) => void tx.put(key, "v")))
  await until(() => t.sent(/KvCommit/).length === 2)
  undo()
}

for (const isReleasedPd of [true, false]) {
  describe(isReleasedPd ? "PD 8.5" : "PD's main branch", () => {
    for (const apiVersion of ["V1", "V2"] as const) {
      test(`the option removes locks, and then moves the safe point up to other services, with ${apiVersion}`, async () => {
        await using t = await withClients({ apiVersion, isReleasedPd, splits: ["m"] })
        await leaveLock(t, await t.connect())
        const needed = await t.tikv.timestamp()
        await t.setService("ticdc", needed)
        await t.pass(5 * minuteMs)
        await runProgram(t, { apiVersion })
        expect(t.hooks.safePoints()).toMatchObject({ txn: needed, gc: needed })
        const order = t.requests.map(({ name }) => name).filter((name) => /ResolveLock|UpdateGCSafePoint/.test(name))
        expect(order).toEqual(["KvResolveLock", "UpdateGCSafePoint"])

        await t.setService("ticdc", 0n, 0n)
        await t.pass(minuteMs)
        const fromMs = physicalMsOf(await t.tikv.timestamp())
        await runProgram(t, { apiVersion })
        const toMs = physicalMsOf(await t.tikv.timestamp())
        expect(physicalMsOf(t.hooks.safePoints().gc) + minuteMs).toBeWithin(fromMs, toMs + 1)
        expect(t.failures).toEqual([])
      })
    }

    test("processes share one round, and the longest history counts", async () => {
      await using t = await withClients({ isReleasedPd })
      const long = { tikvHistoryMs: 60 * minuteMs }
      await runProgram(t, long)
      const { gc } = t.hooks.safePoints()
      const saves = t.sent(/^Txn$/).length
      await (await t.connect(long)).close()
      expect(t.sent(/^Txn$/)).toHaveLength(saves)

      // It finds no record, as if it had asked at the same time as the first.
      const undo = t.intercept({ calls: { Range: () => etcdserverpb.RangeResponse.create() } })
      const late = await t.connect(long)
      await until(() => t.sent(/^Txn$/).length > saves)
      await late.close()
      undo()

      await runProgram(t)
      expect([gc > 0n, t.hooks.safePoints().gc]).toEqual([true, gc])
      expect(t.sent(/KvScanLock/)).toHaveLength(1)
    })

    test("each kind of read below the safe point fails", async () => {
      await using t = await withClients({ isReleasedPd })
      const kv = await t.connect()
      await kv.transaction((tx) => tx.put("a", "old"))
      const taken = kv.snapshot()
      const given = kv.snapshot({ timestamp: await taken.timestamp() })
      expect(await given.getString("a")).toBe("old")
      await kv.transaction((tx) => tx.put("a", "new"))
      await (await t.connect()).collectGarbage({ historyMs: 0 })
      for (const snapshot of [taken, given]) {
        for (const read of [() => snapshot.get("a"), () => snapshot.getMany(["a"]), () => snapshot.scan().toArray()]) {
          expect(await failureOf(read())).toMatchObject(collected)
        }
      }
      expect(await kv.snapshot().getString("a")).toBe("new")
    })

    test("a waiting transaction holds the safe point against other collectors", async () => {
      await using t = await withClients({ isReleasedPd })
      const [kv, other] = [await t.connect(), await t.connect()]
      await kv.transaction((tx) => tx.put("a", "old"))
      const body = async (tx) => {
        await tx.get("b")
        await other.transaction((inner) => inner.put("a", "new"))
        await until(() => t.hooks.safePoints().services.length > 0)
        await t.collectAsOthers()
        await outlastTrust()
        tx.put("b", await tx.get("a"))
      }
      await kv.transaction(body, { isolation: "snapshot", timeoutMs: 50_000 })
      expect(await kv.snapshot().getString("b")).toBe("old")
    })

    test("a target below the safe point leaves it where it is", async () => {
      await using t = await withClients({ isReleasedPd })
      const kv = await t.connect()
      const safePoint = await kv.collectGarbage({ historyMs: minuteMs })
      expect(await kv.collectGarbage({ historyMs: 10 * minuteMs })).toBe(safePoint)
      expect(t.hooks.safePoints()).toMatchObject({ txn: safePoint, gc: safePoint })
    })
  })
}

describe("any PD", () => {
  test("a TiDB stays in charge, and keeps the history of the option", async () => {
    await using t = await withClients({ isReleasedPd: true })
    await t.putEtcd("/tidb/ddl/global_schema_version")
    await runProgram(t)
    expect(t.failures).toEqual([expect.stringContaining("a TiDB collects")])
    t.failures.length = 0
    await t.putEtcd("/tidb/server/minstartts/1")
    await t.pass(minuteMs)
    await runProgram(t)
    expect(await (await t.connect()).collectGarbage({ historyMs: 0 })).toBe(0n)
    expect(t.hooks.safePoints()).toEqual({ txn: 0n, gc: 0n, services: ["reefkv-keep-history-60000"] })
    expect(t.failures).toEqual([])
  })

  test("a keyspace with its own safe points moves only those", async () => {
    await using t = await withClients({ apiVersion: "V2" })
    t.hooks.giveOwnSafePoints(0)
    await runProgram(t, { apiVersion: "V2" })
    expect([t.hooks.safePoints(0).gc > 0n, t.hooks.safePoints().gc]).toEqual([true, 0n])
  })

  test("a failure is reported, and the next program continues the round", async () => {
    await using t = await withClients({ splits: ["m"] })
    const error = kvrpcpb.KeyError.create({ abort: "broken" })
    const KvScanLock = async (request, next) => {
      if (request.startKey.length > 0) return kvrpcpb.ScanLockResponse.create({ error })
      // Longer than a slice of the round.
      await Bun.sleep(1_020)
      return next(request)
    }
    const undo = t.intercept({ calls: { KvScanLock } })
    await runProgram(t)
    expect([t.failures.splice(0), t.hooks.safePoints().gc]).toEqual([["transaction: broken"], 0n])
    undo()
    await t.pass(minuteMs)
    await runProgram(t)
    expect(t.sent(/KvScanLock/).map(({ startKey }) => Buffer.from(startKey).toString())).toEqual(["", "m", "m"])
    expect(t.hooks.safePoints().gc).toBe(t.sent(/KvScanLock/)[0].maxVersion)
  })

  test("a lock in memory does not hide the other locks of its region", async () => {
    await using t = await withClients({ splits: ["m"] })
    const kv = await t.connect()
    await leaveLock(t, kv)
    await kv.transaction((tx) => tx.put("y", "v"))
    const { primaryLock, startVersion } = t.sent(/KvPrewrite/).at(-1)
    const locked = kvrpcpb.LockInfo.create({ key: primaryLock, primaryLock, lockVersion: startVersion })
    const errors = [kvrpcpb.KeyError.create({ locked })]
    const KvScanLock = (request, next) =>
      request.startKey.length > 0 && errors.length > 0
        ? kvrpcpb.ScanLockResponse.create({ error: errors.pop() })
        : next(request)
    t.intercept({ calls: { KvScanLock } })
    await t.pass(2 * minuteMs)
    await runProgram(t)
    expect(t.sent(/KvResolveLock/).map(({ keys }) => Buffer.from(keys[0]).toString())).toEqual(["y", "z"])
  })

  test("programs that end without `close` collect", async () => {
    await using t = await withClients()
    const program = `
      const { connect } = await import(${JSON.stringify(import.meta.resolve("../../src/index.ts"))})
      await connect("${t.address}", { tikvHistoryMs: ${minuteMs} })`
    // On a slow machine one program may not be enough.
    while (t.hooks.safePoints().gc === 0n) expect(await Bun.spawn([process.execPath, "-e", program]).exited).toBe(0)
  })

  test("bad values are refused, and ReefKV collects by itself", async () => {
    await using t = await withClients()
    for (const tikvHistoryMs of [0, 600, 59_999, -1, 60_000.5, Number.NaN, "600000", null]) {
      const { message, reason } = await failureOf(t.connect({ tikvHistoryMs }))
      expect([reason, message]).toEqual(["invalid-argument", expect.stringContaining("at least 60000")])
    }
    await (await connect(t.cluster.address, { tikvHistoryMs: minuteMs })).close()
    const key = Buffer.from("/")
    const all = await t.tikv.direct("Range", etcdserverpb.RangeRequest.create({ key, rangeEnd: Uint8Array.of(0) }))
    expect(all.kvs.filter((one) => Buffer.from(one.key).includes("reefkv"))).toEqual([])
  })

  test("a cluster whose kind is not known yet causes no report about TiKV", async () => {
    await using t = await withClients()
    t.intercept({ calls: { GetAllStores: async (request, next) => ({ ...(await next(request)), stores: [] }) } })
    await (await t.connect({ tikvHistoryMs: minuteMs, timeoutMs: 50 })).close()
    expect(t.failures).toEqual([])
  })

  test("a transaction that falls below the safe point during its prewrite does not commit", async () => {
    await using t = await withClients({ splits: ["m"], isReleasedPd: true })
    const kv = await t.connect()
    const KvPrewrite = async (request, next) => {
      const reply = await next(request)
      t.tikv.gcSafePoint = await t.tikv.timestamp()
      await outlastTrust()
      return reply
    }
    t.intercept({ calls: { KvPrewrite } })
    const body = (tx) => ["a", "z"].forEach((key) => void tx.put(key, "v"))
    expect(await failureOf(kv.transaction(body, { timeoutMs: 50_000 }))).toMatchObject(collected)
    expect(t.sent(/KvCommit/)).toEqual([])
  })

  test("a transaction from below the safe point does not commit", async () => {
    await using t = await withClients()
    const [kv, other] = [await t.connect(), await t.connect()]
    const body = async (tx) => {
      await tx.get("a")
      await other.collectGarbage({ historyMs: 0 })
      tx.put("a", "v")
    }
    expect(await failureOf(kv.transaction(body, { timeoutMs: 50_000 }))).toMatchObject(collected)
    expect(t.sent(/KvPrewrite/)).toEqual([])
  })

  test("a commit without an answer stays undetermined if its record may be deleted", async () => {
    await using t = await withClients({ splits: ["m"] })
    const kv = await t.connect()
    let commits = 0
    const KvCommit = async (request, next) => {
      const error = kvrpcpb.KeyError.create({ txnLockNotFound: { key: request.keys[0] } })
      if (commits++ > 0) return kvrpcpb.CommitResponse.create({ error })
      await next(request)
      // An old program that knows no service safe points.
      t.tikv.gcSafePoint = await t.tikv.timestamp()
      throw new GrpcError({ code: GrpcCode.unavailable, message: "lost" })
    }
    t.hooks.beReleasedPd()
    t.intercept({ calls: { KvCommit } })
    const failure = await failureOf(kv.transaction((tx) => ["a", "z"].forEach((key) => void tx.put(key, "v"))))
    expect(failure).toMatchObject({ reason: "undetermined", code: "history-collected" })
  })
})
