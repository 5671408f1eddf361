/** A transaction ends at its time limit whatever its function does, and a conflicting write outside is not repeated. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { Effect } from "effect"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import { collection, type Database, KvError, queue, unchecked } from "../../../reefkv/src/index.ts"

const accounts = collection("accounts", { key: [String], value: unchecked<number>() })
const never = new Promise<never>(() => {})
const failure = (call: Promise<unknown>) =>
  call.then(
    () => expect.unreachable("the call has succeeded"),
    (error) => error
  )

let virtual: VirtualStore
let db: Database
beforeEach(async () => {
  virtual = await virtualStore()
  db = virtual.process()
  await db.in(accounts).put(["ada"], 100)
})
afterEach(() => virtual.close())

const pause = (ms: number) => virtual.clock.pause(ms, new AbortController().signal)
/** The result of the call, and the virtual time that it took. */
const timed = async (call: () => Promise<unknown>) => {
  const startMs = virtual.clock.nowMs()
  const result = await call().catch((error) => error)
  return { result, ms: virtual.clock.nowMs() - startMs }
}

test("an aborted signal ends a transaction and frees its locks, and a signal that is aborted already runs nothing", async () => {
  const aborting = new AbortController()
  const { signal } = aborting
  const body = async (tx) => {
    await tx.add(["n"], 1n)
    aborting.abort("the browser has gone")
    await never
  }
  const expected = { reason: "closed", cause: "the browser has gone" }
  expect(await failure(db.transaction(body, { signal }))).toMatchObject(expected)
  const { ms, result } = await timed(() => db.add(["n"], 10n))
  expect([result, ms < 1_000]).toEqual([10n, true])
  expect(await failure(db.transaction(() => expect.unreachable(), { signal }))).toMatchObject(expected)
  expect((await failure(db.transaction(body, { signal: aborting }))).message).toContain("must be an AbortSignal")
})

