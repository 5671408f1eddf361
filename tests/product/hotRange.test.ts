/**
 * Several clients list one range and extend it. Their messages take a few turns of the event loop, but no virtual time.
 * So time passes only if a call sleeps in a backoff, or waits for a timeout, while no other call can continue.
 */
import { expect, setDefaultTimeout, test } from "bun:test"
import { Stream } from "effect"
import { seedRange } from "../../scripts/testSeed.ts"
import { makeWorld, type World } from "./commitSweep/World.ts"

setDefaultTimeout(60_000)

const [clients, callsPerCaller] = [3, 6]
const upTo = (count: number) => Array.from({ length: count }, (_, i) => i)

const extendRange = async (seed: number, callersPerClient: number, offersTurns: boolean) => {
  await using world = await makeWorld("ReefKV", { offersTurns })
  let state = seed
  const travel = async () => {
    state = (state * 48_271) % 2_147_483_647
    for (let turns = state % 6; turns > 0; turns--) await new Promise((resolve) => setImmediate(resolve))
  }
  const delayed = async (request, network) => {
    if (request.case === "pessimisticLock") seen.locks++
    if (request.case === "prewrite") seen.prewrites++
    await travel()
    const reply = await network(request)
    await travel()
    return reply
  }
  const seen = { counts: [] as Array<number>, runsMax: 0, overtakenMax: 0, locks: 0, prewrites: 0 }
  const append = async (client, key: string) => {
    const commitsBefore = seen.counts.length
    let runs = 0
    const count = await client.transactionAsync(async (txn) => {
      runs++
      const rows = await world.run(Stream.runCollect(txn.scan({ start: "a", end: "b" })))
      txn.put(key, "row")
      return rows.length
    })
    seen.runsMax = Math.max(seen.runsMax, runs)
    seen.overtakenMax = Math.max(seen.overtakenMax, seen.counts.length - commitsBefore)
    seen.counts.push(count)
  }
  const connected = await Promise.all(upTo(clients).map(() => world.connect(delayed)))
  const startMs = world.clock.nowMs()
  await Promise.all(
    upTo(clients * callersPerClient).map(async (caller) => {
      for (const call of upTo(callsPerCaller)) await append(connected[caller % clients], `a/${call}/${caller}`)
    })
  )
  return { ...seen, waitedMs: world.clock.nowMs() - startMs }
}

const expectFairTurns = async (seed: number, callersPerClient: number, offersTurns: boolean) => {
  const seen = await extendRange(seed, callersPerClient, offersTurns)
  expect(seen.counts.sort((a, b) => a - b)).toEqual(upTo(clients * callersPerClient * callsPerCaller))
  expect(seen.waitedMs).toBe(0)
  expect(seen.runsMax).toBeLessThanOrEqual(4)
  // A fair queue would let each other caller commit once during a call. But a caller that is alone in its client has no
  // queue before it, and keeps winning until the first loser has lost a second time and reserves the range.
  expect(seen.overtakenMax).toBeLessThanOrEqual((callersPerClient === 1 ? 3 : 2) * clients * callersPerClient)
  return seen
}

const seeds = seedRange(12, { fixed: 3 })

test.each(seeds)("callers that extend a range take turns, and none waits for a timer (seed %d)", async (seed) => {
  for (const callersPerClient of [1, 3]) {
    const { counts, locks, prewrites } = await expectFairTurns(seed, callersPerClient, true)
    // Until a client has found the range busy, its first attempts can lose in the store, or overtake a rerun.
    expect(locks).toBeLessThanOrEqual(clients)
    expect(prewrites).toBeLessThanOrEqual(counts.length + 4 * clients)
  }
})

test.each(seeds)("they do so with locks on a store that offers no turns (seed %d)", async (seed) => {
  await expectFairTurns(seed, 3, false)
})

test.each([30, 250])("readers of a key that stays locked for %d ms continue when it is committed", async (lockedMs) => {
  await using world = await makeWorld("ReefKV", {})
  const isLocked = Promise.withResolvers<void>()
  let commitMs = Number.NaN
  const writer = await world.connect(async (request, network) => {
    if (request.case !== "commit" || !Number.isNaN(commitMs)) return network(request)
    isLocked.resolve()
    commitMs = world.clock.nowMs() + lockedMs
    await world.clock.pause(lockedMs)
    return network(request)
  })
  // A read in another region makes the commit take two phases, with locks that readers cannot push.
  const written = writer.transactionAsync(async (txn) => {
    await txn.getAsync("z")
    txn.put("a", "new")
  })
  await isLocked.promise
  const read = async () => {
    const value = await world.rival.snapshot().getAsync("a")
    return [new TextDecoder().decode(value), world.clock.nowMs()]
  }
  expect(await Promise.all([read(), read(), read()])).toEqual(upTo(3).map(() => ["new", commitMs]))
  await written
})

/** Commits "a" in two phases, and holds its commit back for a second. Resolves when the key is locked. */
const lockForASecond = async (world: World, isolation: "serializable" | "snapshot") => {
  const isLocked = Promise.withResolvers<void>()
  const writer = await world.connect(async (request, network) => {
    if (request.case === "prewrite") Object.assign(request.value, { tryOnePc: false, useAsyncCommit: false })
    if (request.case === "commit") {
      isLocked.resolve()
      await world.clock.pause(1_000)
    }
    return network(request)
  })
  const body = async (txn) => {
    await txn.getAsync("z")
    txn.put("a", "new")
  }
  const written = writer.transactionAsync(body, { isolation })
  await isLocked.promise
  return { written }
}

test("a reader does not wait for a lock that another reader has just pushed", async () => {
  await using world = await makeWorld("ReefKV", {})
  const { written } = await lockForASecond(world, "snapshot")
  const [timestamp, startMs] = [await world.timestamp(), world.clock.nowMs()]
  const reads = upTo(2).map(() => world.rival.snapshot({ timestamp }).getAsync("a"))
  expect(await Promise.all(reads)).toEqual([undefined, undefined])
  expect(world.clock.nowMs()).toBe(startMs)
  await written
})

test.each([30, 170, 450])("a reader with a timeout of %d ms ends in time, and names the lock", async (timeoutMs) => {
  await using world = await makeWorld("ReefKV", {})
  const { written } = await lockForASecond(world, "serializable")
  const startMs = world.clock.nowMs()
  const error = await world.rival
    .snapshot({ timeoutMs })
    .getAsync("a")
    .catch((error) => error)
  expect(error.message).toContain("a was locked by transaction")
  expect(world.clock.nowMs() - startMs).toBeLessThanOrEqual(timeoutMs)
  await written
})
