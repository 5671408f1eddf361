/**
 * A rival commits at a calculated timestamp, which the scheduler has not issued yet, and the transaction locks that
 * version. No time passes, so the scheduler issues exactly that timestamp next.
 */
import { expect, test } from "bun:test"
import { Effect } from "effect"
import { StoreView } from "../commitSweep/StoreView.ts"
import { makeWorld } from "../commitSweep/World.ts"

const textOf = (bytes: Uint8Array) => new TextDecoder().decode(bytes)

const start = async () => {
  const world = await makeWorld("ReefKV", {})
  await new StoreView(world, (key) => new TextEncoder().encode(key)).forgetScheduler()
  await world.rival.transactionAsync((txn) => [..."abcnz"].map((key) => txn.put(key, "0")))
  await world.clock.pause(100)
  const requests: Array<string> = []
  const client = await world.connect((request) => {
    requests.push(request.case)
    return world.deliver(request)
  })
  const afterRival = <A>(keys: string, rest: (txn) => Promise<A>, options?: object): Promise<A> =>
    client.transactionAsync(
      async (txn) => {
        await txn.getAsync("z")
        await world.rival.transactionAsync((other) => [...keys].map((key) => other.put(key, "1")))
        return rest(txn)
      },
      { attempts: 1, ...options }
    )
  return { ...world, afterRival, requests }
}

test("a commit in two phases keeps the version that it has locked, and needs one commit request for it", async () => {
  await using world = await start()
  const copy = async (txn) => txn.put("n", await world.run(txn.getForUpdate("a")))
  await world.afterRival("a", copy, { isolation: "serializable" })
  await world.clock.pause(100)
  expect((await world.run(world.rival.snapshot().batchGet(["a", "n"]))).map(textOf)).toEqual(["1", "1"])
  expect(world.requests.filter((name) => name === "commit")).toHaveLength(2)
})

test("a key that is locked afterwards does not stay blocked", async () => {
  await using world = await start()
  await world.afterRival("a", async (txn) => {
    await world.run(txn.lock(["a", "n"]))
    for (const key of ["a", "n", ...Array.from({ length: 300 }, (_, i) => `b${i}`)]) txn.put(key, "2")
  })
  await world.rival.transactionAsync((txn) => txn.put("n", "3"))
  expect(textOf(await world.rival.snapshot().getAsync("n"))).toBe("3")
})

test("the next lock request does not hide another client's commit from that client's read", async () => {
  await using world = await start()
  const [sent, locked] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const slow = await world.connect(async (request) => {
    if (request.case === "prewrite") {
      sent.resolve()
      await locked.promise
    }
    return world.deliver(request)
  })
  const put = slow.transactionAsync((txn) => txn.put("c", "1"))
  await sent.promise
  const seen = await world.afterRival("a", async (txn) => {
    await world.run(txn.lock(["a", "n"]))
    locked.resolve()
    await put
    return slow.snapshot().getAsync("c")
  })
  expect(textOf(seen)).toBe("1")
})

test("a request for the rival's other keys is not refused", async () => {
  await using world = await start()
  await world.afterRival("abc", (txn) => world.run(txn.lock(["a", "b", "c"])))
  expect(world.requests.filter((name) => name === "pessimisticLock")).toHaveLength(2)
})

test("the late removal of an interrupted call's lock at that version spares the next lock", async () => {
  await using world = await start()
  const [isSent, isChanged, isRemoving] = [0, 1, 2].map(() => Promise.withResolvers<void>())
  const client = await world.connect(async (request) => {
    if (request.case === "pessimisticLock") {
      isSent.resolve()
      await isChanged.promise
    } else if (request.case === "pessimisticRollback") {
      isRemoving.resolve()
      await world.clock.pause(300)
    }
    return world.deliver(request)
  })
  const order: Array<string> = []
  const body = Effect.fnUntraced(function* (txn) {
    const sent = Effect.promise(() => isSent.promise)
    yield* Effect.raceFirst(txn.lock(["n"]), sent)
    yield* Effect.promise(() => world.rival.transactionAsync((other) => other.put("n", "1")))
    isChanged.resolve()
    yield* Effect.promise(() => isRemoving.promise)
    yield* txn.lock(["n"])
    yield* Effect.sleep(1_000)
    order.push("own")
  })
  const own = world.run(client.transaction(body))
  await world.clock.pause(500)
  await world.rival.transactionAsync((txn) => world.run(txn.lock(["n"])).then(() => order.push("rival")))
  await own
  expect(order).toEqual(["own", "rival"])
})