describe("the time limit", () => {
  test("ends the call, frees its locks at once, and refuses the later calls of the function", async () => {
    const resume = Promise.withResolvers<void>()
    const late = Promise.withResolvers<unknown>()
    let signal: AbortSignal | undefined
    const { ms, result } = await timed(() =>
      db.transaction(
        async (tx) => {
          signal = tx.signal
          await tx.add(["n"], 1n)
          await resume.promise
          late.resolve(await failure(tx.in(accounts).put(["ada"], 0)))
          throw new Error("a late rejection has no receiver")
        },
        { timeoutMs: 5_000 }
      )
    )
    expect(result).toMatchObject({ reason: "deadline", message: expect.stringContaining("timed out after 5 s") })
    expect(ms).toBeWithin(5_000, 5_050)
    expect(signal?.reason).toBe(result)
    expect(await timed(() => db.add(["n"], 5n))).toEqual({ result: 5n, ms: 0 })
    resume.resolve()
    expect(await late.promise).toBe(result)
    expect(await db.in(accounts).get("ada")).toBe(100)
  })

  test("holds for a later run of the function", async () => {
    let runs = 0
    const call = db.transaction(async (tx) => {
      await tx.in(accounts).update(["ada"], (cents) => cents + 1)
      await (++runs === 1 ? db.outside(() => db.in(accounts).put(["ada"], 7)) : never)
    })
    expect(await failure(call)).toMatchObject({ reason: "deadline" })
    expect(runs).toBe(2)
  })

  test("holds for a function that lets no timer ring", async () => {
    const call = db.raw.transaction(async (txn) => {
      for (let i = 0; i < 100_000; i++) {
        txn.put("k", "v")
        virtual.block(1)
        await txn.get("k")
      }
      throw new Error("the loop was not stopped")
    })
    expect(await failure(call)).toMatchObject({ reason: "deadline" })
  })

  test("holds for an Effect, also an uninterruptible one", async () => {
    let isInterrupted = false
    const onInterrupt = Effect.onInterrupt(Effect.never, () => Effect.sync(() => (isInterrupted = true)))
    for (const rest of [onInterrupt, Effect.uninterruptible(Effect.never)]) {
      const call = virtual.store.txnClient.transaction((txn) => Effect.andThen(txn.getForUpdate("k"), rest))
      expect(await Effect.runPromise(Effect.flip(call))).toMatchObject({ reason: "deadline" })
      expect((await timed(() => db.raw.transaction((txn) => txn.getForUpdate("k")))).ms).toBe(0)
    }
    expect(isInterrupted).toBe(true)
  })

  test("holds for an asynchronous schema", async () => {
    const schema = z.number().refine((n) => n === 0 || never)
    const slow = db.in(collection("slow", { key: [Number], value: schema }))
    await slow.put([1], 0)
    const calls = [
      slow.update([1], () => 1),
      slow.put([2], 1),
      slow.insertMany([[[3], 1]]),
      db.in(queue("slow jobs", { value: schema })).send(1)
    ]
    for (const error of await Promise.all(calls.map(failure))) expect(error).toMatchObject({ reason: "deadline" })
    expect(await slow.list().toArray()).toEqual([[[1], 0]])
  })

  test("holds for the renewal of a commit limit", async () => {
    const call = db.raw.transaction((txn) => {
      txn.put("k", "v")
      txn.limitCommit({ timestamp: 1n, renew: () => never })
    })
    expect(await failure(call)).toMatchObject({ reason: "deadline" })
    expect(await timed(() => db.raw.transaction((txn) => txn.getForUpdate("k")))).toEqual({ result: undefined, ms: 0 })
  })

  test("a lock that arrives after the end of the function is released", async () => {
    const holder = db.raw.transaction(async (txn) => {
      await txn.getForUpdate("k")
      await pause(300)
    })
    await pause(1)
    let late: Promise<unknown> | undefined
    const ending = db.raw.transaction(async (txn) => {
      late = failure(txn.getForUpdate("k"))
      await pause(100)
      throw new Error("given up")
    })
    expect(await failure(ending)).toMatchObject({ message: "given up" })
    await holder
    expect(await late).toMatchObject({ reason: "invalid-argument" })
    expect(await timed(() => db.raw.transaction((txn) => txn.getForUpdate("k")))).toEqual({ result: undefined, ms: 0 })
  })

  test("closing ends a transaction whose function is running", async () => {
    const locked = Promise.withResolvers<AbortSignal>()
    const ended = failure(
      db.transaction(async (tx) => {
        await tx.add(["n"], 1n)
        locked.resolve(tx.signal)
        await never
      })
    )
    const signal = await locked.promise
    await virtual.store.close()
    expect(await ended).toMatchObject({ reason: "closed" })
    expect(signal.aborted).toBe(true)
  })

  test("the default grows with a large putMany, and an explicit one does not", async () => {
    const rows = Array.from({ length: 2_000 }, (_, i): [[string], number] => [[`k${i}`], i])
    const slowImport = (options?: { timeoutMs: number }) =>
      db.transaction(async (tx) => {
        await tx.in(accounts).putMany(rows)
        await pause(16_000)
      }, options)
    expect(await failure(slowImport({ timeoutMs: 15_000 }))).toMatchObject({ reason: "deadline" })
    await slowImport()
    expect(await db.in(accounts).count()).toBe(2_001)
  })
})

