import { describe, expect, test } from "bun:test"
import { EMPTY, fingerprint64, kvrpcpb } from "@reefkv/wire"
import { Clock, Effect, Exit, FiberSet, Scope } from "effect"
import { TestClock } from "effect/testing"
import { LockWaits } from "../../src/command/LockWaits.ts"
import { encodeLock } from "../../src/mvcc/LockRecord.ts"
import { kvBatchGet } from "../../src/txn/batchGet.ts"
import { getLockWaitInfo } from "../../src/txn/lockWaitInfo.ts"
import { kvScan } from "../../src/txn/scan.ts"
import { makeTxnWorld } from "../support/txns.ts"
import { bytes, text } from "../support/world.ts"

const clockMs = Effect.map(Clock.Clock, (clock) => () => clock.currentTimeMillisUnsafe())

/** The ends of waits, in order, as `transaction end`. */
const onTestClock = (body: (waits: LockWaits, wait: Wait, ends: Array<string>) => Effect.Effect<void>): Promise<void> =>
  Effect.gen(function* () {
    const scope = yield* Scope.make()
    const fork = yield* Scope.provide(FiberSet.makeRuntime<never, void, never>(), scope)
    const waits = new LockWaits(fork, 3, yield* clockMs)
    const ends: Array<string> = []
    const wait: Wait = (startTs, holders, key = "k", regionId = 1) => {
      const end = (name: string) => () => void ends.push(`${startTs} ${name}`)
      waits.add(
        regionId,
        {
          key: bytes(key),
          userKey: bytes(key),
          startTs: BigInt(startTs),
          holders: [holders].flat().map(BigInt),
          resourceGroupTag: EMPTY
        },
        1_000,
        { released: end("released"), expired: end("expired"), deadlocked: end("deadlocked"), refused: end("refused") }
      )
    }
    yield* body(waits, wait, ends)
    yield* Scope.close(scope, Exit.void)
    expect(waits.size).toBe(0)
  }).pipe(Effect.provide(TestClock.layer()), Effect.runPromise)
type Wait = (startTs: number, holders: number | ReadonlyArray<number>, key?: string, regionId?: number) => void

const locked = (key: string, startTs: number) => {
  const value = encodeLock({
    type: "pessimistic",
    startTs: BigInt(startTs),
    primary: bytes(key),
    ttlMs: 1_000,
    forUpdateTs: 0n,
    minCommitTs: 0n,
    txnSize: 0n
  })
  return [{ type: "put", cf: "lock", key: bytes(key), value }] as const
}
const unlocked = (key: string) => [{ type: "delete", cf: "lock", key: bytes(key) }] as const

describe("waits for locks", () => {
  test("are released one after the other, the oldest transaction first, and only those of the key", () =>
    onTestClock((waits, wait, ends) =>
      Effect.gen(function* () {
        wait(3, 1)
        wait(2, 1)
        wait(4, 1, "other")
        waits.onWritten(unlocked("k"))
        expect(ends).toEqual(["2 released"])
        waits.onWritten(locked("k", 2))
        yield* TestClock.adjust(100)
        expect(ends).toEqual(["2 released"])
        waits.onWritten(unlocked("k"))
        expect(ends).toEqual(["2 released", "3 released"])
        expect(waits.size).toBe(1)
      })
    ))

  test("are released one after the other if the key stays free", () =>
    onTestClock((waits, wait, ends) =>
      Effect.gen(function* () {
        for (const startTs of [2, 3, 4]) wait(startTs, 1)
        waits.onWritten(unlocked("k"))
        yield* TestClock.adjust(19)
        expect(ends).toEqual(["2 released"])
        yield* TestClock.adjust(1)
        expect(ends).toEqual(["2 released", "3 released"])
        yield* TestClock.adjust(20)
        expect(ends).toEqual(["2 released", "3 released", "4 released"])
      })
    ))

  test("end when another request of the same transaction has taken the lock", () =>
    onTestClock((waits, wait, ends) =>
      Effect.sync(() => {
        for (let sent = 0; sent < 2; sent++) wait(2, 1)
        wait(3, 1)
        waits.onWritten(unlocked("k"))
        waits.onWritten(locked("k", 2))
        expect(ends).toEqual(["2 released", "2 released"])
        waits.onWritten(unlocked("k"))
      })
    ))

  test("continue with the next transaction that takes the lock, which can be a deadlock", () =>
    onTestClock((waits, wait, ends) =>
      Effect.sync(() => {
        wait(3, 1)
        wait(2, 3, "held by 3")
        expect(ends).toEqual([])
        waits.onWritten(locked("k", 2))
        expect(ends).toEqual(["3 deadlocked"])
      })
    ))

  test("expire, and are not released after that", () =>
    onTestClock((waits, wait, ends) =>
      Effect.gen(function* () {
        wait(2, 1)
        yield* TestClock.adjust(999)
        expect(ends).toEqual([])
        yield* TestClock.adjust(1)
        waits.onWritten(unlocked("k"))
        expect(ends).toEqual(["2 expired"])
      })
    ))

  test("end at once over the limit", () =>
    onTestClock((_, wait, ends) =>
      Effect.sync(() => {
        for (const startTs of [2, 3, 4, 5]) wait(startTs, 1)
        expect(ends).toEqual(["5 expired"])
      })
    ))

  test("end when their region changes, in a later turn", () =>
    onTestClock((waits, wait, ends) =>
      Effect.gen(function* () {
        wait(2, 1)
        wait(3, 1, "k", 7)
        waits.releaseRegion(7)
        expect(ends).toEqual([])
        yield* TestClock.adjust(0)
        expect(ends).toEqual(["3 released"])
      })
    ))

  test("of transactions that wait for each other are a deadlock, also through others", () =>
    onTestClock((_, wait, ends) =>
      Effect.sync(() => {
        wait(1, 2, "b")
        wait(2, 3, "c")
        wait(3, 1, "a")
        expect(ends).toEqual(["3 deadlocked"])
      })
    ))

  test("of a shared key are waits for each of its transactions", () =>
    onTestClock((_, wait, ends) =>
      Effect.sync(() => {
        wait(1, [5, 2], "shared")
        wait(2, 6)
        expect(ends).toEqual([])
        wait(6, [7, 1], "other")
        expect(ends).toEqual(["6 deadlocked"])
      })
    ))
})

