import { expect, test } from "bun:test"
import { notOnTikv } from "../../../../tests/product/tikv/target.ts"
import { virtualStore } from "../../../../tests/product/virtualStore.ts"
import { openWritesMax, WriteQueue } from "../../../client/src/facade/WriteQueue.ts"
import { openStore } from "../../../embedded/src/clients/open.ts"
import { KvError } from "../../../reefkv/src/index.ts"
import { Adder } from "../../src/counters/Adder.ts"
import { makeDatabase } from "../../src/database/makeDatabase.ts"
import { encodeValue } from "../../src/format/values.ts"
import { storedKey } from "../../src/store/storedKey.ts"

test("several processes that count at once, also in transactions, lose no addition", async () => {
  await using world = await virtualStore()
  const processes = [world.process(), world.process()]
  const sums = await Promise.all(
    Array.from({ length: 40 }, (_, i) => {
      const db = processes[i % 2] as (typeof processes)[0]
      return i % 4 < 2 ? db.add(["visits"], 1n) : db.transaction((tx) => tx.add(["visits"], 1n))
    })
  )
  expect(sums.toSorted((a, b) => Number(a - b))).toEqual(Array.from({ length: 40 }, (_, i) => BigInt(i + 1)))
})

test("each addition counts as one open write, and only the limit on those refuses it", async () => {
  await using world = await virtualStore()
  const writes = new WriteQueue(world.clock)
  const adder = new Adder(world.store, writes)
  const add = (key: string) => adder.add([key], 1n, undefined, undefined)
  const additions = 70_000
  // These stand for other open writes, and keep no memory.
  const endless = { finally: () => {} } as Promise<void>
  for (let i = 0; i < openWritesMax - additions - 2; i++) void writes.track("writes", () => endless)
  const calls = [add("a"), add("b"), ...Array.from({ length: additions }, () => add("visits"))]
  for (const refused of await Promise.all([add("visits"), add("c")].map((call) => call.catch((error) => error)))) {
    expect(refused).toBeInstanceOf(KvError)
    expect(refused).toMatchObject({ reason: "unavailable", code: "too-many-calls" })
  }
  expect((await Promise.all(calls)).at(-1)).toBe(BigInt(additions))
  expect(await add("c")).toBe(1n)
})

test("an addition with a TTL finds the expiry that an older package has left, also in a batch that began without a TTL", async () => {
  await using world = await virtualStore()
  const db = world.process()
  await db.add(["visits"], 5n, { ttl: "1s" })
  // A package that knows no TTL writes the value back without its mark.
  await world.store.transaction((txn) => txn.put(storedKey(["visits"], "counter"), encodeValue(6n)))
  await db.close()
  await world.clock.pause(1_500)
  // The snapshot holds the batch back until all three calls have joined it.
  const writes = new WriteQueue(world.clock)
  const adder = new Adder(world.store, writes)
  writes.onSnapshot(world.store.snapshot().timestamp())
  const all = [undefined, { ttl: "1s" as const }, undefined].map((options) =>
    adder.add(["visits"], 1n, options, undefined)
  )
  expect(await Promise.all(all)).toEqual([1n, 2n, 3n])
})

notOnTikv("it opens an embedded store")(
  "calls that are written together fail together, and later ones go on",
  async () => {
    const store = await openStore({})
    let failures = 0
    const transaction: typeof store.transaction = (body, options) =>
      failures-- > 0 ? Promise.reject(new Error("no disk")) : store.transaction(body, options)
    const db = makeDatabase({ ...store, transaction }, { leaseMs: 100, onEvent: () => {} })
    failures = 2
    const results = await Promise.allSettled([1n, 2n, 3n].map((amount) => db.add(["visits"], amount)))
    expect(results.map(({ status }) => status)).toEqual(["rejected", "rejected", "rejected"])
    for (const { reason } of results) expect(reason.message).toBe("no disk")
    expect(await db.add(["visits"], 4n)).toBe(4n)
    await db.close()
  }
)
