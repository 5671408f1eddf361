/** Promises of the guides on collections, deploys, jobs and monitoring, with the guides' own examples. */
import { expect, test } from "bun:test"
import { Effect } from "effect"
import { z } from "zod"
import { collectionsOver } from "../../../packages/node/src/dashboard/collections.ts"
import { collection, type Database, open, queue, unchecked } from "../../../packages/reefkv/src/index.ts"
import { virtualStore } from "../virtualStore.ts"

test("a cursor needs no escaping in a URL", async () => {
  await using db = await open()
  const rows = db.in(collection("rows", { key: [String], value: unchecked<{ name: string }>(), index: ["name"] }))
  const names = ["???>>>", "a&b=c/+ %#", "ÿÿÿ", "😀"]
  for (const name of names) await rows.put(name, { name })
  for (let limit = 1; limit < names.length; limit++) {
    for (const list of [rows.list({ limit }), rows.listBy("name", { limit, reverse: true })]) {
      expect((await list.page()).cursor).toMatch(/^[\w.~-]+$/)
    }
  }
})

test("both versions write after a nested optional field is removed, and its value stays until a fresh put leaves it out", async () => {
  await using db = await open()
  const address = z.object({ city: z.string() })
  const withFax = address.extend({ fax: z.string().optional() })
  const older = db.in(collection("shops", { key: [Number], value: z.object({ address: withFax }) }))
  const newer = db.in(collection("shops", { key: [Number], value: z.object({ address }) }))
  for (const id of [1, 2]) await older.put(id, { address: { city: "Oslo", fax: "7" } })
  await newer.update(1, (shop) => ({ address: { ...shop.address, city: "Lima" } }))
  const replacing = newer.update(2, () => ({ address: { city: "Kyiv" } }))
  await expect(replacing).rejects.toMatchObject({ reason: "invalid-value", field: "address.fax" })
  expect(await older.list().values()).toEqual(["Lima", "Oslo"].map((city) => ({ address: { city, fax: "7" } })))
  await newer.put(1, { address: { city: "Rome" } }, { fresh: true })
  expect(await older.get(1)).toEqual({ address: { city: "Rome" } })
})

test("a preview reads with a new generated default, and a rollback keeps the stored ones", async () => {
  await using db = await open({ onEvent: () => {} })
  const user = z.object({ name: z.string() })
  const value = user.extend({ createdAt: z.date().default(() => new Date()) })
  const older = db.in(collection("users", { key: [Number], value: user }))
  const newer = db.in(collection("users", { key: [Number], value }))
  await older.put(1, { name: "Ada" })
  expect((await newer.get(1))?.createdAt).toBeDate()
  expect(await older.get(1)).toEqual({ name: "Ada" })
  await newer.put(2, { name: "Bob", createdAt: new Date(7) })
  await older.update(2, () => ({ name: "Rob" }))
  expect(await newer.get(2)).toEqual({ name: "Rob", createdAt: new Date(7) })
})

test("the older version refuses to update a row beyond its constraint, and loses nothing", async () => {
  await using db = await open()
  const upTo = (length: number) =>
    db.in(collection("users", { key: [Number], value: z.object({ name: z.string().max(length), visits: z.int() }) }))
  await upTo(9).put(1, { name: "Grace", visits: 0 })
  await expect(upTo(3).update(1, (user) => ({ ...user, visits: 1 }))).rejects.toMatchObject({ reason: "invalid-value" })
  expect(await upTo(9).get(1)).toEqual({ name: "Grace", visits: 0 })
})

test("euros become cents in onWrite, and not in the schema", async () => {
  await using db = await open()
  const converting = z.object({ price: z.number().transform((euros) => euros * 100) })
  const refused = db.in(collection("items", { key: [Number], value: converting })).put(1, { price: 4.5 })
  await expect(refused).rejects.toThrow("price: the schema changes its own output")
  const value = z.object({ euros: z.number(), cents: z.number().optional() })
  const onWrite = (row) => ({ ...row, cents: row.euros * 100 })
  const items = db.in(collection("items", { key: [Number], value, onWrite }))
  await items.put(1, { euros: 4.5 })
  expect(await items.update(1, (row) => row)).toEqual({ euros: 4.5, cents: 450 })
})

test("a prefix needs an array, also for a key of one part", async () => {
  await using db = await open()
  const rows = db.in(collection("rows", { key: [String], value: unchecked<number>() }))
  for (const name of ["a", "ab"]) await rows.put(name, 1)
  await expect(rows.clear({ prefix: "a" } as never)).rejects.toThrow("prefix")
  expect(await rows.list({ prefix: ["a"] }).keys()).toEqual([["a"]])
})

test("the older version cannot write a value that does not fit the newer one's index", async () => {
  await using db = await open()
  const value = unchecked<{ tag: string }>()
  const older = db.in(collection("posts", { key: [Number], value }))
  await older.put(1, { tag: "a" })
  await db.indexed(collection("posts", { key: [Number], value, index: ["tag"] }))
  for (const tag of [{} as never, "x".repeat(4_096)]) await expect(older.put(1, { tag })).rejects.toThrow("tag")
  expect(await older.get(1)).toEqual({ tag: "a" })
})

test("the older version's update keeps a null that only the newer one allows", async () => {
  await using db = await open()
  const user = z.object({ name: z.string(), visits: z.int() })
  const older = db.in(collection("users", { key: [Number], value: user }))
  const newer = db.in(collection("users", { key: [Number], value: user.extend({ name: z.string().nullable() }) }))
  await newer.put(1, { name: null, visits: 0 })
  await older.update(1, (row) => ({ ...row, visits: 1 }))
  expect(await newer.get(1)).toEqual({ name: null, visits: 1 })
})

const mails = queue("mails", { value: unchecked<string>() })

test.each([
  ["first", 20_000],
  ["last", 0]
])("writes with done happen once if a handler that has lost its lease commits %s", async (_, otherMs) => {
  await using world = await virtualStore()
  const db = world.process()
  // The timers of this process do not ring, so it neither renews its lease nor notices the end.
  const pause = (_ms: number, signal?: AbortSignal) => world.clock.pause(3_600_000, signal)
  const frozen = world.process({ clock: { ...world.clock, pause } })
  let commitsTried = 0
  const consume = (own: Database, ms: number) =>
    own.in(mails).consume(async (job) => {
      await world.clock.pause(ms)
      commitsTried++
      await own.transaction((tx) => Promise.all([tx.add(["sent"], 1n), job.done(tx)]))
    })
  await db.in(mails).send("ada")
  consume(frozen, 40_000)
  await world.clock.pause(1_000)
  consume(db, otherMs)
  await world.clock.pause(120_000)
  expect([commitsTried, await db.total(["sent"])]).toEqual([2, 1n])
})

test("the read of a scrape writes nothing, also if a delayed message has become due", async () => {
  await using world = await virtualStore()
  const db = world.process()
  await db.in(mails).send("ada", { delay: "1s", group: "a" })
  await db.close()
  await world.clock.pause(2_000)
  const stored = () => world.store.snapshot().scan().toArray()
  const before = await stored()
  const { queues } = collectionsOver(Effect.succeed(world.txn))
  expect(await Effect.runPromise(queues ?? expect.unreachable())).toMatchObject([{ name: "mails" }])
  expect(await stored()).toEqual(before)
})
