/** Functions that the generator does not produce: with interrupted calls, scans, or a decision that depends on a read. */
import { expect, test } from "bun:test"
import { Effect, Stream } from "effect"
import { makeWorld } from "../commitSweep/World.ts"
import { virtualStore } from "../virtualStore.ts"

const numberOf = (bytes: Uint8Array) => Number(new TextDecoder().decode(bytes))
const increment = async (txn) => txn.put("n", `${numberOf(await txn.getAsync("n")) + 1}`)

test.each(["arrives", "is late"])(
  "a write conflicts although an interrupted call has got the lock, whose removal %s",
  async (removal) => {
    await using world = await makeWorld("ReefKV", {})
    const client = await world.connect(async (request) => {
      if (request.case === "pessimisticRollback" && removal === "is late") await world.clock.pause(1_000)
      return world.deliver(request)
    })
    await world.rival.transactionAsync((txn) => txn.put("n", "0"))
    const locked = Promise.withResolvers<void>()
    const rival = world.rival.transactionAsync(async (txn) => {
      await world.run(txn.lock(["n"]))
      locked.resolve()
      await world.clock.pause(200)
      await increment(txn)
    })
    await locked.promise
    const body = Effect.fnUntraced(function* (txn) {
      const value = yield* Effect.timeoutOrElse(txn.getForUpdate("n"), { duration: 100, orElse: () => txn.get("n") })
      yield* Effect.sleep(300)
      txn.put("n", `${numberOf(value) + 1}`)
    })
    await Promise.all([rival, world.run(client.transaction(body))])
    expect(numberOf(await world.rival.snapshot().getAsync("n"))).toBe(2)
  }
)

test("the late answer to an interrupted call does not replace a lock that has expired", async () => {
  await using world = await makeWorld("ReefKV", {})
  const healed = Promise.withResolvers<void>()
  let [lockRequests, runs, isCut] = [0, 0, false]
  const client = await world.connect(async (request) => {
    if (request.case === "pessimisticLock" && ++lockRequests === 1) await healed.promise
    return isCut ? "lost" : world.deliver(request)
  })
  await world.rival.transactionAsync((txn) => txn.put("n", "0"))
  const loseLock = async () => {
    isCut = true
    await world.clock.pause(4_100)
    await world.rival.transactionAsync(increment)
    isCut = false
    healed.resolve()
    await world.clock.pause(1_500)
  }
  const body = Effect.fnUntraced(function* (txn) {
    const lock = () => txn.getForUpdate("n")
    const value = yield* Effect.timeoutOrElse(lock(), { duration: 100, orElse: lock })
    if (++runs === 1) yield* Effect.promise(loseLock)
    txn.put("n", `${numberOf(value) + 1}`)
  })
  await world.run(client.transaction(body, { timeoutMs: 15_000 }))
  expect(numberOf(await world.rival.snapshot().getAsync("n"))).toBe(2)
})

test("a get on an embedded store agrees with an earlier call that is locking its key", async () => {
  await using virtual = await virtualStore()
  const { raw } = virtual.process()
  await raw.transaction((tx) => tx.put("n", "0"))
  let runs = 0
  const values = await raw.transaction(async (tx) => {
    await tx.get("n")
    if (++runs === 1) await virtual.process().raw.transaction((rival) => rival.put("n", "1"))
    return Promise.all([tx.getForUpdate("n"), tx.get("n")])
  })
  expect(values.map(numberOf)).toEqual([1, 1])
})

test("a scan is validated although a later scan, after a lock, has covered its range", async () => {
  await using world = await makeWorld("ReefKV", {})
  const client = await world.connect(world.deliver)
  // The keys are in two regions, so a scan has two pages.
  await world.rival.transactionAsync((txn) => ["a", "n"].map((key) => txn.put(key, "0")))
  let runs = 0
  const body = Effect.fnUntraced(function* (txn) {
    yield* txn.timestamp
    if (++runs === 1) yield* Effect.promise(() => world.rival.transactionAsync(increment))
    const scanned: Array<number> = []
    yield* Stream.runForEach(txn.scan(), ([, value]) =>
      scanned.push(numberOf(value)) > 1 ? Effect.void : Effect.andThen(txn.lock(["n"]), Stream.runDrain(txn.scan()))
    )
    txn.put("z", "0")
    return [scanned[1], numberOf(yield* txn.get("n"))]
  })
  expect(await world.run(client.transaction(body, { isolation: "serializable" }))).toEqual([1, 1])
})

