/** A lock call that waits for another transaction must not hold up the function's other calls. */
import { expect, test } from "bun:test"
import { Effect } from "effect"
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
  const startMs = world.clock.nowMs()
  expect(await failed.catch(({ message }) => message)).toBe("sold out")
  expect(world.clock.nowMs() - startMs).toBeLessThanOrEqual(500)
})

test("the function's own error is reported although its unlocked reads cannot be validated", async () => {
  await using world = await makeWorld("ReefKV", {})
  const client = await world.connect(world.deliver)
  const failed = client.transactionAsync(async (txn) => {
    await world.run(txn.get("b"))
    await world.run(txn.lock(["a"]))
    world.isSchedulerDown = true
    throw new Error("sold out")
  })
  expect(await failed.catch(({ message }) => message)).toBe("sold out")
})

test.each(["an", "na"])(
  "a call for a free key returns, although an earlier call for the keys %s waits",
  async (keys) => {
    await using world = await makeWorld("ReefKV", {})
    const client = await world.connect(world.deliver)
    const { ended } = await holdLock(world, 2_000)
    const startMs = world.clock.nowMs()
    await client.transactionAsync((txn) =>
      Promise.any([world.run(txn.lock([...keys])), world.run(txn.getForUpdate("a"))])
    )
    expect(world.clock.nowMs() - startMs).toBe(0)
    await ended
  }
)

test("thousands of concurrent calls for one key return in their order", async () => {
  await using world = await makeWorld("ReefKV", {})
  const client = await world.connect(world.deliver)
  const numbers = Array.from({ length: 5_000 }, (_, i) => i)
  const returned: Array<number> = []
  const lock = (txn, i: number) => Effect.map(txn.getForUpdate("a"), () => returned.push(i))
  await world.run(
    client.transaction((txn) => Effect.forEach(numbers, (i) => lock(txn, i), { concurrency: "unbounded" }))
  )
  expect(returned).toEqual(numbers)
})

test.each([
  ["its removal is late", 300, [], 1_000],
  ["the function has another primary key by then", 0, ["a"], 6_000]
])(
  "a key that an interrupted call has locked stays locked for the next call, although %s",
  async (_, lateMs, others, holdMs) => {
    await using world = await makeWorld("ReefKV", {})
    let isFirst = true
    const client = await world.connect(async (request) => {
      if (request.case === "pessimisticRollback") await world.clock.pause(lateMs)
      const reply = await world.deliver(request)
      if (request.case !== "pessimisticLock" || !isFirst) return reply
      isFirst = false
      return world.clock.pause(lateMs === 0 ? 200 : 50).then(() => reply)
    })
    const order: Array<string> = []
    const body = Effect.fnUntraced(function* (txn) {
      yield* Effect.timeoutOption(txn.lock(["n"]), 10)
      yield* Effect.sleep(90)
      yield* txn.lock([...others, "n"])
      yield* Effect.sleep(holdMs)
      order.push("own")
    })
    const own = world.run(client.transaction(body))
    await world.clock.pause(holdMs / 2)
    await world.rival.transactionAsync((txn) => world.run(txn.lock(["n"])).then(() => order.push("rival")))
    await own
    expect(order).toEqual(["own", "rival"])
  }
)

test.each(["TiKV", "ReefKV"])(
  "on %s, an error from a lost lock is not reported, although the validation is slow",
  async (servers) => {
    await using world = await makeWorld(servers, {})
    await world.rival.transactionAsync((txn) => [..."an"].map((key) => txn.put(key, "old")))
    const client = await world.connect(async (request) => {
      if (request.case === "batchGet") await world.clock.pause(600)
      return request.case === "txnHeartBeat" && runs === 1 ? "lost" : world.deliver(request)
    })
    let runs = 0
    await client.transactionAsync(async (txn) => {
      const a = await world.run(txn.getForUpdate("a"))
      if (++runs === 1) {
        await (servers === "TiKV" ? world.changeLeader() : world.clock.pause(3_500))
        await world.rival.transactionAsync((other) => [..."an"].map((key) => other.put(key, "new")))
      }
      if (textOf(a) !== textOf(await world.run(txn.getForUpdate("n")))) throw new Error("two points in time")
    })
    expect(runs).toBe(2)
  }
)

test("beside a rerun lock, a failing function waits until its locked reads are validated", async () => {
  await using world = await makeWorld("ReefKV", {})
  const client = await world.connect(world.deliver)
  let runs = 0
  let failedMs = 0
  const failed = client.transactionAsync(async (txn) => {
    if (++runs === 1) {
      await world.run(txn.get("b"))
      await world.rival.transactionAsync((rival) => rival.put("b", "rival"))
      return txn.put("b", "own")
    }
    await world.run(txn.lock(["a", "n"]))
    world.isSchedulerDown = true
    failedMs = world.clock.nowMs()
    void world.clock.pause(1_000).then(() => {
      world.isSchedulerDown = false
    })
    throw new Error("sold out")
  })
  expect(await failed.catch(({ message }) => message)).toBe("sold out")
  expect(world.clock.nowMs() - failedMs).toBeGreaterThanOrEqual(1_000)
})
