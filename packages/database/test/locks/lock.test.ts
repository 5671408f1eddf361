import { afterEach, beforeEach, expect, test } from "bun:test"
import type { Kv } from "@reefkv/client"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import { type Database, KvError, type Lease } from "../../../reefkv/src/index.ts"
import { lockKey } from "../../src/format/layout.ts"
import { decodeValue, encodeValue } from "../../src/format/values.ts"

let world: VirtualStore
let store: Kv
/** Two processes. */
let one: Database
let other: Database
beforeEach(async () => {
  world = await virtualStore()
  store = world.store
  one = world.process()
  other = world.process()
})
afterEach(() => world.close())

const failure = (promise: Promise<unknown>) => promise.catch((error: unknown) => error)
const record = async () => decodeValue((await store.snapshot().get(lockKey(["report"]))) ?? new Uint8Array())

const isGrowing = (tokens: ReadonlyArray<bigint>) => tokens.every((token, at) => token > (tokens[at - 1] ?? 0n))

test("one function at a time runs, with tokens that grow", async () => {
  let running = 0
  let runningMax = 0
  const tokens: Array<bigint> = []
  const work = (db: Database) =>
    db.lock(["report"], { ttl: "30s", wait: "1m" }, async ({ token }) => {
      runningMax = Math.max(runningMax, ++running)
      await db.add(["reports"], 1n)
      tokens.push(token)
      running--
      return "done"
    })
  expect(await work(one)).toBe("done")
  await Promise.all([work(one), work(other)])
  expect(runningMax).toBe(1)
  expect([tokens.length, isGrowing(tokens)]).toEqual([3, true])
  expect(await record()).toEqual({ token: tokens[2], until: 0 })
})

test("an error of the function is passed on and frees the lock", async () => {
  const mine = new RangeError("mine")
  const throwing = () => {
    throw mine
  }
  expect(await failure(one.lock(["report"], { ttl: "30s" }, throwing))).toBe(mine)
  expect(await other.lock(["report"], { ttl: "30s", wait: "0s" }, () => "free")).toBe("free")
})

test("a held lock is refused when the waiting time is over, and other keys are free", async () => {
  await one.lock(["report"], { ttl: "30s" }, async () => {
    const error = await failure(other.lock(["report"], { ttl: "30s", wait: "0s" }, () => 1))
    expect(error).toBeInstanceOf(KvError)
    expect(error).toMatchObject({
      reason: "deadline",
      message: 'lock ["report"]: timed out after 0 ms waiting for the lock'
    })
    expect(await other.lock(["report", 2], { ttl: "30s", wait: "0s" }, () => 1)).toBe(1)
  })
})

test("a lease is renewed while the function runs", async () => {
  await one.lock(["report"], { ttl: "30s" }, async ({ signal }) => {
    const { until } = (await record()) as { until: number }
    // Waits for the lock as long as two leases.
    const error = await failure(other.lock(["report"], { ttl: "1s", wait: "1m" }, () => 1))
    expect(error).toMatchObject({ reason: "deadline" })
    expect(((await record()) as { until: number }).until).toBeGreaterThanOrEqual(until + 50_000)
    expect(signal.aborted).toBe(false)
  })
})

test("another process takes the lock of one that has stopped, and the first learns that it has lost it", async () => {
  let lease: Lease | undefined
  await one.lock(["report"], { ttl: "30s" }, async (held) => {
    lease = held
    const aborted = new Promise((resolve) => held.signal.addEventListener("abort", resolve))
    // As if the lease had ended during a long pause of this process.
    const ended = { token: held.token, until: 0 }
    await store.transaction((txn) => txn.put(lockKey(["report"]), encodeValue(ended)))
    await other.lock(["report"], { ttl: "30s" }, async () => {
      await aborted
    })
  })
  expect(lease?.signal.reason).toMatchObject({ name: "KvError", reason: "deadline" })
})

test("closing the database ends the waiting for a lock", async () => {
  await one.lock(["report"], { ttl: "30s" }, async () => {
    const waiting = failure(other.lock(["report"], { ttl: "30s", wait: "1m" }, () => 1))
    await one.add(["any"], 1n)
    const closing = other.close()
    expect(String(await waiting)).toMatch(/closed/)
    await closing
  })
})

test("calls of one process wait in line, so that a free lock does not start a transaction in each of them", async () => {
  const count = 30
  let attempts = 0
  const transaction: Kv["transaction"] = (body, options) =>
    store.transaction((txn) => {
      attempts += 1
      return body(txn)
    }, options)
  const db = world.process({}, { transaction })
  const calls = Array.from({ length: count }, () =>
    db.lock(["report"], { ttl: "1h", wait: "1h" }, ({ token }) => token)
  )
  const tokens = await Promise.all(calls)
  expect(attempts).toBeLessThan(count * 8)
  expect(isGrowing(tokens)).toBe(true)
})

