/** Locks that leave no key behind. */
import { expect, test } from "bun:test"
import { virtualStore } from "../../../../tests/product/virtualStore.ts"
import { encodeValue } from "../../src/format/values.ts"

const options = { ttl: "1m", deleteOnRelease: true }

test("processes exclude each other, their tokens grow, and no key stays", async () => {
  await using world = await virtualStore()
  const tokens = [await world.process().lock("a", { ttl: "1m" }, ({ token }) => token)]
  let holders = 0
  const work = async ({ token }) => {
    tokens.push(token)
    expect(++holders).toBe(1)
    await world.clock.pause(10)
    holders -= 1
  }
  const takeTwice = async (db) => {
    for (let i = 0; i < 2; i++) await db.lock("a", options, work)
  }
  await Promise.all([1, 2, 3, 4].map(() => takeTwice(world.process())))
  expect(tokens).toHaveLength(9)
  expect(tokens.filter((token, at) => at > 0 && token <= tokens[at - 1])).toEqual([])
  expect(world.clock.nowMs()).toBeLessThan(5_000)
  expect(await world.store.snapshot().scan().toArray()).toEqual([])
})

test.each([1n, 2n ** 62n])("tokens grow from the stored token %p, with and without the option", async (stored) => {
  await using world = await virtualStore()
  const db = world.process()
  await db.lock("a", { ttl: "1m" }, () => {})
  const [[key]] = await world.store.snapshot().scan().toArray()
  await world.store.transaction((txn) => txn.put(key, encodeValue({ token: stored, until: 0 })))
  const tokens = [stored]
  for (const deleteOnRelease of [false, true, false, true, true]) {
    tokens.push(await db.lock("a", { ttl: "1m", deleteOnRelease }, ({ token }) => token))
  }
  expect(tokens.filter((token, at) => at > 0 && token <= tokens[at - 1])).toEqual([])
})

test("a holder that has lost its lease does not delete the lock of a later holder", async () => {
  await using world = await virtualStore()
  const [resumed, done] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  let isCutOff = false
  const transaction = (body, given) =>
    isCutOff ? Promise.reject(new Error("cut off")) : world.store.transaction(body, given)
  const first = world.process({}, { transaction }).lock("a", { ...options, ttl: "1s" }, () => {
    isCutOff = true
    return resumed.promise
  })
  await world.clock.pause(5_000)
  await world.process().lock("a", options, () => {})
  const third = world.process().lock("a", options, () => done.promise)
  await world.clock.pause(100)
  isCutOff = false
  resumed.resolve()
  await first
  await expect(world.process().lock("a", { ...options, wait: "1s" }, () => {})).rejects.toThrow("timed out")
  done.resolve()
  await third
})

test.each(["renew", "release", "retake"])("a paused call does not %s a later lock", async (step) => {
  await using world = await virtualStore()
  const [resumed, returned, done] = [1, 2, 3].map(() => Promise.withResolvers<void>())
  let count = 0
  const transaction = async (body, given) => {
    if (++count === 2) await resumed.promise
    const result = await world.store.transaction(body, given)
    // A reply that comes after the end of the lease makes the call take the lock again.
    if (count === 1 && step === "retake") await world.clock.pause(2_000)
    return result
  }
  const tokens: Array<bigint> = []
  const holding = (gate?) => (lease) => tokens.push(lease.token) && gate?.promise
  const first = world
    .process({}, { transaction })
    .lock("a", { ttl: "1s", wait: "1h" }, holding(step === "renew" ? returned : undefined))
  await world.clock.pause(5_000)
  await world.process().lock("a", options, () => {})
  const third = world.process().lock("a", { ttl: "1m" }, holding(done))
  await world.clock.pause(100)
  const stored = () => world.store.snapshot().scan().toArray()
  const before = await stored()
  resumed.resolve()
  await world.clock.pause(100)
  expect([tokens.length, await stored()]).toEqual([step === "retake" ? 1 : 2, before])
  returned.resolve()
  done.resolve()
  await Promise.all([first, third])
})