describe("a write in db.outside", () => {
  const charge = () => db.in(accounts).update(["ada"], (cents) => cents - 1)
  const mistake = (outcome: string) => ({
    reason: "invalid-argument",
    message: expect.stringMatching(new RegExp(`through \`db\` inside its function.*${outcome}`))
  })

  test.each([
    ["update", charge],
    ["put", async () => db.in(accounts).put(["ada"], ((await db.in(accounts).get("ada")) ?? 0) - 1)],
    ["transaction", () => db.transaction((tx) => tx.in(accounts).update(["ada"], (cents) => cents - 1))],
    ["transaction with a third one inside", () => db.transaction(() => db.outside(charge))]
  ])("is applied once if it conflicts: %s", async (_, inner) => {
    const call = db.transaction(async (tx) => {
      await tx.in(accounts).update(["ada"], (cents) => cents + 1_000)
      await db.outside(inner)
    })
    const error = await failure(call)
    expect(error.message).toContain('accounts["ada"]')
    expect(error).toMatchObject(mistake("first run"))
    expect(await db.in(accounts).get("ada")).toBe(99)
  })

  test("is applied once if it comes before the transaction's own write", async () => {
    const call = db.transaction(async (tx) => {
      await tx.in(accounts).get("ada")
      await db.outside(charge)
      await tx.in(accounts).put(["ada"], 0)
    })
    expect(await failure(call)).toMatchObject(mistake("first run"))
    expect(await db.in(accounts).get("ada")).toBe(99)
  })

  test("ends after two runs if each has another key", async () => {
    const call = db.transaction(
      async (tx) => {
        const next = `k${await tx.in(accounts).count()}`
        await db.outside(() => db.in(accounts).put([next], 1))
        await tx.in(accounts).put([next], 2)
      },
      { isolation: "snapshot" }
    )
    expect(await failure(call)).toMatchObject(mistake("Two runs"))
    expect(await db.in(accounts).count()).toBe(3)
  })

  test("does not wait for the transaction's own lock, while a concurrent caller does", async () => {
    const locked = Promise.withResolvers<void>()
    const concurrent = locked.promise.then(() => db.add(["n"], 100n))
    const { ms, result } = await timed(() =>
      db.transaction(async (tx) => {
        await tx.add(["n"], 1n)
        locked.resolve()
        await pause(2_000)
        await db.outside(() => db.add(["n"], 10n))
      })
    )
    expect(result).toMatchObject(mistake("own lock"))
    expect(ms).toBeWithin(7_000, 8_500)
    expect(await concurrent).toBe(100n)
  })

  test("is not applied after a short time limit has released the lock that it waits for", async () => {
    const body = async (tx) => {
      await tx.add(["n"], 1n)
      await db.outside(() => db.add(["n"], 10n))
    }
    expect(await failure(db.transaction(body, { timeoutMs: 4_000 }))).toMatchObject(mistake("own lock"))
    await pause(20_000)
    expect(await db.total(["n"])).toBe(0n)
  })

  test("may wait for the transaction's lock for some seconds if the function does not await it", async () => {
    let unawaited: Promise<bigint> | undefined
    await db.transaction(async (tx) => {
      await tx.add(["n"], 1n)
      unawaited = db.add(["n"], 10n)
      await pause(4_000)
    })
    expect(await unawaited).toBe(11n)
  })

  test("is found in the Effect client", async () => {
    const { transaction } = virtual.store.txnClient
    let commits = 0
    const inner = Effect.map(
      transaction((txn) => Effect.sync(() => txn.put("k", "inner"))),
      () => commits++
    )
    const outer = transaction((txn) => Effect.map(Effect.andThen(txn.get("k"), inner), () => txn.put("k", "outer")))
    expect(await Effect.runPromise(Effect.flip(outer))).toMatchObject(mistake("first run"))
    expect(commits).toBe(1)
  })

  test("works if it does not conflict", async () => {
    let unawaited: Promise<bigint> | undefined
    await db.transaction(async (tx) => {
      // Before the first read, then with another key, then before the lock, then without waiting for it.
      await db.outside(charge)
      await tx.in(accounts).update(["ada"], (cents) => cents + 1_000)
      await db.outside(() => db.in(accounts).put(["bob"], 1))
      await db.outside(() => db.add(["n"], 1n))
      await tx.add(["n"], 10n)
      unawaited = db.add(["n"], 100n)
      await pause(100)
    })
    expect(await unawaited).toBe(111n)
    expect(await db.in(accounts).getMany([["ada"], ["bob"]])).toEqual([1_099, 1])
  })

  test("concurrent callers are not taken for it", async () => {
    const withLog = (i: number) =>
      db.transaction(async (tx) => {
        await tx.in(accounts).update(["ada"], (cents) => cents - 1)
        await db.outside(() => db.in(accounts).put([`log ${i}`], i))
        await pause(3)
      })
    await Promise.all(Array.from({ length: 20 }, (_, i) => (i % 2 === 0 ? withLog(i) : pause(i).then(charge))))
    expect(await db.in(accounts).get("ada")).toBe(80)
  })
})

