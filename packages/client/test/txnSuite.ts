/** What transactions promise, tested for every implementation of Kv. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { toText } from "../src/contract/Bytes.ts"
import { KvError } from "../src/contract/KvError.ts"
import type { Kv } from "../src/facade/Kv.ts"
import { bytes } from "./FakeCluster.ts"
import type { Opened } from "./kvSuite.ts"

export const txnSuite = (name: string, open: () => Promise<Opened>): void => {
  describe(`${name}, transactions`, () => {
    let kv: Kv
    let opened: Opened
    beforeEach(async () => {
      opened = await open()
      kv = opened.kv
    })
    afterEach(async () => {
      await kv.close()
      await opened.cleanUp()
    })
    const fill = (entries: Readonly<Record<string, string>>) =>
      kv.transaction((tx) => {
        for (const [key, value] of Object.entries(entries)) tx.put(key, value)
      })
    const all = async (options = {}) => {
      const found: Array<string> = []
      for await (const [key, value] of kv.snapshot().scan(options).strings()) found.push(`${key}=${value}`)
      return found
    }
    const failure = async (promise: Promise<unknown>): Promise<KvError> => {
      const error = await promise.then(
        () => undefined,
        (reason: unknown) => reason
      )
      if (error instanceof KvError) return error
      throw new Error(`expected a KvError, found ${error}`)
    }

    test("writes happen together, and the transaction sees them before", async () => {
      const result = await kv.transaction(async (tx) => {
        tx.put("a", "1")
        tx.put("b", "2")
        tx.delete("a")
        expect(await tx.get("a")).toBeUndefined()
        expect(await tx.getString("b")).toBe("2")
        expect(await tx.getMany(["a", "b", "c"])).toEqual([undefined, bytes("2"), undefined])
        expect(await kv.snapshot().get("b")).toBeUndefined()
        return "done"
      })
      expect(result).toBe("done")
      expect(await all()).toEqual(["b=2"])
    })

    test("an error of the body writes nothing and is passed on unchanged", async () => {
      const mine = new RangeError("mine")
      await expect(
        kv.transaction(async (tx) => {
          await tx.getForUpdate("a")
          tx.put("a", "1")
          throw mine
        })
      ).rejects.toBe(mine)
      expect(await all()).toEqual([])
      // The lock is gone as well.
      await kv.transaction((tx) => tx.getForUpdate("a"))
    })

    test("a snapshot does not change, and can be opened again by its timestamp", async () => {
      await fill({ a: "old", b: "old" })
      const before = kv.snapshot()
      const timestamp = await before.timestamp()
      await fill({ a: "new", c: "new" })
      for (const snapshot of [before, kv.snapshot({ timestamp })]) {
        expect(await snapshot.getString("a")).toBe("old")
        expect(await snapshot.getMany(["b", "c"])).toEqual([bytes("old"), undefined])
      }
      expect(await all()).toEqual(["a=new", "b=old", "c=new"])
    })

    test("scans in both directions, with bounds, and with the transaction's own writes", async () => {
      await fill(Object.fromEntries(["a", "b", "c", "d", "e"].map((key) => [key, key])))
      expect(await all({ start: "b", end: "e", limit: 2 })).toEqual(["b=b", "c=c"])
      expect(await all({ reverse: true, end: "d" })).toEqual(["c=c", "b=b", "a=a"])
      await kv.transaction(async (tx) => {
        tx.delete("a")
        tx.put("bb", "new")
        tx.put("f", "new")
        const read = async (options: object) =>
          (await tx.scan(options).toArray()).map(([key]) => new TextDecoder().decode(key)).join(" ")
        expect(await read({})).toBe("b bb c d e f")
        expect(await read({ limit: 3 })).toBe("b bb c")
        expect(await read({ reverse: true, limit: 2 })).toBe("f e")
        expect(await read({ prefix: "b", keysOnly: true })).toBe("b bb")
      })
    })

    test("a scan sees what the transaction has written since its last scan", async () => {
      await fill({ b: "0", d: "0" })
      await kv.transaction(async (tx) => {
        const seen = async () =>
          (await tx.scan({ start: "b", end: "e" }).toArray()).map((entry) => entry.map(toText).join("="))
        tx.put("d", "1")
        expect(await seen()).toEqual(["b=0", "d=1"])
        for (const key of ["e", "c", "a", "d"]) tx.put(key, "2")
        tx.delete("b")
        expect(await seen()).toEqual(["c=2", "d=2"])
      })
    })

    test("counters that many callers increment lose nothing", async () => {
      await fill({ n: "0" })
      await Promise.all(
        Array.from({ length: 20 }, () =>
          kv.transaction(async (tx) => tx.put("n", String(Number(await tx.getString("n")) + 1)))
        )
      )
      await Promise.all(
        Array.from({ length: 20 }, () =>
          kv.transaction(async (tx) => {
            const value = await tx.getForUpdate("n")
            tx.put("n", String(Number(new TextDecoder().decode(value)) + 1))
          })
        )
      )
      expect(await kv.snapshot().getString("n")).toBe("40")
    })

    test("a conflict names the key, when there is no attempt left", async () => {
      await fill({ a: "1" })
      const error = await failure(
        kv.transaction(
          async (tx) => {
            await tx.get("a")
            await fill({ a: "2" })
            tx.put("a", "3")
          },
          { attempts: 1 }
        )
      )
      expect(error.reason).toBe("conflict")
      expect(error.key).toEqual(bytes("a"))
      expect(await all()).toEqual(["a=2"])
    })

    test("an insert fails if the key exists, also if it was deleted meanwhile it succeeds", async () => {
      await fill({ a: "1" })
      const error = await failure(kv.transaction((tx) => tx.insert("a", "2")))
      expect(error.reason).toBe("exists")
      expect(error.key).toEqual(bytes("a"))
      await kv.transaction((tx) => tx.delete("a"))
      await kv.transaction((tx) => tx.insert("a", "3"))
      expect(await all()).toEqual(["a=3"])
    })

    test("an insert of a locked key fails if the key exists, in either order", async () => {
      await fill({ a: "1" })
      const lockFirst = kv.transaction(async (tx) => {
        await tx.lock(["a", "b"])
        tx.insert("b", "2")
        tx.insert("a", "2")
      })
      expect((await failure(lockFirst)).reason).toBe("exists")
      const insertFirst = kv.transaction(async (tx) => {
        tx.insert("a", "3")
        await tx.getForUpdate("a")
      })
      expect((await failure(insertFirst)).reason).toBe("exists")
      expect(await all()).toEqual(["a=1"])
    })

    test("a lock after the write does not hide what another transaction has written before", async () => {
      await fill({ a: "1" })
      let attempts = 0
      await kv.transaction(async (tx) => {
        tx.put("a", `${await tx.getString("a")}+`)
        if (++attempts === 1) await fill({ a: "2" })
        await tx.lock(["a"])
        tx.put("a", `${await tx.getString("a")}+`)
      })
      expect(await all()).toEqual(["a=2++"])
      expect(attempts).toBe(2)
    })

    test("write skew is possible only with snapshot isolation and without locks", async () => {
      const leave = async (isLocking: boolean, options?: { isolation: "snapshot" }) => {
        await fill({ "oncall/ada": "yes", "oncall/bob": "yes" })
        let started = 0
        const off = (me: string, other: string) =>
          kv.transaction(async (tx) => {
            if (isLocking) await tx.lock(["oncall/ada", "oncall/bob"])
            const isOtherOn = (await tx.getString(`oncall/${other}`)) === "yes"
            if (!isLocking) {
              // Both have read before one of them commits.
              started++
              while (started < 2) await new Promise((resolve) => setImmediate(resolve))
            }
            if (isOtherOn) tx.put(`oncall/${me}`, "no")
          }, options)
        await Promise.all([off("ada", "bob"), off("bob", "ada")])
        return (await all({ prefix: "oncall/" })).filter((entry) => entry.endsWith("yes")).length
      }
      expect(await leave(false)).toBe(1)
      expect(await leave(false, { isolation: "snapshot" })).toBe(0)
      expect(await leave(true, { isolation: "snapshot" })).toBe(1)
    })

    test("two transactions in a deadlock both finish", async () => {
      await fill({ a: "0", b: "0" })
      const add = (first: string, second: string) =>
        kv.transaction(async (tx) => {
          for (const key of [first, second]) {
            const value = Number(new TextDecoder().decode(await tx.getForUpdate(key)))
            tx.put(key, String(value + 1))
          }
        })
      await Promise.all([add("a", "b"), add("b", "a"), add("a", "b"), add("b", "a")])
      expect(await all()).toEqual(["a=4", "b=4"])
    })

    test("a limit of the commit that has passed is renewed, or the transaction runs again", async () => {
      const limited = async (renewals: ReadonlyArray<bigint>) => {
        let attempts = 0
        await kv.transaction(async (tx) => {
          const timestamp = await tx.timestamp()
          const renewal = renewals[attempts++]
          if (renewal !== undefined) tx.limitCommit({ timestamp, renew: async () => timestamp + renewal })
          tx.put("a", String(attempts))
        })
        return [attempts, await kv.snapshot().getString("a")]
      }
      const hour = 3_600_000n << 18n
      expect(await limited([hour])).toEqual([1, "1"])
      expect(await limited([0n, 0n])).toEqual([3, "3"])
      const broken = kv.transaction(
        (tx) => {
          tx.put("a", "broken")
          tx.limitCommit({ timestamp: 1n, renew: () => Promise.reject(new Error("no renewal")) })
        },
        { attempts: 1 }
      )
      expect((await failure(broken)).message).toContain("no renewal")
      expect(await kv.snapshot().getString("a")).toBe("3")
    })

    test("wrong arguments, and a transaction that is used after its end", async () => {
      let kept: { get: (key: string) => Promise<unknown>; put: (key: string, value: string) => void } | undefined
      await kv.transaction((tx) => {
        kept = tx
        expect(() => tx.put("", "x")).toThrow(KvError)
      })
      expect((await failure(kept?.get("a") ?? Promise.resolve())).message).toContain("await")
      expect(() => kept?.put("a", "1")).toThrow("await")
      expect((await failure(kv.transaction(() => 1, { attempts: 0 }))).reason).toBe("invalid-argument")
    })

    test("garbage collection ends old transactions and keeps what later reads can see", async () => {
      await fill({ a: "1" })
      let isCollected = false
      await kv.transaction(async (tx) => {
        const value = await tx.getForUpdate("a")
        if (!isCollected) {
          isCollected = true
          await kv.collectGarbage({ historyMs: 0 })
        }
        tx.put("a", `${new TextDecoder().decode(value)}+`)
      })
      const timestamp = await kv.collectGarbage({ historyMs: 0 })
      expect(await kv.snapshot().getString("a")).toBe("1+")
      // The safe point is the start of a millisecond, in which the transaction may have committed.
      expect(await kv.snapshot({ timestamp }).getString("a")).toMatch(/^1\+?$/)
      expect(await kv.collectGarbage({ historyMs: 60_000 })).toBeGreaterThanOrEqual(timestamp)
    })

    test("large transactions over many keys and large values", async () => {
      const value = "v".repeat(1_000)
      await kv.transaction((tx) => {
        for (let i = 0; i < 3_000; i++) tx.put(`many/${String(i).padStart(5, "0")}`, value)
        tx.put("large", "x".repeat(2_000_000))
      })
      expect((await kv.snapshot().scan({ prefix: "many/", keysOnly: true }).toArray()).length).toBe(3_000)
      expect((await kv.snapshot().get("large"))?.length).toBe(2_000_000)
    })
  })
}
