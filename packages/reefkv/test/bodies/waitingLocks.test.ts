/** A lock call that waits for another transaction must not hold up the function's other calls. */
import { expect, test } from "bun:test"
import { makeWorld, type World } from "../commitSweep/World.ts"

const textOf = (bytes: Uint8Array) => new TextDecoder().decode(bytes)

/** Returns once a rival has locked `n`. After `ms`, it writes the key and commits. */
const holdLock = async (world: World, ms: number) => {
  await world.rival.transactionAsync((txn) => [..."an"].map((key) => txn.put(key, "old")))
  const locked = Promise.withResolvers<void>()
  const ended = world.rival.transactionAsync(async (txn) => {
    await world.run(txn.lock(["n"]))
    locked.resolve()
    await world.clock.pause(ms)
    txn.put("n", "new")
  })
  await locked.promise
  return { ended }
}

test.each([
  ["another lock", "getForUpdate", "a"],
  ["a read of the same key", "get", "n"]
])("%s returns while the first lock call waits", async (_, method, key) => {
  await using world = await makeWorld("ReefKV", {})
  const client = await world.connect(world.deliver)
  const { ended } = await holdLock(world, 2_000)
  const startMs = world.clock.nowMs()
  const value = await client.transactionAsync((txn) =>
    Promise.any([world.run(txn.getForUpdate("n")), world.run(txn[method](key))])
  )
  expect([textOf(value), world.clock.nowMs() - startMs]).toEqual(["old", 0])
  await ended
})

test("the function runs again if the lock finds another value than such a read", async () => {
  await using world = await makeWorld("ReefKV", {})
  const client = await world.connect(world.deliver)
  const { ended } = await holdLock(world, 200)
  const seen: Array<string> = []
  await client.transactionAsync(async (txn) => {
    const [, value] = await Promise.all([world.run(txn.lock(["n"])), world.run(txn.get("n"))])
    seen.push(textOf(value))
  })
  expect(seen).toEqual(["new"])
  await ended
})

test("concurrent first locks all stay alive", async () => {
  await using world = await makeWorld("ReefKV", {})
  const client = await world.connect(world.deliver)
  const order: Array<string> = []
  const own = client.transactionAsync(async (txn) => {
    await Promise.all([..."abn"].map((key) => world.run(txn.lock([key]))))
    await world.clock.pause(6_000)
    order.push("own")
  })
  await world.clock.pause(4_000)
  const rival = (key: string) =>
    world.rival.transactionAsync((txn) => world.run(txn.lock([key])).then(() => order.push(key)))
  await Promise.all([own, ...[..."abn"].map(rival)])
  expect([order[0], order.length]).toEqual(["own", 4])
})

test("the function's own error is reported although its locked reads cannot be validated", async () => {
  await using world = await makeWorld("ReefKV", {})
  const client = await world.connect(world.deliver)
  const failed = client.transactionAsync(async (txn) => {
    await world.run(txn.lock(["a", "n"]))
    world.isSchedulerDown = true
    throw new Error("sold out")
  })
  expect(await failed.catch(({ message }) => message)).toBe("sold out")
})
