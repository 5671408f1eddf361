import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { withRead } from "@reefkv/client"
import { kvrpcpb, services } from "@reefkv/wire"
import * as fc from "fast-check"
import { notOnTikv } from "../../../../tests/product/tikv/target.ts"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import {
  collection,
  type Database,
  type DatabaseSnapshot,
  KvError,
  open,
  queue,
  unchecked
} from "../../../reefkv/src/index.ts"
import { advanceClock } from "../../../reefkv/src/testing.ts"
import { packKey } from "../../src/format/key.ts"
import { readsMax } from "../../src/live/Dependencies.ts"
import { recentChangesMax } from "../../src/live/Feed.ts"
import { RangeIndex } from "../../src/live/RangeIndex.ts"
import { slotHoldMs, slotsMax, waitMsMax } from "../../src/live/Runs.ts"

const scores = collection("scores", { key: [String], value: unchecked(), index: ["points"] })
const plain = collection("plain", { key: [Number], value: unchecked() })
const users = collection("users", { key: [Number], value: unchecked() })

const withDeletions = notOnTikv("its feed skips range deletions")

let world: VirtualStore
/** The process with the live queries, and another one that writes. */
let db: Database
let other: Database
/** The signals of the watches that `db` has started, and the number of its snapshots that hold their versions. */
let watches: Array<AbortSignal>
let holds: number
/** If set, the next watch starts at this revision, and reads fail with this error. */
let nextSince: bigint | undefined
let readError: KvError | undefined

const start = async () => {
  world = await virtualStore()
  watches = []
  holds = 0
  nextSince = undefined
  readError = undefined
  const watch = (options) => {
    watches.push(options.signal)
    const since = nextSince ?? options.since
    nextSince = undefined
    return world.store.watch({ ...options, since })
  }
  const snapshot = (options) => {
    const real = world.store.snapshot(options)
    const hold = () => {
      holds += 1
      return { release: () => holds-- }
    }
    if (readError === undefined) return { ...real, hold }
    return withRead({ ...real, hold }, (_, done) => void done(readError))
  }
  db = world.process({}, { watch, snapshot })
  other = world.process()
}
const settle = (ms = 50) => world.clock.pause(ms)
const openWatches = () => watches.filter((signal) => !signal.aborted).length
const iteratorOf = (query, options) => db.live(query, options)[Symbol.asyncIterator]()

/** Reads all results as they come. */
const follow = (query, options) => {
  const seen = { results: [], runs: 0, error: undefined, hasEnded: false }
  const counted = (q) => {
    seen.runs += 1
    return query(q)
  }
  const read = async () => {
    for await (const result of db.live(counted, options)) seen.results.push(result)
  }
  read()
    .catch((error) => {
      seen.error = error
    })
    .finally(() => {
      seen.hasEnded = true
    })
  return seen
}
/** Does each step when the queries have caught up with the one before. */
const steps = async (...all) => {
  await settle()
  for (const step of all) {
    await step()
    await settle()
  }
}
const score = (name, points, options) => () => other.in(scores).put([name], { points }, options)
const put = (id, value, options) => () => other.in(plain).put([id], value, options)
const top =
  (limit, from = scores) =>
  async (q) =>
    (await q.in(from).listBy("points", { reverse: true, limit }).toArray()).map(([[name]]) => name).join()
const idsIn = (options) => async (q) => (await q.in(plain).list(options).toArray()).map(([[id]]) => id)

