import { expect, test } from "bun:test"
import { open as openStore } from "@reefkv/client"
import { makeDatabase } from "../src/database/Database.ts"
import { KvError } from "../src/index.ts"
import { notOnTikv } from "./tikv/target.ts"
import { virtualStore } from "./virtualStore.ts"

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

notOnTikv("it opens an embedded store")(
  "more calls than can wait are refused, and those before them are written",
  async () => {
    const store = await openStore()
    const { promise: isFree, resolve: free } = Promise.withResolvers<void>()
    const transaction: typeof store.transaction = (body, options) => isFree.then(() => store.transaction(body, options))
    const db = makeDatabase({ ...store, transaction }, { leaseMs: 100, onEvent: () => {} })
    const callsMax = 65_536
    const calls = Array.from({ length: callsMax }, () => db.add(["visits"], 1n))
    const refused: unknown = await db.add(["others"], 1n).catch((reason: unknown) => reason)
    expect(refused).toBeInstanceOf(KvError)
    expect(refused).toMatchObject({ reason: "unavailable", message: expect.stringContaining("calls are open already") })
    free()
    expect((await Promise.all(calls)).at(-1)).toBe(BigInt(callsMax))
    expect(await db.add(["others"], 1n)).toBe(1n)
    await db.close()
  }
)

notOnTikv("it opens an embedded store")(
  "calls that are written together fail together, and later ones go on",
  async () => {
    const store = await openStore()
    let failures = 0
    const transaction: typeof store.transaction = (body, options) =>
      failures-- > 0 ? Promise.reject(new Error("no disk")) : store.transaction(body, options)
    const db = makeDatabase({ ...store, transaction }, { leaseMs: 100, onEvent: () => {} })
    failures = 2
    const results = await Promise.allSettled([1n, 2n, 3n].map((amount) => db.add(["visits"], amount)))
    expect(results.map(({ status }) => status)).toEqual(["rejected", "rejected", "rejected"])
    expect(await db.add(["visits"], 4n)).toBe(4n)
    await db.close()
  }
)