test("the wait of a transaction without locks is not reported, also not for a new holder", () =>
  Effect.gen(function* () {
    const fork = yield* FiberSet.makeRuntime<never, void, never>()
    const reported: Array<bigint | undefined> = []
    const nothing = () => {}
    const waits = new LockWaits(fork, 3, yield* clockMs, {
      report: ([wait]) => {
        reported.push(wait?.txn)
        return nothing
      }
    })
    const ends = { released: nothing, expired: nothing, deadlocked: nothing, refused: nothing }
    const wait = { key: bytes("k"), userKey: bytes("k"), holders: [1n], resourceGroupTag: EMPTY }
    waits.add(1, { ...wait, startTs: 2n, isFirstLock: true }, 1_000, ends)
    waits.add(1, { ...wait, startTs: 3n, isFirstLock: false }, 1_000, ends)
    yield* TestClock.adjust(100)
    waits.onWritten(locked("k", 4))
    expect(reported).toEqual([3n, 3n])
  }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise))

test("waits that last are reported, until their end, and end when the detector finds a deadlock", () =>
  Effect.gen(function* () {
    const scope = yield* Scope.make()
    const reported = new Map<bigint, (deadlock: kvrpcpb.Deadlock) => void>()
    const fork = yield* Scope.provide(FiberSet.makeRuntime<never, void, never>(), scope)
    const waits = new LockWaits(fork, 3, yield* clockMs, {
      report: ([wait], onDeadlock) => {
        const txn = wait?.txn ?? 0n
        reported.set(txn, onDeadlock)
        return () => void reported.delete(txn)
      }
    })
    const ends: Array<string> = []
    const end = (name: string) => () => void ends.push(name)
    const wait = (startTs: bigint, key: string) =>
      waits.add(1, { key: bytes(key), userKey: bytes(key), startTs, holders: [1n], resourceGroupTag: EMPTY }, 1_000, {
        released: end("released"),
        expired: end("expired"),
        deadlocked: end("deadlocked"),
        refused: end("refused")
      })
    wait(2n, "short")
    yield* TestClock.adjust(49)
    waits.onWritten(unlocked("short"))
    wait(3n, "long")
    wait(4n, "longer")
    yield* TestClock.adjust(50)
    expect([...reported.keys()]).toEqual([3n, 4n])
    reported.get(3n)?.(kvrpcpb.Deadlock.create())
    expect([...reported.keys()]).toEqual([4n])
    yield* TestClock.adjust(950)
    expect(ends).toEqual(["released", "deadlocked", "expired"])
    expect([reported.size, waits.size]).toEqual([0, 0])
    // The waits took 49, 50 and 1000 ms.
    expect([waits.durations.total, waits.durations.sumMs]).toEqual([3, 1099])
    yield* Scope.close(scope, Exit.void)
  }).pipe(Effect.provide(TestClock.layer()), Effect.runPromise))