describe("on virtual time", () => {
  beforeEach(start)
  afterEach(() => world.close())

  describe("results", () => {
    test("the top of an index stays current, and a row far below it causes no run", async () => {
      await steps(score("a", 10), score("b", 20), score("c", 30))
      const seen = follow(top(2))
      await steps(score("d", 1), score("d", 2))
      expect(seen).toMatchObject({ results: ["c,b"], runs: 1 })
      await steps(score("d", 25), () => other.in(scores).delete("c"), score("a", 99))
      expect(seen.results).toEqual(["c,b", "c,d", "d,b", "a,d"])
    })

    test("a join follows the rows of its last run, and never sees half of a transaction", async () => {
      const both = (user, name) => () =>
        other.transaction(async (tx) => {
          await tx.in(plain).put([1], user)
          await tx.in(users).put([user], name)
        })
      const seen = follow(async (q) => {
        const user = await q.in(plain).get(1)
        return user === undefined ? "none" : `${user} ${await q.in(users).get(user)}`
      })
      await steps(both(7, "Ada"), () => other.in(users).put([7], "Ada L."), both(8, "Bob"))
      const { runs } = seen
      await steps(() => other.in(users).put([7], "not joined"))
      expect(seen).toMatchObject({ runs, results: ["none", "7 Ada", "7 Ada L.", "8 Bob"] })
      expect(openWatches()).toBe(2)
      await steps(() => other.in(plain).delete(1))
      expect(openWatches()).toBe(1)
    })

    test("absent keys, empty ranges, counts, unique keys and clear", async () => {
      const mails = collection("mails", { key: [Number], value: unchecked(), unique: ["mail"] })
      const many = follow((q) => q.in(plain).getMany([[1], [2]]))
      const count = follow((q) => q.in(plain).count({ from: [2] }))
      const unique = follow(async (q) => (await q.in(mails).getBy("mail", "a@b"))?.[0])
      await steps(put(2, "x"), put(3, "y"), () => other.in(mails).put([5], { mail: "a@b" }))
      await steps(
        () => other.in(plain).clear(),
        () => other.in(mails).clear()
      )
      expect(many.results).toEqual([
        [undefined, undefined],
        [undefined, "x"],
        [undefined, undefined]
      ])
      expect(count.results).toEqual([0, 1, 2, 0])
      expect(unique.results).toEqual([undefined, [5], undefined])
    })

    test("a list with a limit depends on its range up to its last row, in both directions", async () => {
      await other.in(plain).putMany([10, 20, 30, 40, 50].map((id) => [[id], 0]))
      const first = follow(idsIn({ limit: 1 }))
      // A query runs again if a later one has started the watch meanwhile.
      await settle()
      const last = follow(idsIn({ limit: 1, reverse: true }))
      await steps(put(30, 1))
      expect([first.runs, last.runs]).toEqual([1, 1])
      await steps(put(5, 0), put(55, 0))
      expect([first.results, last.results]).toEqual([
        [[10], [5]],
        [[50], [55]]
      ])
    })

    test("a loop that leaves a long list early depends on the rows that it has read", async () => {
      await other.in(plain).putMany(Array.from({ length: 600 }, (_, id) => [[id], 0]))
      const seen = follow(async (q) => {
        for await (const [, value] of q.in(plain).list()) return value
      })
      await steps(put(599, 1), put(0, 2))
      expect(seen).toMatchObject({ results: [0, 2], runs: 2 })
    })

    test("counters share one watch, and expire", async () => {
      const seen = follow(async (q) => [await q.total(["a"]), await q.total(["b", 1])].join())
      await steps(
        () => other.add(["a"], 2n),
        () => other.add(["b", 1], 3n, { ttl: "1s" }),
        () => other.add(["c"], 1n)
      )
      expect(seen).toMatchObject({ results: ["0,0", "2,0", "2,3"], runs: 3 })
      await settle(1_000)
      expect([seen.results.at(-1), watches.length]).toEqual(["2,0", 1])
    })

    test("rows leave the result when they expire, before any process deletes them", async () => {
      await steps(score("a", 1, { ttl: "900ms" }), put(1, 0, { ttl: "500ms" }), put(2, 0, { ttl: "1s" }))
      const [list, index, one] = [follow(idsIn()), follow(top(5)), follow((q) => q.in(plain).get(1))]
      await settle(300)
      expect(list.results).toEqual([[1, 2]])
      const { runs } = list
      await settle(800)
      expect([list.results, index.results, one.results]).toEqual([
        [[1, 2], [2], []],
        ["a", ""],
        [0, undefined]
      ])
      expect(list.runs - runs).toBe(2)
    })

    test("an equal result is not repeated, even if the reader has changed its copy", async () => {
      await put(1, "a")()
      const iterator = iteratorOf(idsIn())
      ;(await iterator.next()).value.push("mine")
      const next = iterator.next()
      await steps(put(1, "b"), put(2, "c"))
      expect((await next).value).toEqual([1, 2])
    })

    test("a slow reader skips states, causes no runs, and holds no old versions", async () => {
      let runs = 0
      const iterator = iteratorOf((q) => {
        runs += 1
        return q.in(plain).get(1)
      })
      await iterator.next()
      await steps(put(1, 1), put(1, 2), put(1, 3))
      expect([runs, holds]).toEqual([1, 0])
      expect([(await iterator.next()).value, runs, holds]).toEqual([3, 2, 0])
    })

    test("a query that reads more keys than the bound depends on the whole collection", async () => {
      const keys = Array.from({ length: readsMax + 2 }, (_, id) => [id])
      const seen = follow(async (q) => (await q.in(plain).getMany(keys)).filter(Boolean))
      await steps(put(0, "first"), put(readsMax + 1, "last"), put(-1, "outside"))
      expect(seen).toMatchObject({ results: [[], ["first"], ["first", "last"]], runs: 4 })
    })
  })

  describe("changes during a run", () => {
    /** The first run reads row 1, and then waits until `during` has happened. */
    const interrupted = async (during) => {
      const gate = Promise.withResolvers()
      const seen = follow(async (q) => {
        const value = await q.in(plain).get(1)
        await gate.promise
        return value
      })
      await settle()
      expect(holds).toBe(1)
      await steps(during, gate.resolve)
      return seen
    }

    test("are found by a watch that starts after the run", async () => {
      expect((await interrupted(put(1, "new"))).results).toEqual([undefined, "new"])
    })

    test("are found among the recent changes of a shared watch", async () => {
      follow((q) => q.in(plain).get(9))
      expect((await interrupted(put(1, "new"))).results).toEqual([undefined, "new"])
    })

    test("cause no run if they are outside its reads", async () => {
      follow((q) => q.in(plain).get(9))
      expect((await interrupted(put(2, "new"))).runs).toBe(1)
    })

    test("are not lost if the shared watch has started after the snapshot", async () => {
      const seen = await interrupted(async () => {
        await put(1, "new")()
        follow((q) => q.in(plain).get(9))
      })
      expect(seen.results).toEqual([undefined, "new"])
    })

    test("are not lost if their commit has the next timestamp after the snapshot, and further changes", async () => {
      await put(0, "first")()
      const watch = other.in(plain).watch()
      await watch.ready
      await other.in(plain).putMany([1, 2].map((id) => [[id], "new"]))
      // The first change of a commit has the timestamp before that commit as its revision.
      const justBefore = []
      for await (const { revision } of watch) if (justBefore.push({ timestamp: revision })) break
      const snapshot = (options) => world.store.snapshot(options && { ...options, ...justBefore.pop() })
      db = world.process({}, { snapshot })
      const seen = follow((q) => q.in(plain).get(1))
      await settle()
      expect(seen.results).toEqual([undefined, "new"])
    })

    test("are not lost if there are more than the watch keeps", async () => {
      follow((q) => q.in(plain).get(-1))
      const seen = await interrupted(async () => {
        await put(1, "new")()
        await other.in(plain).putMany(Array.from({ length: recentChangesMax }, (_, i) => [[i + 2], 0]))
      })
      expect(seen.results).toEqual([undefined, "new"])
    })
  })

  describe("changes of the schema", () => {
    const unindexed = collection("scores", { key: [String], value: unchecked() })

    test("a search stays current while its index is being filled, and then uses it", async () => {
      await other.in(unindexed).putMany([
        [["a"], { points: 1 }],
        [["b"], { points: 2 }],
        [["c"], { points: 3 }]
      ])
      const seen = follow(top(1))
      const write = (name, points) => () => other.in(unindexed).put([name], { points })
      await steps(
        write("d", 4),
        write("e", 5),
        () => db.indexed(scores),
        () => settle(1_000),
        write("f", 6)
      )
      const { runs } = seen
      await steps(write("a", 0))
      expect(seen).toMatchObject({ results: ["c", "d", "e", "f"], runs })
    })

    test("a search stays current when its index is dropped, also if it has no entries", async () => {
      await other.indexed(scores)
      // This search leaves a lease on the index, which the live query must not rely on.
      await db.in(scores).listBy("points").toArray()
      const seen = follow(top(1))
      await steps(
        () => other.dropIndex(unindexed, "points"),
        () => other.in(unindexed).put(["a"], { points: 1 })
      )
      expect(seen.results).toEqual(["", "a"])
    })

    test("a migration repeats no result, and fails the query of the older program", async () => {
      const migrations = [(points) => ({ points })]
      const newer = collection("plain", { key: [Number], value: unchecked(), migrations })
      await put(1, 5)()
      const [before, after] = [follow((q) => q.in(plain).get(1)), follow((q) => q.in(newer).get(1))]
      await steps(
        () => other.upgrade(newer),
        () => other.in(newer).put([1], { points: 6 })
      )
      expect(after.results).toEqual([{ points: 5 }, { points: 6 }])
      expect(before).toMatchObject({ results: [5], error: { reason: "other-shape" } })
    })
  })

  describe("many queries", () => {
    test("a thousand share one watch, and a put runs only the query that it concerns", async () => {
      const all = Array.from({ length: 1_000 }, (_, id) => follow((q) => q.in(plain).get(id)))
      const runs = () => all.reduce((sum, seen) => sum + seen.runs, 0)
      await settle()
      const before = runs()
      await steps(put(500, "x"))
      expect([runs() - before, all[500].results, watches.length]).toEqual([1, [undefined, "x"], 1])
    })

    test("runs take turns, and those that hang neither stop the others nor wait for ever", async () => {
      const hanging = Array.from({ length: slotsMax }, () => follow(() => new Promise(() => {})))
      const last = follow(() => "done")
      await settle()
      expect(last.runs).toBe(0)
      await settle(slotHoldMs)
      expect(last.results).toEqual(["done"])
      await settle(waitMsMax)
      expect(hanging[0].error.message).toBe("live: the query has waited 60 s for something other than its reads")
      expect(holds).toBe(0)
    })
  })

  describe("the end of a loop", () => {
    test("break and abort end the watch with its last query", async () => {
      const stop = new AbortController()
      const seen = follow(idsIn(), { signal: stop.signal })
      for await (const _ of db.live(idsIn())) break
      await settle()
      expect(openWatches()).toBe(1)
      await steps(() => stop.abort())
      expect([seen.hasEnded, seen.error, openWatches()]).toEqual([true, undefined, 0])
      const never = follow(idsIn(), { signal: stop.signal })
      await settle()
      expect(never).toMatchObject({ runs: 0, hasEnded: true })
    })

    test("an abort during a run releases its snapshot at once", async () => {
      const stop = new AbortController()
      const seen = follow(() => new Promise(() => {}), { signal: stop.signal })
      await steps(() => stop.abort())
      expect([seen.hasEnded, holds]).toEqual([true, 0])
    })

    test("calls of next that overlap get one result each, and return ends those that wait", async () => {
      const iterator = iteratorOf(idsIn())
      const calls = [iterator.next(), iterator.next(), iterator.next()]
      await steps(put(1, 0), () => iterator.return())
      expect((await Promise.all(calls)).map(({ value }) => value)).toEqual([[], [1], undefined])
    })

    test("close fails waiting, running and later queries", async () => {
      const all = [follow(idsIn()), follow(() => new Promise(() => {}))]
      await steps(() => db.close())
      all.push(follow(idsIn()))
      await settle()
      expect(all.map(({ error }) => error.reason)).toEqual(["closed", "closed", "closed"])
      expect([openWatches(), holds]).toEqual([0, 0])
    })
  })

  describe("failures of the store", () => {
    const unavailable = new KvError({ reason: "unavailable", message: "no store answers" })

    test("after too-old the query runs again, with a new watch", async () => {
      await steps(put(1, "a"), put(1, "b"), () => other.raw.collectGarbage({ historyMs: 0 }))
      nextSince = 1n
      const seen = follow((q) => q.in(plain).get(1))
      await steps(put(1, "c"), () => settle(1_000), put(1, "d"))
      expect([seen.results, seen.error, watches.length]).toEqual([["b", "c", "d"], undefined, 2])
    })

    withDeletions("after a range deletion the query runs again, and goes on", async () => {
      const { pd, stores } = world.parts.at(-1)
      const known = await world.run(pd.allStores(Infinity))
      // An embedded store has API version V2, whose transactional keys begin with "x" and the keyspace.
      const [startKey, endKey] = [1, 2].map((id) => Buffer.concat([Buffer.from("x\0\0\0"), packKey(["plain", 0n, id])]))
      const row = kvrpcpb.UnsafeDestroyRangeRequest.create({ startKey, endKey })
      const destroy = () => world.run(stores.connected(known[0].id).call(services.Tikv.methods.UnsafeDestroyRange, row))
      await put(1, "a")()
      const seen = follow((q) => q.in(plain).get(1))
      const watched = Array.fromAsync(db.raw.watch({})).catch(({ cause, code }) => [code, cause])
      await steps(destroy, () => settle(2_000), put(1, "b"))
      expect(await watched).toEqual(["range-deleted", "range deletion"])
      expect([seen.results, seen.error]).toEqual([["a", undefined, "b"], undefined])
    })

    test("a later run waits for the store, also if the query catches the error; the first run fails", async () => {
      await put(1, "a")()
      const seen = follow((q) =>
        q
          .in(plain)
          .get(1)
          .catch(() => "fallback")
      )
      await settle()
      readError = unavailable
      const first = follow((q) => q.in(plain).get(1))
      await steps(put(1, "b"), () => settle(2_000))
      readError = undefined
      await settle(1_000)
      expect([seen.results, seen.error, first.error]).toEqual([["a", "b"], undefined, unavailable])
    })
  })

  describe("mistakes", () => {
    const errorOf = async (query) => {
      const seen = follow(query)
      await settle()
      expect([seen.results, openWatches(), holds]).toEqual([[], 0, 0])
      return seen.error
    }

    test("an error of a later run ends the loop with that error", async () => {
      const error = new Error("my own")
      const seen = follow(async (q) => {
        if ((await q.in(plain).get(1)) !== undefined) throw error
      })
      await steps(put(1, 0))
      expect([seen.error, openWatches()]).toEqual([error, 0])
    })

    test("a query that writes, or reads through db, is refused and writes nothing", async () => {
      const [table, mail] = [db.in(plain), db.in(queue("mail", { value: unchecked() }))]
      const mistakes = [
        ["calls put", (q) => q.in(plain).put([1], 0)],
        ["calls add", (q) => q.add(["a"], 1n)],
        ["uses db.in", () => db.in(plain).count()],
        ["uses db.add", () => db.add(["a"], 1n)],
        ["uses db.lock", () => db.lock(["a"], {}, () => {})],
        ["uses db.live", () => db.live(idsIn())],
        ["uses a transaction", () => db.transaction((tx) => tx.in(plain).put([1], 0))],
        ["uses a transaction", () => mail.send(1)],
        ["uses a write", (q) => q.total(["a"]).then(() => table.put([1], 0))],
        ["uses a read", () => table.get(1)],
        ["uses a read", () => db.total(["a"])],
        ["toArray()", (q) => q.in(plain).list()],
        ["all reads awaited", (q) => ({ count: q.in(plain).count() })]
      ]
      for (const [text, query] of mistakes) {
        expect(await errorOf(query)).toMatchObject({
          reason: "invalid-argument",
          message: expect.stringContaining(text)
        })
      }
      expect([await table.count(), await db.total(["a"])]).toEqual([0, 0n])
    })

    test("the loop may write, also while another query runs", async () => {
      follow(() => new Promise(() => {}))
      for await (const count of db.live((q) => q.in(plain).count())) {
        if (count === 3) break
        await db.in(plain).put([count], 0)
      }
      expect(await db.in(plain).count()).toBe(3)
    })

    test("a read after the end of the run is refused", async () => {
      let kept: DatabaseSnapshot
      await iteratorOf((q) => {
        kept = q
      }).next()
      await expect(kept.total(["a"])).rejects.toThrow("after its function had returned")
    })

    test("wrong arguments are refused at once", () => {
      expect(() => db.live("scores")).toThrow("live: the query must be a function, got string")
      expect(() => db.live(idsIn(), { since: 1n })).toThrow("unknown option since")
      expect(() => db.live(idsIn(), { signal: new AbortController() })).toThrow("signal must be an AbortSignal")
    })
  })
})

test("advanceClock expires the rows of a live query", async () => {
  await using db = await open()
  await db.in(plain).put([1], 0, { ttl: "1h" })
  const iterator = db.live(idsIn())[Symbol.asyncIterator]()
  expect((await iterator.next()).value).toEqual([1])
  advanceClock(db, "61m")
  expect((await iterator.next()).value).toEqual([])
})

test("RangeIndex finds the same ranges as a search through all of them", async () => {
  const key = fc.stringMatching(/^[a-d]{0,3}$/)
  const check = (ranges, keys) => {
    const index = new RangeIndex()
    const nodes = ranges.map(([start, end], i) => index.add({ start, end }, i))
    for (const [i, [, , isDeleted]] of ranges.entries()) if (isDeleted) index.delete(nodes[i])
    for (const key of keys) {
      const expected = ranges.flatMap(([start, end, isDeleted], i) =>
        !isDeleted && start <= key && key < end ? i : []
      )
      expect(index.ownersOf(key).sort((a, b) => a - b)).toEqual(expected)
    }
  }
  const ranges = fc.array(fc.tuple(key, key, fc.boolean()), { maxLength: 60, size: "max" })
  await fc.assert(fc.property(ranges, fc.array(key), check))
})
