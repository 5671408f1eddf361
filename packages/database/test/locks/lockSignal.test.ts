import { afterEach, beforeEach, expect, spyOn, test } from "bun:test"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import type { Database } from "../../../reefkv/src/index.ts"

let world: VirtualStore
let one: Database
let other: Database
beforeEach(async () => {
  world = await virtualStore()
  one = world.process()
  other = world.process()
})
afterEach(() => world.close())

const long = { ttl: "1h", wait: "1h" } as const
const cancelled = {
  reason: "closed",
  message: 'lock ["report"]: its signal was aborted before the function began',
  cause: "stop"
}
const failure = (promise: Promise<unknown>) => promise.catch((error: unknown) => error)
const isFree = () => other.lock("report", { ttl: "1h", wait: "0s" }, () => true).catch(() => false)
const neverRuns = () => Promise.reject(new Error("the function has run"))

test("an aborted signal takes no lock", async () => {
  expect(await failure(one.lock("report", { ...long, signal: AbortSignal.abort("stop") }, neverRuns))).toMatchObject(
    cancelled
  )
  expect(await world.store.snapshot().scan().toArray()).toEqual([])
})

test.each(["this", "another"])(
  "a signal ends the wait for %s process at once, and the next waiter gets the lock",
  async (holder) => {
    const held = (holder === "this" ? one : other).lock("report", long, () => world.clock.pause(60_000))
    await world.clock.pause(100)
    const controller = new AbortController()
    const waiting = failure(one.lock("report", { ...long, signal: controller.signal }, neverRuns))
    const next = one.lock("report", long, () => "next")
    await world.clock.pause(100)
    const abortedMs = world.clock.nowMs()
    controller.abort("stop")
    expect(await waiting).toMatchObject(cancelled)
    expect(world.clock.nowMs()).toBe(abortedMs)
    await held
    expect(await next).toBe("next")
    expect(world.clock.nowMs() - abortedMs).toBeLessThan(61_000)
  }
)

test("a cancelled waiter stops its watch and its attempts", async () => {
  const watches: Array<AbortSignal | undefined> = []
  const transaction = spyOn({ run: world.store.transaction }, "run")
  const watch = (options) => {
    watches.push(options.signal)
    return world.store.watch(options)
  }
  const held = other.lock("report", long, () => world.clock.pause(60_000))
  await world.clock.pause(100)
  const controller = new AbortController()
  const db = world.process({}, { transaction, watch } as never)
  const waiting = failure(db.lock("report", { ...long, signal: controller.signal }, neverRuns))
  await world.clock.pause(100)
  controller.abort("stop")
  await waiting
  transaction.mockClear()
  await held
  expect(watches.map((signal) => signal?.aborted)).toEqual([true])
  expect(transaction).not.toHaveBeenCalled()
})

test.each([
  ["before its commit", "before", 0],
  ["during its commit", "after", 0],
  ["during a commit that takes as long as the ttl", "after", 3_500_000]
])("an abort %s leaves the lock free", async (_, when, commitMs) => {
  const controller = new AbortController()
  const transaction = async (body, options) => {
    const isFirst = !controller.signal.aborted
    const result = await world.store.transaction(async (txn) => {
      const value = await body(txn)
      if (when === "before") controller.abort("stop")
      return value
    }, options)
    if (isFirst) world.block(commitMs)
    controller.abort("stop")
    return result
  }
  const db = world.process({}, { transaction } as never)
  expect(await failure(db.lock("report", { ...long, signal: controller.signal }, neverRuns))).toMatchObject(cancelled)
  expect(await isFree()).toBe(true)
})

test("a running function gets the abort through its lease, and keeps the lock until it returns", async () => {
  const controller = new AbortController()
  const result = await one.lock("report", { ttl: "1s", signal: controller.signal }, async ({ signal }) => {
    controller.abort("stop")
    await world.clock.pause(10_000)
    return { reason: signal.reason, isFree: await isFree() }
  })
  expect(result).toEqual({ reason: "stop", isFree: false })
  expect(await isFree()).toBe(true)
})

test("an abort after the call does not reach its lease", async () => {
  const controller = new AbortController()
  const lease = await one.lock("report", { ...long, signal: controller.signal }, (given) => given)
  controller.abort()
  expect(lease.signal.aborted).toBe(false)
})

test("a controller instead of its signal is refused", async () => {
  const options = { ...long, signal: new AbortController() as never }
  expect(String(await failure(one.lock("report", options, neverRuns)))).toContain("lock: signal must be an AbortSignal")
})
