/** A loop of awaited reads holds up no commit, and no commit falls between two writes of a task because of such a loop. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { PairPage } from "@reefkv/wire"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import { callsPerLoopTick, callsPerQuietLoopTick } from "../../../client/src/facade/CallBudget.ts"
import { ReadResult } from "../../../client/src/txn/reads/Reader.ts"
import { collection, type Database, queue, unchecked } from "../../../reefkv/src/index.ts"
import { QueueReader } from "../../src/inspect/browse/QueueReader.ts"
import { rowsPerYield } from "../../src/time/TimeSlices.ts"

const items = collection("items", { key: [Number], value: unchecked<number>() })
const work = queue("work", { value: unchecked<string>() })
const readsMax = 16 * callsPerLoopTick

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
  await db.in(items).put([0], 0)
})
afterEach(() => world.close())

/** True if `call` has ended before the loops gave up. */
const endsBeside = async (call: Promise<unknown>, read: () => Promise<unknown>, loops = 1, max = readsMax) => {
  let [hasEnded, reads] = [false, 0]
  const loop = async () => {
    for (; !hasEnded && reads < max; reads++) await read()
  }
  await Promise.all([call.finally(() => (hasEnded = true)), ...Array.from({ length: loops }, loop)])
  return reads < max
}

const refusal = (call: Promise<unknown>) =>
  expect(call).rejects.toThrow("returned before all calls on tx had ended, so nothing was written")

const write = (key: number) => db.transaction((tx) => tx.in(items).put([key], 1))

const reads: Record<string, () => () => Promise<unknown>> = {
  get: () => () => db.in(items).get(0),
  "get that fails": () => () => db.in(items).get("0").catch(String),
  getMany: () => () => db.in(items).getMany([0]),
  "for await": () => () => Array.fromAsync(db.in(items).list()),
  total: () => () => db.total("visits"),
  "queue counts": () => () => db.in(work).counts(),
  "read-only transactions": () => () => db.transaction((tx) => tx.in(items).get(0)),
  "raw get": () => () => db.raw.get("a"),
  "get of the byte store": () => () => world.store.get("a"),
  "one raw snapshot": () => {
    const snapshot = db.raw.snapshot()
    return () => snapshot.get("a")
  }
}

test.each(Object.keys(reads))("a transaction commits beside a loop of %s", async (name) => {
  expect(await endsBeside(write(1), reads[name]())).toBe(true)
})

test("the event loop turns beside a loop, also if no other call is open", async () => {
  const turned = new Promise((resolve) => setImmediate(resolve))
  expect(await endsBeside(turned, reads.get(), 1, 2 * callsPerQuietLoopTick)).toBe(true)
})

test("large results use up the budget sooner", async () => {
  const keys = Array.from({ length: 16 * 32 }, () => 0)
  const turned = new Promise((resolve) => setImmediate(resolve))
  expect(await endsBeside(turned, () => db.in(items).getMany(keys), 1, callsPerQuietLoopTick / 16)).toBe(true)
})

test("the event loop turns while a queue counts many messages by their values", async () => {
  const entries = PairPage.of(Array.from({ length: rowsPerYield }, () => [Uint8Array.of(1), Uint8Array.of(1)]))
  let [hasTurned, pages] = [false, 0]
  const read = ({ page }, done) =>
    void done(new ReadResult(1n, [], { entries, count: entries.length, rest: ++pages < 4 ? page.range : undefined }))
  const reader = new QueueReader({ reader: { read } }, "work", 1)
  setImmediate(() => (hasTurned = true))
  await reader.scan(reader.rangeOf("delayed"), () => true)
  expect(hasTurned).toBe(true)
})

test("a transaction commits beside several loops that read its row", async () => {
  expect(await endsBeside(write(0), reads.get(), 5)).toBe(true)
})

test("a transaction commits beside a loop in the function of another one", async () => {
  const writing = write(1)
  expect(await db.transaction((tx) => endsBeside(writing, () => tx.in(items).get(0)))).toBe(true)
})

test("a transaction commits beside a loop that its own function has started", async () => {
  const committed = Promise.withResolvers<void>()
  let looping: Promise<boolean> | undefined
  await db.transaction(async (tx) => {
    await tx.in(items).put([1], 1)
    looping = endsBeside(committed.promise, reads.get(), 1, 200 * callsPerLoopTick)
  })
  committed.resolve()
  expect(await looping).toBe(true)
})

test.each([
  ["the transaction", 70, (tx) => tx.in(items).get(0)],
  ["db", 4, () => db.in(items).get(0)],
  ["an inner transaction", 4, () => db.transaction((inner) => inner.in(items).get(0))]
])("a task that reads through %s for several ticks between two writes is refused", async (_, ticks, read) => {
  let task: Promise<void> | undefined
  const running = db.transaction((tx) => {
    task = (async () => {
      await tx.in(items).put([1], 1)
      for (let i = 0; i < ticks * callsPerLoopTick; i++) await read(tx)
      await tx.in(items).put([2], 2)
    })().catch(({ message }) => expect(message).toContain("the transaction has ended"))
  })
  await refusal(running)
  await task
  expect(await db.in(items).getMany([1, 2])).toEqual([undefined, undefined])
})

const readTimes = async (count: number) => {
  for (let i = 0; i < count; i++) await db.in(items).get(0)
}

test.each([
  { loaderReads: 1_000, others: 0, isLeftRunning: true },
  { loaderReads: 20, others: 300, isLeftRunning: true },
  { loaderReads: 300, others: 0, isLeftRunning: false },
  { loaderReads: 30, others: 50, isLeftRunning: false },
  { loaderReads: 6, others: 300, isLeftRunning: false }
])("a task that awaits a loader from outside is refused: %j", async ({ isLeftRunning, loaderReads, others }) => {
  const started = Promise.withResolvers<void>()
  const [loader, ...traffic] = Array.from({ length: 1 + others }, () =>
    started.promise.then(() => readTimes(loaderReads))
  )
  let task: Promise<void> | undefined
  const running = db.transaction((tx) => {
    task = (async () => {
      await tx.in(items).put([1], 1)
      started.resolve()
      await loader
      await tx.in(items).put([2], 2)
    })().catch(({ message }) => expect(message).toContain("the transaction has ended"))
    return isLeftRunning ? undefined : started.promise
  })
  await refusal(running)
  await Promise.all([task, ...traffic])
  expect(await db.in(items).getMany([1, 2])).toEqual([undefined, undefined])
})

test("beside a loop, forEach(async ...) is refused", async () => {
  const keys = Array.from({ length: 200 }, (_, i) => i + 1)
  const writing = db.transaction((tx) => {
    keys.forEach(async (key) => {
      await tx.in(items).put([key], 1)
      await tx.in(items).put([-key], await tx.in(items).get(key))
    })
  })
  expect(await endsBeside(writing.catch(String), reads.get())).toBe(true)
  await refusal(writing)
  expect(await db.in(items).count()).toBe(1)
})

test("a commit in two phases renews its limit once, although a reader overtakes it during each renewal", async () => {
  const seen: Array<string | undefined> = []
  await world.store.transaction(async (txn) => {
    txn.put("a", "new")
    const renew = async () => {
      seen.push(await world.store.snapshot().getString("a"))
      return 2n ** 62n
    }
    txn.limitCommit({ timestamp: await txn.timestamp(), renew })
  })
  expect(seen).toEqual([undefined])
  expect(await world.store.snapshot().getString("a")).toBe("new")
})
