/** The options, cursors and writes of lists. The judge compares their answers with SQLite's. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { inspect } from "node:util"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, type FindOptions, type List, unchecked } from "../../../../reefkv/src/index.ts"
import { packKey } from "../../../src/format/key.ts"

interface Post {
  user: string
  at: number
  slug: string
  tags: Array<string>
}
const shape = { key: [Number], value: unchecked<Post>() } as const
const posts = collection("posts", { ...shape, unique: ["slug"], index: ["user", "at", ["user", "at"], "tags[]"] })
const postOf = (id: number): Post => ({ user: `u${id % 3}`, at: id, slug: `s${id}`, tags: ["a", `t${id % 2}`] })
const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i)
const ids = async (list: List<[number], unknown>) => (await list.keys()).flat()
const idsOf = ({ rows }: { rows: ReadonlyArray<readonly [[number], unknown]> }) => rows.map(([[id]]) => id)

let world: VirtualStore
let db: Database
const fill = (all: Array<number>, ttl?: "1s") =>
  db.in(posts).putMany(
    all.map((id) => [[id], postOf(id)] as const),
    ttl && { ttl }
  )
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
  await fill(range(0, 12))
})
afterEach(() => world.close())

describe("reads", () => {
  test("offset, keys and total leave out the expired rows, however many follow each other", async () => {
    await fill(range(12, 100))
    await fill([0, ...range(2, 50)], "1s")
    world.block(1_100)
    const table = db.in(posts)
    const alive = [1, ...range(50, 100)]
    const lists = [
      (options: FindOptions) => table.list(options),
      (options: FindOptions) => table.listBy("at", options),
      (options: FindOptions) => table.byAny("user", ["u0", "u1", "u2"], options)
    ]
    for (const list of lists) {
      for (const reverse of [false, true]) {
        for (const offset of [0, 1, 2, 49, 51, 60]) {
          const expected = (reverse ? alive.toReversed() : alive).slice(offset, offset + 2)
          const one = list({ offset, limit: 2, reverse })
          const page = await one.page({ total: true })
          expect([idsOf(page), page.total, await ids(one), await one.count()]).toEqual([
            expected,
            51,
            expected,
            expected.length
          ])
          expect(one.cursor).toBe(page.cursor)
        }
      }
    }
  })

  test("startsWith is right for every text, with and without a filled index", async () => {
    const texts = ["", "\0", "a", "a\0", "a\0b", "a\x01", "ab", "a\uffff", "a\uffffb", "a😀", "a\u{10ffff}z", "b"]
    const stored = { key: [Number, String], value: unchecked<{ text: string; n: number }>() } as const
    const words = collection("words", { ...stored, index: ["text"] })
    const unfilled = collection("words", { ...stored, index: [["n", "text"]] })
    await db.in(words).putMany(texts.map((text) => [[1, text], { text, n: 1 }] as const))
    for (const startsWith of texts) {
      const expected = texts.filter((text) => text.startsWith(startsWith)).map((text): [number, string] => [1, text])
      expect(
        await db
          .in(words)
          .list({ prefix: [1], startsWith })
          .keys()
      ).toEqual(expected)
      expect(await db.in(words).listBy("text", { startsWith }).keys()).toEqual(expected)
      expect(
        await db
          .in(unfilled)
          .listBy(["n", "text"], { prefix: [1], startsWith })
          .keys()
      ).toEqual(expected)
    }
  })

  test("startsWith and byAny follow ignoreCase and nulls", async () => {
    const value = unchecked<{ name?: string }>()
    const users = collection("users", { key: [Number], value, unique: [{ on: "name", ignoreCase: true, nulls: true }] })
    await db.in(users).putMany([{ name: "Straße" }, {}, { name: "ADA" }, {}].map((user, id) => [[id], user] as const))
    expect(await ids(db.in(users).listBy("name", { startsWith: "STRAS" }))).toEqual([0])
    const any = (cursor?: string) => db.in(users).byAny("name", ["ada", "Ada", null], { limit: 1, cursor })
    const first = await any().page({ total: true })
    const second = await any(first.cursor).page()
    expect([first.total, idsOf(first), idsOf(second), await ids(any(second.cursor))]).toEqual([3, [1], [2], [3]])
  })

  test("byAny finds each row once in an array, a compound index, and an index that is not filled", async () => {
    expect(await ids(db.in(posts).byAny("tags[]", new Set(["a", "t0"])))).toEqual(range(0, 12))
    expect(
      await ids(
        db.in(posts).byAny(
          ["user", "at"],
          [
            ["u1", 7],
            ["u2", 2],
            ["u2", 3]
          ]
        )
      )
    ).toEqual([2, 7])
    expect(await db.in(posts).byAny("user", []).page({ total: true })).toEqual({
      rows: [],
      cursor: undefined,
      total: 0
    })
    const unfilled = db.in(collection("posts", { ...shape, index: [["at", "slug"]] }))
    expect(
      await ids(
        unfilled.byAny(
          ["at", "slug"],
          [
            [3, "s3"],
            [9, "s9"]
          ],
          { reverse: true }
        )
      )
    ).toEqual([9, 3])
  })

  test("a long filtered scan lets the event loop turn", async () => {
    const plain = collection("plain", { key: [Number], value: unchecked<number>() })
    await db.in(plain).putMany(range(0, 3_000).map((id) => [[id], id] as const))
    let hasTurned = false
    const where = (value: number) => {
      if (value === 0) setImmediate(() => (hasTurned = true))
      return hasTurned
    }
    expect(await db.in(plain).list({ where }).first()).toBeDefined()
  })

  test("skipped and filtered rows count as read", async () => {
    const lists: Array<[FindOptions<[number], Post>, () => Promise<unknown>]> = [
      [{ offset: 5 }, () => db.in(posts).delete(1)],
      [{ where: ({ at }) => at > 8 }, () => db.in(posts).patch([2], { at: 20 })]
    ]
    for (const [options, write] of lists) {
      const live = db.live((q) => q.in(posts).list(options).first())[Symbol.asyncIterator]()
      const before = (await live.next()).value
      let runs = 0
      await db.transaction(
        async (tx) => {
          await tx.in(posts).list(options).first()
          if (++runs === 1) await world.process().in(posts).get(0).then(write)
          await tx.add(["runs"], 1n)
        },
        { isolation: "serializable" }
      )
      expect(runs).toBe(2)
      expect((await live.next()).value).not.toEqual(before)
      await live.return?.()
    }
  })

  test("bad options are refused", async () => {
    const table = db.in(posts)
    expect(() => table.list({ offset: -1 })).toThrow("offset must be a non-negative integer, got -1")
    expect(() => table.list({ startsWith: "a" })).toThrow("needs a string as part 1")
    expect(() => table.listBy("slug", { startsWith: "\ud83d" })).toThrow("lone surrogate")
    expect(() => table.listBy(["user", "at"], { prefix: ["a", 1], startsWith: "" })).toThrow("has no more")
    expect(() => table.byAny("at", range(0, 1_001))).toThrow("at most 1000 distinct values")
    // @ts-expect-error: a text is no list of values
    expect(() => table.byAny("user", "u1")).toThrow("needs an array of values")
    // @ts-expect-error: a field is missing
    expect(() => table.byAny(["user", "at"], [["u1"]])).toThrow("a value for each field")
    // @ts-expect-error: it must be synchronous
    expect(() => table.list({ where: async () => true })).toThrow("must be synchronous")
    // @ts-expect-error: it must be synchronous
    await expect(table.list({ where: () => Promise.reject(1) }).count()).rejects.toThrow("must be synchronous")
    // @ts-expect-error: it takes no key
    await expect(table.list().delete([1])).rejects.toThrow("takes no arguments")
    const cause = new Error("no")
    const where = ({ at }: Post) => {
      if (at === 3) throw cause
      return true
    }
    await expect(table.list({ where }).values()).rejects.toMatchObject({ key: [3], cause })
    expect(await ids(table.list({ where, limit: 2 }))).toEqual([0, 1])
  })
})

describe("cursors", () => {
  test("continue within bounds that have moved, after a row that is gone", async () => {
    const table = db.in(posts)
    const byKey = (await table.list({ from: [1], limit: 3 }).page()).cursor
    const { cursor } = JSON.parse(JSON.stringify(await table.listBy("at", { from: 1, limit: 3 }).page()))
    expect(cursor).toBe(encodeURIComponent(cursor))
    await table.delete(3)
    for (const [from, to, expected] of [
      [0, 6, [4, 5]],
      [5, 7, [5, 6]],
      [0, 2, []]
    ] as const) {
      expect(await ids(table.listBy("at", { from, to, cursor }))).toEqual([...expected])
      expect(idsOf(await table.list({ from: [from], to: [to], cursor: byKey }).page())).toEqual([...expected])
    }
    const back = (await table.listBy("at", { reverse: true, limit: 2 }).page()).cursor
    expect(await ids(table.listBy("at", { reverse: true, to: 8, limit: 2, offset: 1, cursor: back }))).toEqual([6, 5])
    expect(await ids(table.listBy("at", { reverse: true, from: 11, cursor: back }))).toEqual([])
    for (const none of [null, ""]) expect(await ids(table.list({ cursor: none, limit: 1 }))).toEqual([0])
  })

  test("of another list, and nonsense, are refused", async () => {
    const table = db.in(posts)
    const others = db.in(collection("others", shape))
    const lists = [
      (options: FindOptions) => table.list(options),
      (options: FindOptions) => table.list({ ...options, reverse: true }),
      (options: FindOptions) => table.listBy("user", options),
      (options: FindOptions) => table.listBy("user", { ...options, startsWith: "u" }),
      (options: FindOptions) => table.by("user", "u0", options),
      (options: FindOptions) => table.listBy("slug", options),
      (options: FindOptions) => table.byAny("user", ["u0"], options),
      (options: FindOptions) => table.byAny("user", ["u0", "u1"], options)
    ]
    for (const list of lists) {
      const cursor = String((await list({ limit: 1 }).page()).cursor)
      for (const other of [...lists.filter((one) => one !== list), others.list]) {
        expect(() => other({ cursor })).toThrow("another list")
      }
      for (const nonsense of ["undefined", "%", ".", cursor.slice(0, -1), `${cursor}A`, "A".repeat(20_000)]) {
        expect(() => list({ cursor: nonsense })).toThrow(expect.objectContaining({ reason: "invalid-argument" }))
      }
    }
  })

  test("of release 0.4 are accepted, and its decoder finds the same place in ours", async () => {
    const released = Buffer.from(packKey([2])).toString("base64url")
    expect(await ids(db.in(posts).list({ cursor: released, limit: 1 }))).toEqual([3])
    const { cursor = "" } = await db.in(posts).list({ limit: 3 }).page()
    expect(Buffer.from(cursor, "base64url").toString("base64url")).toBe(released)
  })
})

describe("writes", () => {
  test("change each row once, although it moves ahead in the index, and keep the order of the calls", async () => {
    await fill(range(12, 300))
    const table = db.in(posts)
    const counts = await Promise.all([
      table.put([300], postOf(300)),
      table.listBy("at", { offset: 1 }).update((post) => ({ ...post, at: post.at + 1_000 })),
      table.patch([5], { at: 5 }).then(() => {}),
      table.listBy("at", { from: 1_000, where: (_, [id]) => id < 10 }).delete()
    ])
    expect(counts).toEqual([undefined, 300, undefined, 8])
    expect((await table.list().values()).map(({ at }) => at)).toEqual([0, 5, ...range(1_010, 1_301)])
  })

  test("leave out a row that has stopped matching since it was read", async () => {
    const other = world.process().in(posts)
    // zod drops the promise of its first call, and calls again.
    let patched: Promise<unknown> | undefined
    const slow = z.custom<Post>().refine(async () => {
      patched ??= Promise.all([other.patch([3], { user: "gone" }), other.patch([6], { at: -1 })])
      await patched
      return true
    })
    const table = db.in(collection("posts", { key: [Number], value: slow, index: ["user"] }))
    const list = table.by("user", "u0", { where: ({ at }) => at >= 0, limit: 3 })
    expect(await list.update((post) => ({ ...post, tags: ["x"] }))).toBe(2)
    expect(await ids(other.by("tags[]", "x"))).toEqual([0, 9])
  })

  test("say how many rows were changed before an error", async () => {
    await fill(range(12, 200))
    const cause = new Error("no")
    const failing = db
      .in(posts)
      .list()
      .update(
        (post) => {
          if (post.at === 150) throw cause
          return { ...post, user: "new" }
        },
        { batchSize: 128 }
      )
    const error = await failing.catch((thrown) => thrown)
    const changed = await db.in(posts).by("user", "new").count()
    expect(changed).toBeGreaterThan(0)
    expect(error).toMatchObject({
      key: [150],
      cause,
      message: expect.stringContaining(`${changed} rows were changed before`)
    })
  })

  test("count a row that expires during the call, and leave it expired", async () => {
    await fill([0], "1s")
    const where = () => {
      world.block(1_100)
      return true
    }
    expect(await db.in(posts).by("user", "u0", { where }).patch({ at: -1 })).toBe(4)
    expect([await db.in(posts).get(0), await db.in(posts).by("at", -1).count()]).toEqual([undefined, 3])
  })

  test("refuse a bound that is undefined, as clear does", async () => {
    const table = db.in(posts)
    expect(() => table.list({ prefix: undefined })).toThrow("prefix is undefined")
    await expect(table.listBy("at", { from: 3, to: undefined }).delete()).rejects.toThrow("delete: to is undefined")
    await expect(table.listBy("at", { from: undefined }).patch({ at: 0 })).rejects.toThrow("patch: from is undefined")
    const byText = table.listBy("user", { startsWith: undefined })
    await expect(byText.update((post) => post)).rejects.toThrow("update: startsWith is undefined")
    expect(await byText.count()).toBe(12)
    expect(await table.list({ cursor: undefined, limit: 2 }).delete()).toBe(2)
  })

  test("change all rows or none in a transaction", async () => {
    await db.transaction(async (tx) => {
      await expect(tx.in(posts).list().patch({ slug: "same" })).rejects.toMatchObject({ reason: "taken" })
      void tx.in(posts).put([12], postOf(12))
      expect(await tx.in(posts).by("user", "u0").delete()).toBe(5)
    })
    expect([await db.in(posts).count(), await db.in(posts).getBy("slug", "same")]).toEqual([8, undefined])
  })

  test("keep a field unique that only a migration makes", async () => {
    const newer = collection("posts", {
      key: [Number],
      value: unchecked<Post & { code: string }>(),
      unique: ["code"],
      migrations: [
        {
          up: (post: Post) => ({ ...post, code: post.user + post.at }),
          down: ({ code, ...post }) => ({ ...post, user: code.slice(0, 2), at: Number(code.slice(2)) })
        }
      ]
    })
    await db.indexed(newer)
    const patching = db.in(newer).list({ limit: 2 }).patch({ code: "u999", user: "u9", at: 99 })
    await expect(patching).rejects.toMatchObject({ reason: "taken" })
  })

  test("do not exist in a snapshot, and are refused in a live query", async () => {
    expect(db.snapshot().in(posts).list()).not.toHaveProperty("delete")
    // @ts-expect-error: a query only reads
    const live = db.live((q) => q.in(posts).list().delete())
    await expect(live[Symbol.asyncIterator]().next()).rejects.toThrow("a query can only read")
  })
})

test("a value that is longer than any key finds nothing, and works as a bound", async () => {
  const [table, long] = [db.in(posts), `u1${"x".repeat(5_000)}`]
  const names = db.in(collection("names", { key: [String], value: unchecked() }))
  await names.putMany(["u1", "u2"].map((name) => [[name], 0]))
  const none = [table.by("user", long), table.byAny("slug", [long]), table.listBy("user", { startsWith: long })]
  for (const list of [...none, names.list({ startsWith: long }), names.list({ prefix: [long] })]) {
    expect([await list.toArray(), await list.keys(), await list.count(), await list.delete()]).toEqual([[], [], 0, 0])
  }
  expect(await table.getBy("slug", long)).toBeUndefined()
  expect(await ids(table.listBy("user", { from: long }))).toEqual([2, 5, 8, 11])
  expect(await ids(table.listBy("user", { to: long, offset: 3 }))).toEqual([9, 1, 4, 7, 10])
  expect([await names.count({ to: [long] }), await names.clear({ from: [long] })]).toEqual([1, 1])
})

test("a list cannot be serialized as JSON, but can be printed", () => {
  for (const list of [db.in(posts).list(), db.in(posts).find({}), db.counters()]) {
    for (const serialize of [JSON.stringify, Response.json, () => JSON.stringify({ rows: [list] })]) {
      expect(() => serialize(list)).toThrow("Await its toArray()")
    }
    for (const print of [inspect, Bun.inspect]) expect(print(list)).toContain("toArray")
    expect(() => expect(list).toBe(1)).toThrow("Expected: 1")
    // Jest and Vitest print a value with this call.
    expect(list.toJSON()).toBe("[List]")
  }
})
