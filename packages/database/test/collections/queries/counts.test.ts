/** Counts are exact, and read no rows where the keys tell the number: with a store that counts, and with one of an older release. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { makeKv } from "@reefkv/client"
import { startsWith } from "@reefkv/wire"
import { z } from "zod"
import { isHunt } from "../../../../../scripts/sample.ts"
import { isOnTikv, notOnTikv } from "../../../../../tests/product/tikv/target.ts"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { caseOf } from "../../../../client/test/tikv/batched.ts"
import { clientsOfPart } from "../../../../embedded/src/inProcess/StorePart.ts"
import { collection, type Database, queue, unchecked } from "../../../../reefkv/src/index.ts"
import { directFor } from "../../../src/collections/queries/countKeys.ts"
import { makeDatabase } from "../../../src/database/makeDatabase.ts"
import { packKey } from "../../../src/format/key.ts"
import { expiryKey, join, rowsOf, tuplesWith } from "../../../src/format/layout.ts"
import { readsMax } from "../../../src/live/Dependencies.ts"
import { keyReadsOf } from "../../../src/store/read.ts"

const orders = collection("orders", {
  key: [Number],
  value: unchecked(),
  unique: ["number"],
  index: ["status", "tags[]"]
})
const others = collection("others", { key: [Number], value: unchecked() })
const inOneRegion = notOnTikv("it counts the requests to one region, and the front splits regions")
const orderOf = (id: number) => ({ number: id, status: id % 2 === 0 ? "paid" : "sent", tags: ["a", "b"] })
const ids = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i)

for (const kind of isOnTikv() ? ["TiKV"] : ["a store that counts", "an older store"]) {
  describe(kind, () => {
    let world: VirtualStore
    /** `db` sends its requests as to another process, and they are listed in `sent`. */
    let db: Database
    let store: ReturnType<typeof makeKv>
    let other: Database
    let sent: Array<{ case: string; value }>

    beforeEach(async () => {
      world = await virtualStore()
      sent = []
      const [part] = world.parts
      const observe = (connection) => {
        const inner = connection.lane()
        const lane = Object.create(inner)
        lane.send = (ticket) => {
          const { request } = ticket
          if (request.case === "scan" && kind === "an older store")
            Object.assign(request.value, { countLimit: 0, showsReadable: false })
          sent.push(request)
          inner.send(ticket)
        }
        return { ...connection, lane: () => lane }
      }
      const connected = (id) => observe(part.stores.connected(id))
      const stores = { ...part.stores, readNow: undefined, isEmbedded: false, connected }
      const clients = isOnTikv() ? world : await world.run(clientsOfPart({ ...part, stores }, {}))
      store = makeKv({ raw: clients.raw, txn: clients.txn }, async () => {})
      const every = (value, next, { method }) => {
        sent.push({ case: caseOf(method), value })
        return next(value)
      }
      world.front?.intercept({ calls: { every } })
      db = makeDatabase(store, { leaseMs: 100, onEvent: () => {}, clock: world.clock })
      other = world.process()
      await insert(ids(0, 100))
      // The first deletion of expired rows is over, and the next one is seconds away.
      await world.clock.pause(1_000)
    })
    afterEach(async () => {
      await db.close()
      await world.close()
    })

    const insert = async (some: ReadonlyArray<number>, options = {}) => {
      const before = sent.length
      await other.in(orders).putMany(
        some.map((id) => [[id], orderOf(id)]),
        options
      )
      // The front sees the requests of `other` too.
      if (isOnTikv()) sent.length = before
    }
    const expire = async (some: ReadonlyArray<number>) => {
      await insert(some, { ttl: "1ms" })
      await world.clock.pause(2)
    }
    /** The result, and how many rows of `orders` were asked for with their values. A scan of values counts as many. */
    const withCost = async (call: () => Promise<unknown>) => {
      sent.length = 0
      const result = await call()
      const isRow = (key) => startsWith(key, rowsOf("orders")) || startsWith(key.subarray(4), rowsOf("orders"))
      let rows = 0
      for (const { case: name, value } of sent) {
        if (name === "batchGet") rows += value.keys.filter(isRow).length
        if (name === "scan" && !value.keyOnly && isRow(value.startKey)) rows += Number.POSITIVE_INFINITY
      }
      return [result, rows]
    }
    const counts = async (scope) => {
      const table = scope.in(orders)
      return [
        await table.count(),
        await table.count({ from: [10], to: [20] }),
        await table.list({ limit: 30, reverse: true }).count(),
        await table.by("status", "paid").count(),
        await table.by("status", "paid", { limit: 5 }).count(),
        await table.listBy("number", { from: 5, to: 15 }).count()
      ]
    }

    test("rows and entries are counted without their values", async () => {
      expect(await withCost(() => counts(db))).toEqual([[100, 10, 30, 50, 5, 10], 0])
      expect(await db.in(orders).count({ from: [20], to: [10] })).toBe(0)
      expect(await db.in(orders).list({ limit: 0 }).count()).toBe(0)
    })

    test("an offset, keys and a total read only the rows of the page", async () => {
      const table = db.in(orders)
      const keys = (list: { keys(): Promise<Array<[number]>> }) => withCost(async () => (await list.keys()).flat())
      const window = { offset: 40, limit: 2 }
      expect(await keys(table.list(window))).toEqual([[40, 41], 0])
      expect(await keys(table.listBy("number", window))).toEqual([[40, 41], 0])
      expect(await keys(table.byAny("status", ["sent", "paid"], window))).toEqual([[40, 41], 0])
      for (const list of [table.listBy("status", window), table.byAny("status", ["sent", "paid"], window)]) {
        // One row more tells whether there is another page.
        expect(await withCost(async () => (await list.page({ total: true })).total)).toEqual([100, 3])
      }
    })

    inOneRegion("a long range takes one request, or one for each page of keys", async () => {
      await other.in(others).putMany(ids(0, 5_000).map((id) => [[id], id]))
      sent.length = 0
      expect(await db.in(others).count()).toBe(5_000)
      // One more looks for due expiry entries.
      expect(sent.filter((request) => request.case === "scan")).toHaveLength(kind === "an older store" ? 4 : 2)
    })

    test("a count with a limit skips entries", async () => {
      const keyOf = (id) => join(rowsOf("orders"), packKey([id]))
      const snapshot = store.snapshot()
      const after = async (skipped, reverse) => {
        const { rest } = await keyReadsOf(snapshot).count(tuplesWith(rowsOf("orders")), skipped, reverse)
        return rest && (await snapshot.scan({ ...rest, reverse, limit: 1 }).toArray())[0][0]
      }
      expect([await after(0, false), await after(40, false), await after(40, true), await after(101, false)]).toEqual([
        keyOf(0),
        keyOf(40),
        keyOf(59),
        undefined
      ])
    })

    test("a count continues at a cursor", async () => {
      for (const open of [
        (options) => db.in(orders).list(options),
        (options) => db.in(orders).listBy("status", options),
        (options) => db.in(orders).listBy("number", options)
      ]) {
        for (const reverse of [false, true]) {
          const first = open({ limit: 7, reverse })
          await first.toArray()
          expect(await open({ cursor: first.cursor, reverse }).count()).toBe(93)
        }
      }
    })

    test("expired rows are subtracted, and only they are read", async () => {
      await expire([0, 2, 11, 12, 99])
      await insert([50], { ttl: "1h" })
      expect(await withCost(() => db.in(orders).count())).toEqual([95, 5])
      expect(await counts(db)).toEqual([95, 8, 30, 47, 5, 8])
      expect(await db.in(orders).list({ limit: 98 }).count()).toBe(95)
    })

    test("a due entry does not count against a row that lives, or against an entry that an expired row has lost", async () => {
      await expire([2])
      await world.store.transaction((tx) => {
        for (const ms of [1, 2])
          for (const id of [2, 4, 1_000]) tx.put(expiryKey(ms, "orders", packKey([id])), packKey([id]))
        tx.delete(packKey(["orders", 1n, "status", "paid", 2]))
      })
      expect(await counts(db)).toEqual([99, 10, 30, 49, 5, 10])
    })

    test("the TTLs of another collection cost no rows, and a long backlog of them is not read to its end", async () => {
      const fill = (some, ttl) =>
        other.in(others).putMany(
          some.map((id) => [[id], id]),
          { ttl }
        )
      await fill(ids(0, 1_000), "1h")
      await fill(ids(1_000, 1_050), "1ms")
      await world.clock.pause(2)
      expect(await withCost(() => db.in(orders).count())).toEqual([100, 0])
      await fill(ids(2_000, 5_000), "1ms")
      await world.clock.pause(2)
      expect((await withCost(() => db.in(orders).count()))[0]).toBe(100)
      const asked = sent.filter(({ value }) => value.keyOnly && !value.countLimit && value.limit < 2_048)
      expect(asked.reduce((sum, { value }) => sum + value.limit, 0)).toBeLessThan(400)
    })

    test("a transaction counts its own writes", async () => {
      await expire([13])
      await db.transaction(async (tx) => {
        await tx.in(orders).deleteMany([[10], [11]])
        await tx.in(orders).put([200], orderOf(200), { ttl: "1h" })
        await tx.in(orders).put([13], { ...orderOf(13), status: "paid" })
        expect(await withCost(() => counts(tx))).toEqual([[99, 8, 30, 51, 5, 8], 0])
      })
    })

    test("the lock of a counter does not make a count read rows", () =>
      db.transaction(async (tx) => {
        await tx.add(["visits"], 1n)
        expect(await withCost(() => counts(tx))).toEqual([[100, 10, 30, 50, 5, 10], 0])
      }))

    test("a locked row that is newer than the snapshot is counted, and the entries of its indexes are not relied on", () =>
      store.transaction(async (txn) => {
        const range = tuplesWith(rowsOf("orders"))
        await txn.timestamp()
        await insert([100])
        await txn.lock([join(rowsOf("orders"), packKey([100]))])
        const view = txn.frozenView()
        expect((await keyReadsOf(view).count(range, 1_000, false)).count).toBe(101)
        const index = { field: "status", isUnique: false }
        expect(directFor(view, { collection: "orders", index, range, reverse: false })).toBeUndefined()
        view.release()
      }))

    test("an index on an array counts each row once", async () => {
      expect(await db.in(orders).listBy("tags[]").count()).toBe(100)
    })

    test("rows that get a value from a default are counted, before and after the index is ready", async () => {
      const value = z.object({ status: z.string(), kind: z.string().default("plain") })
      const newer = collection("orders", { key: [Number], value, index: ["kind"] })
      expect(await db.in(newer).by("kind", "plain").count()).toBe(100)
      await db.indexed(newer)
      await insert([100])
      expect(await db.in(newer).by("kind", "plain").count()).toBe(101)
    })

    inOneRegion("a queue counts its due messages without reading them", async () => {
      const mails = queue("mails", { value: unchecked() })
      for (const id of ids(0, 5)) await other.in(mails).send(id, id < 2 ? { delay: "1h" } : {})
      await world.clock.pause(2)
      sent.length = 0
      expect(await db.in(mails).counts()).toEqual({ waiting: 3, delayed: 2, running: 0, dead: 0 })
      expect(sent.filter((request) => request.case === "scan" && !request.value.keyOnly)).toHaveLength(1)
    })

    describe("a serializable transaction", () => {
      /** What each run has counted. `meanwhile` happens after the first count. */
      const runs = async (count, meanwhile: () => Promise<unknown>) => {
        const seen: Array<number> = []
        const body = async (tx) => {
          if (seen.push(await count(tx.in(orders))) === 1) await meanwhile()
          await tx.in(others).put([0], seen.at(-1))
        }
        await other.in(others).put([0], 0)
        await db.transaction(body, { isolation: "serializable" })
        return seen
      }
      const all = (table) => table.count()
      const paid = (table) => table.by("status", "paid").count()

      test("runs again after an insert or a delete in the range, also in an empty one", async () => {
        expect(await withCost(() => runs(all, () => insert([100])))).toEqual([[100, 101], 0])
        expect(await runs(paid, () => other.in(orders).delete(2))).toEqual([51, 50])
        const empty = (table) => table.count({ from: [500] })
        expect(await runs(empty, () => insert([500]))).toEqual([0, 1])
      })

      test("commits after writes that leave the number as it is, and after the expiry of other rows", async () => {
        expect(await runs(paid, () => insert([101]))).toEqual([50])
        const five = (table) => table.list({ limit: 5 }).count()
        expect(await runs(five, () => other.in(orders).delete(5))).toEqual([5])
        const expireOther = () =>
          other
            .in(others)
            .put([1], 1, { ttl: "1ms" })
            .then(() => world.clock.pause(2))
        expect(await runs(all, expireOther)).toEqual([100])
      })

      test("runs again if a counted row expires, also by a TTL that it gets after the count", async () => {
        await insert([2], { ttl: "50ms" })
        expect(await runs(all, () => world.clock.pause(60))).toEqual([100, 99])
        await insert([2])
        expect(await runs(paid, () => expire([4]))).toEqual([50, 49])
      })

      test("runs again after a phantom in a range with its own writes", async () => {
        const afterInsert = (table) => table.put([200], orderOf(200)).then(() => table.count())
        expect(await runs(afterInsert, () => insert([100]))).toEqual([101, 102])
      })
    })

    describe("a live query", () => {
      const follow = (count) => {
        const seen: Array<number> = []
        const results = db.live(async (q) => seen.push(await count(q.in(orders))))[Symbol.asyncIterator]()
        const after = async (step: () => Promise<unknown>) => {
          await step()
          await results.next()
          return seen.at(-1)
        }
        return { after, [Symbol.asyncDispose]: async () => void (await results.return()) }
      }

      test("runs again after a write in its range, and at an expiry", async () => {
        await using live = follow((table) => table.count())
        expect(await withCost(() => live.after(async () => {}))).toEqual([100, 0])
        expect(await live.after(() => insert([100], { ttl: "500ms" }))).toBe(101)
        expect(await live.after(() => world.clock.pause(600))).toBe(100)
      })

      for (const rows of kind === "an older store" && !isHunt ? [100] : [100, 2 * readsMax]) {
        test(`of ${rows / 2} entries of an index notices a TTL that a row gets`, async () => {
          await insert(ids(100, rows))
          await using live = follow((table) => table.by("status", "paid").count())
          expect(await withCost(() => live.after(async () => {}))).toEqual([rows / 2, rows === 100 ? 50 : 0])
          expect(await live.after(() => insert([2], { ttl: "500ms" }))).toBe(rows / 2)
          expect(await live.after(() => world.clock.pause(600))).toBe(rows / 2 - 1)
        }, 120_000)
      }
    })

    test("a search for one value of a unique index scans nothing", async () => {
      await db.in(orders).getBy("number", 1)
      sent.length = 0
      expect(await db.in(orders).getBy("number", 7)).toEqual([[7], orderOf(7)])
      expect(await db.in(orders).getBy("number", 700)).toBeUndefined()
      expect(sent.filter((request) => request.case === "scan")).toEqual([])
    })
  })
}
