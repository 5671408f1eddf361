/** What serializable transactions promise, tested for every implementation of Kv. */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "bun:test"
import { Effect, Stream } from "effect"
import { readSetBounds } from "../src/txn/reads/ReadSet.ts"
import type { Opened } from "./kvSuite.ts"

const serializable = { isolation: "serializable" } as const

const failureOf = (call) =>
  call.then(
    () => expect.unreachable(),
    (error) => error
  )

export const serializableSuite = (name: string, open: () => Promise<Opened>): void => {
  describe(`${name}, serializable transactions`, () => {
    let kv: Opened["kv"]
    let opened: Opened
    const bounds = { ...readSetBounds }
    const write = (entries) =>
      kv.transaction((tx) => {
        for (const [key, value] of Object.entries(entries)) value === null ? tx.delete(key) : tx.put(key, value)
      })
    beforeAll(async () => {
      opened = await open()
      kv = opened.kv
    }, 60_000)
    beforeEach(async () => {
      await kv.transaction(async (tx) => {
        for (const [key] of await tx.scan().toArray()) tx.delete(key)
      })
      await write({ k2: "2", k4: "4", k6: "6", k8: "8" })
    })
    afterEach(() => void Object.assign(readSetBounds, bounds))
    afterAll(async () => {
      await kv.close()
      await opened.cleanUp()
    })

    /** How often a function runs that calls `before` and `after`, if `changes` are committed between the two in its first run. */
    const runsWith = async (before, changes, after = (tx) => tx.put("out", "1"), options = serializable) => {
      let runs = 0
      const other = Promise.withResolvers()
      const written = other.promise.then(() => write(changes))
      await kv.transaction(async (tx) => {
        runs++
        await before(tx)
        other.resolve()
        await written
        await after(tx)
      }, options)
      return runs
    }
    const scan = (options) => (tx) => tx.scan({ prefix: "k", ...options }).toArray()
    const firstOnly = async (tx) => {
      for await (const _ of tx.scan({ prefix: "k" })) break
    }

    const cases = [
      ["a changed key", (tx) => tx.get("k2"), { k2: "x" }, 2],
      ["a deleted key", (tx) => tx.getString("k2"), { k2: null }, 2],
      ["an absent key", (tx) => tx.get("k3"), { k3: "x" }, 2],
      ["an absent key of a batch", (tx) => tx.getMany(["k2", "k3"]), { k3: "x" }, 2],
      ["another key", (tx) => tx.getMany(["k2", "k3"]), { k4: "x" }, 1],
      ["a new key in a range", scan({}), { k9: "x" }, 2],
      ["a deleted key in a range", scan({ reverse: true }), { k2: null }, 2],
      ["a changed value in a range", scan({}), { k4: "x" }, 2],
      ["a changed value in a range of keys only", scan({ keysOnly: true }), { k4: "x" }, 1],
      [
        "a value that a later scan has read",
        (tx) => scan({ keysOnly: true })(tx).then(() => scan({})(tx)),
        { k4: "x" },
        2
      ],
      ["an empty range", scan({ prefix: "m" }), { m1: "x" }, 2],
      ["a key before the limit", scan({ limit: 2 }), { k3: "x" }, 2],
      ["the key at the limit", scan({ limit: 2 }), { k4: "x" }, 2],
      ["a key behind the limit", scan({ limit: 2 }), { k5: "x" }, 1],
      ["a key before the limit, in reverse", scan({ limit: 2, reverse: true }), { k7: "x" }, 2],
      ["the key at the limit, in reverse", scan({ limit: 2, reverse: true }), { k6: "x" }, 2],
      ["a key behind the limit, in reverse", scan({ limit: 2, reverse: true }), { k5: "x" }, 1],
      ["a key behind the last one, if the limit is not reached", scan({ limit: 5 }), { k9: "x" }, 2],
      ["a key before an early break", firstOnly, { k1: "x" }, 2]
    ]
    for (const [what, read, changes, runs] of cases) {
      test(`${runs === 2 ? "a conflict" : "no conflict"} for ${what}`, async () => {
        expect(await runsWith(read, changes)).toBe(runs)
      })
    }

    test("only snapshot isolation allows write skew, and a transaction that only reads is never repeated", async () => {
      expect(await runsWith(scan({}), { k3: "x" }, undefined, {})).toBe(2)
      expect(await runsWith(scan({}), { k3: "y" }, undefined, { isolation: "snapshot" })).toBe(1)
      expect(await runsWith(scan({}), { k5: "x" }, scan({}))).toBe(1)
    })

    test("results that are too large to keep are read at both timestamps", async () => {
      readSetBounds.copiedBytesMax = 0
      const both = (tx) => Promise.all([tx.get("k8"), scan({ limit: 2 })(tx)])
      expect(await runsWith(both, { k6: "x" })).toBe(1)
      expect(await runsWith(both, { k8: "x" })).toBe(2)
      expect(await runsWith(both, { k3: "x" })).toBe(2)
    })

    test("a caller that changes the returned bytes neither causes nor hides a conflict", async () => {
      const overwriting = async (tx) => {
        for (const bytes of [await tx.get("k8"), ...(await scan({ limit: 1 })(tx)).flat()]) bytes.fill(120)
      }
      expect(await runsWith(overwriting, { k6: "x" })).toBe(1)
      expect(await runsWith(overwriting, { k8: "x" })).toBe(2)
    })

    test("a scan of several pages counts as a whole", async () => {
      await write(Object.fromEntries(Array.from({ length: 1_100 }, (_, i) => [`p${1_000 + i}`, "v"])))
      expect(await runsWith(scan({ prefix: "p" }), { p2050x: "x" })).toBe(2)
      expect(await runsWith(scan({ prefix: "p", limit: 600 }), { p1700x: "x" })).toBe(1)
    })

    test("a loop that takes the first key and deletes it depends on each gap that it has passed", async () => {
      const drain = async (tx) => {
        for (let i = 0; i < 3; i++) tx.delete((await scan({ limit: 1 })(tx))[0][0])
      }
      expect(await runsWith(drain, { k5: "x" })).toBe(2)
      await write({ k1: "1", k2: "2", k3: "3" })
      expect(await runsWith(drain, { k4: "x" })).toBe(1)
    })

    test("a read that is not awaited fails the transaction", async () => {
      for (const read of [(tx) => tx.getMany(["k2"]), (tx) => tx.getString("k2"), scan({})]) {
        let started: Promise<unknown>
        const startAndEnd = (tx) => {
          tx.put("out", "1")
          started = read(tx)
        }
        expect((await failureOf(kv.transaction(startAndEnd, serializable))).message).toContain("Await every call")
        await started
      }
      expect(await kv.snapshot().get("out")).toBeUndefined()
    })

    test("a key that was read and is then locked must be unchanged", async () => {
      const lockAndPut = async (tx) => tx.put("k2", await tx.getForUpdate("k2"))
      expect(await runsWith((tx) => tx.get("k2"), { k2: "x" }, lockAndPut)).toBe(2)
      expect(await runsWith(scan({}), { k2: "y" }, lockAndPut)).toBe(2)
    })

    test("a key that was locked first may be newer than the snapshot, also inside a range", async () => {
      const lockAndScan = async (tx) => {
        tx.put("k2", await tx.getForUpdate("k2"))
        await scan({})(tx)
      }
      expect(await runsWith((tx) => tx.timestamp(), { k2: "x" }, lockAndScan)).toBe(1)
    })

    test("a transaction that only locks does not return values of two moments", async () => {
      expect(
        await runsWith(
          (tx) => tx.get("k2"),
          { k2: "x", k4: "x" },
          (tx) => tx.getForUpdate("k4")
        )
      ).toBe(2)
    })

    test("an error that follows from values of two moments is not reported, and any other error is", async () => {
      await write({ k2: "same", k4: "same" })
      const comparing = async (tx) => {
        await tx.lock(["k4"])
        if ((await tx.getString("k2")) !== (await tx.getString("k4"))) throw new Error("they differ")
      }
      expect(await runsWith((tx) => tx.timestamp(), { k2: "x", k4: "x" }, comparing)).toBe(2)
      await write({ k2: "other" })
      expect(await failureOf(kv.transaction(comparing, serializable))).toEqual(new Error("they differ"))
      await kv.transaction((tx) => tx.lock(["k4"]), { timeoutMs: 2_000 })
    })

    test("the last attempt fails with the key that has changed, and leaves no lock", async () => {
      const once = runsWith(scan({}), { k3: "x" }, undefined, { ...serializable, attempts: 1 })
      expect(await failureOf(once)).toMatchObject({ reason: "conflict", message: expect.stringContaining("k3") })
      expect(await kv.snapshot({ timeoutMs: 2_000 }).get("out")).toBeUndefined()
    })

    test("a separate write into what the function has read is refused, instead of being repeated without end", async () => {
      let runs = 0
      const mistaken = kv.transaction(async (tx) => {
        await scan({})(tx)
        await write({ [`k9${runs++}`]: "x" })
        tx.put("out", "1")
      }, serializable)
      expect(await failureOf(mistaken)).toMatchObject({ reason: "invalid-argument" })
      expect(await kv.snapshot().scan({ prefix: "k9" }).toArray()).toHaveLength(1)
    })

    test("twenty bookings for three seats all end, with three rows, through the Effect client", async () => {
      const book = (guest) =>
        kv.txnClient.transaction(
          (txn) =>
            Effect.map(Stream.runCount(txn.scan({ prefix: "seat/" })), (taken) => {
              if (taken < 3) txn.put(`seat/${guest}`, "x")
            }),
          serializable
        )
      await Effect.runPromise(
        Effect.all(
          Array.from({ length: 20 }, (_, guest) => book(guest)),
          { concurrency: 20 }
        )
      )
      expect(await kv.snapshot().scan({ prefix: "seat/" }).toArray()).toHaveLength(3)
    })

    test("an unknown isolation is refused before the function runs", async () => {
      const message = 'isolation must be "snapshot" or "serializable", got "strict"'
      const refused = kv.transaction(() => expect.unreachable(), { isolation: "strict" })
      expect(await failureOf(refused)).toMatchObject({ reason: "invalid-argument", message })
    })

    test("a transaction that has read more than the bound writes nothing, but it may read", async () => {
      for (const lower of [{ readsMax: 2 }, { keyBytesMax: 5 }]) {
        Object.assign(readSetBounds, bounds, lower)
        const three = (tx) => tx.getMany(["k2", "k4", "k6"])
        expect(await kv.transaction(three, serializable)).toHaveLength(3)
        expect(
          await failureOf(kv.transaction((tx) => three(tx).then(() => tx.put("out", "1")), serializable))
        ).toMatchObject({
          reason: "invalid-argument",
          message: expect.stringContaining("has read too much for serializable isolation; nothing was written")
        })
      }
      expect(await kv.snapshot().get("out")).toBeUndefined()
    })
  })
}