test("an insert that only an inconsistent view has caused does not fail the transaction", async () => {
  await using world = await makeWorld("ReefKV", {})
  const client = await world.connect(world.deliver)
  const setAll = (keys: string, to: string) =>
    world.rival.transactionAsync((txn) => [...keys].map((key) => txn.put(key, to)))
  await setAll("abx", "0")
  let runs = 0
  const body = async (txn) => {
    const a = numberOf(await txn.getAsync("a"))
    if (++runs === 1) await setAll("ab", "1")
    if (a !== numberOf(await world.run(txn.getForUpdate("b")))) txn.insert("x", "2")
    return a
  }
  expect(await client.transactionAsync(body, { isolation: "serializable" })).toBe(1)
})

test("an insert of an existing key fails in the first run, although a rival waits for the function's locks", async () => {
  await using world = await makeWorld("ReefKV", {})
  const client = await world.connect(async (request) => {
    if (request.case !== "pessimisticRollback") await world.clock.pause(20)
    return world.deliver(request)
  })
  await world.rival.transactionAsync((txn) => [..."acn"].map((key) => txn.put(key, "0")))
  const locked = Promise.withResolvers<void>()
  const rival = locked.promise.then(() =>
    world.rival.transactionAsync((txn) => world.run(txn.lock(["n"])).then(() => increment(txn)))
  )
  let runs = 0
  const body = async (txn) => {
    runs++
    await world.run(txn.lock(["n", "a"]))
    locked.resolve()
    txn.insert("c", "1")
  }
  expect([await client.transactionAsync(body).catch(({ reason }) => reason), runs]).toEqual(["exists", 1])
  await rival
})

test("a get agrees with an earlier lock call, although a later one was interrupted", async () => {
  await using world = await makeWorld("ReefKV", {})
  const client = await world.connect(world.deliver)
  await world.rival.transactionAsync((txn) => txn.put("n", "0"))
  const locked = Promise.withResolvers<void>()
  const rival = world.rival.transactionAsync(async (txn) => {
    await world.run(txn.lock(["n"]))
    locked.resolve()
    await world.clock.pause(200)
    await increment(txn)
  })
  await locked.promise
  const body = Effect.fnUntraced(function* (txn) {
    const read = Effect.timeoutOrElse(txn.getForUpdate("n"), { duration: 100, orElse: () => txn.get("n") })
    const [, value] = yield* Effect.all([txn.lock(["n"]), read], { concurrency: 2 })
    txn.put("n", `${numberOf(value) + 1}`)
  })
  await Promise.all([rival, world.run(client.transaction(body))])
  expect(numberOf(await world.rival.snapshot().getAsync("n"))).toBe(2)
})

test("an insert and a delete beside a lock call succeed if the key was deleted since the snapshot", async () => {
  await using world = await makeWorld("ReefKV", {})
  const client = await world.connect(world.deliver)
  await world.rival.transactionAsync((txn) => txn.put("n", "0"))
  let runs = 0
  const found = await client.transactionAsync(async (txn) => {
    await txn.getAsync("z")
    if (++runs === 1) await world.rival.transactionAsync((other) => other.delete("n"))
    const locked = world.run(txn.getForUpdate("n"))
    txn.insert("n", "1")
    txn.delete("n")
    return locked
  })
  expect(found).toBeUndefined()
})

test.each(["ReefKV", "TiKV"])("on %s, a delete keeps the check of the insert that it replaces", async (servers) => {
  await using world = await makeWorld(servers, {})
  await world.rival.transactionAsync((txn) => txn.put("n", "0"))
  const insertAndDelete = (key: string) =>
    world.rival.transactionAsync((txn) => void [txn.insert(key, "1"), txn.delete(key)]).catch(({ reason }) => reason)
  expect([await insertAndDelete("a"), await insertAndDelete("n")]).toEqual([undefined, "exists"])
  expect(numberOf(await world.rival.snapshot().getAsync("n"))).toBe(0)
})