test("a clear that fails after its first step says what it has deleted", async () => {
  await db.in(accounts).putMany(Array.from({ length: 99 }, (_, i) => [[`k${i}`], i]))
  let steps = 0
  const lost = new KvError({ reason: "conflict", message: "it stayed locked; nothing was written" })
  const transaction: typeof virtual.store.transaction = (body, options) =>
    steps++ > 0 && isClearing ? Promise.reject(lost) : virtual.store.transaction(body, options)
  let isClearing = false
  const table = virtual.process({}, { transaction }).in(accounts)
  await table.get("ada")
  await pause(1)
  ;[steps, isClearing] = [0, true]
  const error = await failure(table.clear())
  const deleted = 100 - (await db.in(accounts).count())
  expect(error.reason).toBe("undetermined")
  expect(error.message).toStartWith(`it stayed locked; ${deleted} rows were deleted`)
})

describe("bad input", () => {
  test("a watch prefix that is longer than a key", async () => {
    const watch = () => db.in(accounts).watch({ prefix: ["x".repeat(5_000)] })
    expect(watch).toThrow(/the prefix takes 50\d\d bytes, and the limit is 4092/)
    const raw = Array.fromAsync(db.raw.watch({ prefix: "x".repeat(9_000) }))
    expect(await failure(raw)).toMatchObject({ reason: "invalid-argument", message: expect.stringContaining("prefix") })
  })

  test.each([40, 300])("a value whose shared parts double %d times is refused after few visits", async (levels) => {
    let visits = 0
    const counted = new Proxy(
      { n: 1 },
      {
        ownKeys: (target) => {
          if (++visits > 50_000) throw new Error("too many visits")
          return Reflect.ownKeys(target)
        }
      }
    )
    let value: unknown = counted
    for (let i = 0; i < levels; i++) value = i % 2 === 0 ? [counted, value, value] : { a: value, b: value }
    const refusal = { reason: "invalid-value", message: expect.stringMatching(/more than the limit|256 levels/) }
    for (const [name, schema] of [["any", unchecked()] as const, ["json", z.json()] as const]) {
      const table = db.in(collection(name, { key: [Number], value: schema as z.ZodAny }))
      await table.put([0], 0)
      expect(await failure(table.put([1], value))).toMatchObject(refusal)
      expect(await failure(table.update([0], () => value))).toMatchObject(refusal)
      expect(await failure(db.in(queue(`${name} jobs`, { value: schema as z.ZodAny })).send(value))).toMatchObject(
        refusal
      )
      expect(await table.list().toArray()).toEqual([[[0], 0]])
    }
  })

  test("shared parts within the limits are stored, and count for the depth where they are deepest", async () => {
    const table = db.in(collection("any", { key: [Number], value: unchecked<unknown>() }))
    const nested = (levels: number, inner: unknown): unknown => (levels === 0 ? inner : [nested(levels - 1, inner)])
    const part = nested(200, "x".repeat(5_000))
    await table.put([1], [part, nested(55, part)])
    expect(await table.get(1)).toEqual([part, nested(55, part)])
    expect((await failure(table.put([2], [part, nested(56, part)]))).message).toContain("256 levels")
  })
})