test("a call in the line is refused when its own waiting time is over, and the others go on", async () => {
  const lock = (wait: "0s" | "1h") => one.lock(["report"], { ttl: "1h", wait }, ({ token }) => token)
  const waiting = await other.lock(["report"], { ttl: "1h" }, async () => {
    const [first, hasty, last] = [lock("1h"), lock("0s"), lock("1h")]
    expect(await failure(hasty)).toMatchObject({ reason: "deadline" })
    return [first, last]
  })
  expect(isGrowing(await Promise.all(waiting))).toBe(true)
})

test("closing the database frees a lock whose function ends at its signal", async () => {
  let atClose: unknown
  const close = async () => {
    atClose = await record()
  }
  const db = world.process({}, { close })
  const started = Promise.withResolvers<void>()
  const holding = db.lock(["report"], { ttl: "1h" }, ({ signal }) => {
    started.resolve()
    return new Promise((resolve) => signal.addEventListener("abort", resolve))
  })
  await started.promise
  await db.close()
  await holding
  expect(atClose).toEqual({ token: expect.any(BigInt), until: 0 })
})

test("wrong arguments are named", async () => {
  const lock = (key: unknown, options: unknown, body: unknown) =>
    failure(one.lock(key as [], options as never, body as never)).then(String)
  expect(await lock(["report"], () => 1, undefined)).toContain("lock: the options must be an object with ttl, wait")
  expect(await lock(["report"], { ttl: 30 }, () => 1)).toContain("ttl must be a duration")
  expect(await lock(["report"], { ttl: "30s", timeout: 1 }, () => 1)).toContain("unknown option timeout")
  expect(await lock(["report"], { ttl: "30s" }, undefined)).toContain("the last argument must be a function")
})

test("a function that blocks the process beyond its lease keeps the lock, also against calls of its own process", async () => {
  const steps: Array<string> = []
  const first = one.lock(["report"], { ttl: "30s" }, async ({ signal }) => {
    await world.clock.pause(20)
    world.block(70_000)
    await world.clock.pause(20)
    steps.push(`first ends, aborted: ${signal.aborted}`)
  })
  const hasty = failure(one.lock(["report"], { ttl: "30s", wait: "1s" }, () => steps.push("hasty")))
  await Promise.all([first, one.lock(["report"], { ttl: "30s", wait: "1h" }, () => steps.push("second"))])
  expect(steps).toEqual(["first ends, aborted: false", "second"])
  expect(await hasty).toMatchObject({ reason: "deadline" })
})

test("the signal is aborted at the end of the lease if the store does not answer", async () => {
  let isAway = false
  const transaction: Kv["transaction"] = (body, options) =>
    isAway ? Promise.reject(new Error("the store is away")) : store.transaction(body, options)
  const lostAfterMs = await world.process({}, { transaction }).lock(["report"], { ttl: "30s" }, async ({ signal }) => {
    const startMs = world.clock.nowMs()
    isAway = true
    await world.clock.pause(60_000, signal)
    return world.clock.nowMs() - startMs
  })
  expect(lostAfterMs).toBe(30_000)
})

/** Holds a lock for a minute, and runs `delay` before the reply to the first renewal, which begins after 10 s. */
const holdWithLateRenewal = (delay: () => Promise<void>) => {
  let calls = 0
  const transaction: Kv["transaction"] = async (body, options) => {
    const isFirstRenewal = ++calls === 2
    const result = await store.transaction(body, options)
    if (isFirstRenewal) await delay()
    return result
  }
  return world.process({}, { transaction }).lock(["report"], { ttl: "30s" }, async ({ signal }) => {
    const startMs = world.clock.nowMs()
    await world.clock.pause(60_000, signal)
    return { isAborted: signal.aborted, heldMs: world.clock.nowMs() - startMs }
  })
}

test("the signal is aborted at the end of the lease, also if a renewal outlasts its timeout", async () => {
  expect(await holdWithLateRenewal(() => world.clock.pause(22_000))).toEqual({ isAborted: true, heldMs: 30_000 })
  expect(await record()).toEqual({ token: expect.any(BigInt), until: 0 })
})

test("a renewal that is answered just before the end of the lease keeps the lock", async () => {
  expect(await holdWithLateRenewal(() => world.clock.pause(19_900))).toEqual({ isAborted: false, heldMs: 60_000 })
})

test.each([[[21_000]], [[35_000]], [[21_000, 20_000]]])(
  "a renewal whose reply waits while the process is blocked for %j ms keeps the lock",
  async (blocksMs) => {
    const held = await holdWithLateRenewal(async () => {
      for (const ms of blocksMs) {
        await world.clock.pause(20)
        world.block(ms)
      }
      await world.clock.pause(20)
    })
    expect(held).toEqual({ isAborted: false, heldMs: 60_000 })
  }
)