describe("pessimistic locks", () => {
  test("a request waits until the lock is removed, and then gets a write conflict, whatever the other transaction did", async () => {
    const w = await makeTxnWorld()
    expect((await w.lock(10, "k")).errors).toEqual([])
    const waiting = w.lock(20, "k", { forUpdateTs: 40n })
    expect(w.storage.stats().lockWaits).toBe(1)
    await w.prewrite(10, { k: "v" }, { forUpdateTs: 10n, pessimisticActions: [1] })
    await w.commit(10, 30, ["k"])
    expect((await waiting).errors[0]?.conflict).toMatchObject({
      startTs: 20n,
      conflictTs: 10n,
      conflictCommitTs: 30n,
      reason: kvrpcpb.WriteConflict_Reason.PessimisticRetry
    })
    expect((await w.lock(20, "k", { forUpdateTs: 40n })).errors).toEqual([])
    const again = w.lock(50, "k")
    await w.rollback(20, ["k"])
    expect((await again).errors[0]?.conflict).toMatchObject({ conflictTs: 20n, conflictCommitTs: 0n })
    expect(w.storage.stats().lockWaits).toBe(0)
    await w.close()
  })

  test("a request in wake-up mode ForceLock gets the lock after the wait", async () => {
    const w = await makeTxnWorld()
    await w.lock(10, "k")
    const waiting = w.lock(20, "k", { wakeUpMode: kvrpcpb.PessimisticLockWakeUpMode.WakeUpModeForceLock })
    await w.rollback(10, ["k"])
    const { errors, results } = await waiting
    expect(errors).toEqual([])
    expect(results.map(({ type }) => type)).toEqual([kvrpcpb.PessimisticLockKeyResultType.LockResultNormal])
    await w.close()
  })

  test("a request with a negative timeout does not wait", async () => {
    const w = await makeTxnWorld()
    await w.lock(10, "k")
    const [error] = (await w.lock(20, "k", { waitTimeout: -1n })).errors
    expect(error?.locked?.lockVersion).toBe(10n)
    await w.close()
  })

  test("two transactions that lock each other's keys get a deadlock with the chain of waits", async () => {
    const w = await makeTxnWorld()
    await w.lock(10, "a")
    await w.lock(20, "b")
    const first = w.lock(10, "b", { context: { ...w.context(), resourceGroupTag: bytes("update") } })
    const { entries } = await w.call(getLockWaitInfo, kvrpcpb.GetLockWaitInfoRequest.create())
    expect(entries).toMatchObject([{ txn: 10n, waitForTxn: 20n, key: bytes("b"), resourceGroupTag: bytes("update") }])
    const [error] = (await w.lock(20, "a")).errors
    expect(error?.deadlock?.lockTs).toBe(10n)
    // The client finds its own key by this hash.
    expect(error?.deadlock?.deadlockKeyHash).toBe(fingerprint64(bytes("b")))
    expect(
      error?.deadlock?.waitChain.map(({ resourceGroupTag, txn, waitForTxn }) => [
        txn,
        waitForTxn,
        text(resourceGroupTag)
      ])
    ).toEqual([
      [10n, 20n, "update"],
      [20n, 10n, ""]
    ])
    await w.rollback(20, ["b"])
    expect((await first).errors[0]?.conflict?.conflictTs).toBe(20n)
    await w.close()
  })
})

test("a store with TTLs refuses transactions, with a sentence", async () => {
  const w = await makeTxnWorld({ apiVersion: "V1TTL" })
  const [error] = (await w.prewrite(10, { k: "v" })).errors
  expect(error?.abort).toContain("transactions need API version V1 or V2")
  await w.close()
})

test("a refused scan or batch has its error in the first pair too, where the Rust client looks for it", async () => {
  const w = await makeTxnWorld({ apiVersion: "V1TTL" })
  const context = w.context()
  const scanned = await w.call(kvScan, kvrpcpb.ScanRequest.create({ context, limit: 10 }))
  const got = await w.call(kvBatchGet, kvrpcpb.BatchGetRequest.create({ context, keys: [bytes("k")] }))
  for (const { error, pairs } of [scanned, got]) {
    expect(error?.abort).toContain("transactions need API version V1 or V2")
    expect(pairs.map((pair) => pair.error)).toEqual([error])
  }
  await w.close()
})
