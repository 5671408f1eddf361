/** A watch reports every commit that a read, started after `watch()` was called, does not see. */
import { describe, expect, test } from "bun:test"
import { KvError, makeKv } from "@reefkv/client"
import { Effect, Fiber, Stream } from "effect"
import { withoutTimestamp } from "../../packages/client/test/reads.ts"
import { clientsOfPart } from "../../packages/embedded/src/inProcess/StorePart.ts"
import { collection, unchecked } from "../../packages/reefkv/src/index.ts"
import { virtualStore } from "./virtualStore.ts"
import { openStore } from "./writerWorld.ts"

const notes = collection("notes", { key: [String], value: unchecked(), unique: ["name"] })
const note = (text: string) => ({ name: "a", text })
const key = new TextEncoder().encode("k")
const textOf = (value) => new TextDecoder().decode(value)
const firstOf = async (watch) => {
  for await (const change of watch) return change.value
}

/** A second client, whose next request for a timestamp can be delayed. A remote one lets the store take timestamps. */
const open = async (isRemote: boolean) => {
  const world = await virtualStore()
  const [part] = world.parts
  const delays = []
  const timestamp = (deadlineMs) =>
    Effect.suspend(() => Effect.andThen(delays.shift() ?? Effect.void, part.pd.timestamp(deadlineMs)))
  const timestampAtOnce = (onTaken, onFail) => (delays.length > 0 ? onFail() : part.pd.timestampAtOnce(onTaken, onFail))
  const stores = isRemote ? { ...part.stores, readNow: undefined } : part.stores
  const clients = await world.run(
    clientsOfPart({ ...part, pd: { ...part.pd, timestamp, timestampAtOnce }, stores }, {})
  )
  const kv = makeKv(clients, async () => {})
  const db = world.process({ leaseMs: 60_000, newest: clients.txn.newest }, kv)
  await db.in(notes).put(["a"], note("old"))
  await db.in(notes).getBy("name", "a")
  const pause = Effect.promise(() => world.clock.pause(100))
  const delayNext = (end = Effect.void) => delays.push(Effect.andThen(pause, end))
  return { ...world, db, delayNext, kv, other: world.process({ leaseMs: 60_000 }).in(notes), txn: clients.txn }
}

for (const isRemote of [false, true]) {
  describe(`${isRemote ? "a remote" : "an embedded"} client that waits for a timestamp`, () => {
    for (const [name, read] of Object.entries({
      get: (db) => db.in(notes).get(["a"]),
      getBy: (db) => db.in(notes).getBy("name", "a"),
      list: (db) => db.in(notes).list({ limit: 5 }).toArray(),
      transaction: (db) => db.transaction((tx) => tx.in(notes).get(["a"])),
      snapshot: (db) => db.snapshot().in(notes).get(["a"])
    })) {
      test(`a watch reports the commit that a later ${name} has not seen`, async () => {
        await using world = await open(isRemote)
        world.delayNext()
        const watch = world.db.in(notes).watch()
        expect(JSON.stringify(await read(world.db))).toContain("old")
        await world.other.put(["a"], note("new"))
        await watch.ready
        await world.other.put(["a"], note("last"))
        expect(await firstOf(watch)).toEqual(note("new"))
      })
    }

    test("a snapshot is not newer than a later read", async () => {
      await using world = await open(isRemote)
      world.delayNext()
      const snapshot = world.db.snapshot()
      expect(await world.db.in(notes).get(["a"])).toEqual(note("old"))
      await world.other.put(["a"], note("new"))
      expect(await snapshot.in(notes).get(["a"])).toEqual(note("old"))
    })

    test("TxnClient.watch reports the later commit of an earlier transaction", async () => {
      await using world = await open(isRemote)
      const { first } = await world.kv.transaction(async (tx) => {
        await tx.get(key)
        world.delayNext()
        tx.put(key, "new")
        return { first: world.run(Stream.runCollect(Stream.take(world.txn.watch({ prefix: key }), 1))) }
      })
      await world.clock.pause(200)
      await world.kv.transaction((tx) => tx.put(key, "last"))
      expect(textOf((await first)[0].value)).toBe("new")
    })
  })
}

for (const [end, begin] of Object.entries({
  "is aborted": ({ db }) => {
    const controller = new AbortController()
    const { ready } = db.in(notes).watch({ signal: controller.signal })
    return async () => {
      controller.abort()
      expect(await ready).toBeGreaterThan(0n)
    }
  },
  "is interrupted": ({ txn }) => {
    const fiber = Effect.runFork(Stream.runDrain(txn.watch()))
    return () => Effect.runPromise(Fiber.interrupt(fiber))
  },
  fails: ({ db }) => {
    const { ready } = db.in(notes).watch()
    return async () => expect(await ready.catch(({ reason }) => reason)).toBe("unavailable")
  }
})) {
  test(`reads need no timestamp after a waiting watch ${end}`, async () => {
    await using world = await open(false)
    const failure = Effect.fail(new KvError({ reason: "unavailable", message: "no scheduler" }))
    // Both the watch and the read ask for a timestamp.
    world.delayNext(failure)
    world.delayNext(failure)
    const finish = begin(world)
    expect(withoutTimestamp(world.txn, key)).toBeUndefined()
    await finish()
    expect(withoutTimestamp(world.txn, key)).toEqual({ value: undefined })
  })
}

test("an embedded get succeeds behind a watch, although no timestamp can be saved", async () => {
  await using world = await open(false)
  const diskFull = Effect.fail(new KvError({ reason: "unavailable", message: "the disk is full" }))
  world.delayNext(diskFull)
  world.delayNext(diskFull)
  world.db.in(notes).watch()
  expect(await world.db.in(notes).get(["a"])).toEqual(note("old"))
})

test("an embedded write that was delayed commits above a timestamp at which nothing was read", async () => {
  await using world = await virtualStore()
  const store = await world.run(openStore())
  const kv = makeKv(store, async () => {})
  await kv.transaction((tx) => tx.put(key, "old"))
  const admitWrites = store.embedded.gate.guard()
  const delayed = kv.transaction((tx) => tx.put(key, "delayed"))
  await world.clock.pause(1)
  const since = await kv.snapshot().timestamp()
  admitWrites()
  await delayed
  await kv.transaction((tx) => tx.put(key, "last"))
  expect(textOf(await firstOf(kv.watch({ since })))).toBe("delayed")
})

test("a watch resumes between embedded transactions that were delayed together", async () => {
  await using world = await virtualStore()
  const store = await world.run(openStore())
  const kv = makeKv(store, async () => {})
  const names = ["a", "b", "c"]
  let since = await kv.snapshot().timestamp()
  const admitWrites = store.embedded.gate.guard()
  const delayed = Promise.all(names.map((name) => kv.transaction((tx) => tx.put(name, name))))
  await world.clock.pause(1)
  admitWrites()
  await delayed
  const seen = []
  while (seen.length < names.length) {
    for await (const { revision, value } of kv.watch({ since })) {
      seen.push(textOf(value))
      since = revision
      break
    }
  }
  expect(seen.toSorted()).toEqual(names)
})
