/** Rows from before a change of the schema have the type of today. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import type { StandardSchemaV1 } from "@standard-schema/spec"
import { z } from "zod"
import { z as z3 } from "zod/v3"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, queue, unchecked } from "../../../../reefkv/src/index.ts"
import { indexOf, tuplesWith } from "../../../src/format/layout.ts"

let world: VirtualStore
let db: Database
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
})
afterEach(() => world.close())

/** A schema of a library whose structure is not known. */
const opaque = <I, O>(schema: StandardSchemaV1<I, O>): StandardSchemaV1<I, O> => ({
  "~standard": { version: 1, vendor: "other", validate: (value) => schema["~standard"].validate(value) }
})

describe("defaults", () => {
  const old = collection("links", { key: [Number], value: unchecked<object>() })
  const link = z.object({
    price: z.number().transform(Math.round),
    clicks: z.number().default(0),
    tags: z.array(z.object({ weight: z.number().default(1) })).optional()
  })
  const stored = { price: 500, tags: [{}] }
  const whole = { price: 500, clicks: 0, tags: [{ weight: 1 }] }
  const schemas = Object.entries({ zod: link, other: opaque(link), async: opaque(link.refine(async () => true)) })

  test.each(schemas)("every read has them: %s", async (_, value) => {
    const links = collection("links", { key: [Number], value, index: ["clicks"] })
    const since = await db.snapshot().timestamp()
    await db.in(old).put([1], stored)
    const table = db.in(links)
    const watch = table.watch({ since })[Symbol.asyncIterator]()
    const values = [
      await table.get(1),
      (await table.getMany([[1]]))[0],
      (await table.list().toArray())[0]?.[1],
      (await table.by("clicks", 0).toArray())[0]?.[1],
      (await watch.next()).value.value,
      await db.snapshot().in(links).get(1),
      await db.transaction((tx) => tx.in(links).get(1)),
      await table.update([1], (row) => ({ ...row, clicks: row.clicks * 2 }))
    ]
    await watch.return?.()
    expect(values).toEqual(values.map(() => whole))
  })

  test.each([
    ["an added index", []],
    ["an index from before the default", ["clicks"]]
  ])("%s has the old rows, which keep their expiry", async (_, index) => {
    const first = collection("links", { key: [Number], value: unchecked<object>(), index: index as [] })
    await db.in(first).put([1], stored, { ttl: "10s" })
    const links = collection("links", { key: [Number], value: link, index: ["clicks"] })
    await db.indexed(links)
    const entries = world.store.snapshot().scan(tuplesWith(indexOf("links", "clicks")))
    expect(await entries.toArray()).toHaveLength(1)
    expect(await db.in(links).by("clicks", 0).toArray()).toEqual([[[1], whole]])
    world.block(10_000)
    expect(await db.in(links).get(1)).toBeUndefined()
  })

  test("a read runs no transform, and finds defaults beside one that changes the type", async () => {
    let runs = 0
    const toDate = (ms: number) => new Date(ms + 0 * runs++)
    await db.in(old).put([1], { at: new Date(5) })
    for (const value of [
      z.object({ at: z.number().transform(toDate), seen: z.array(z.string()).default([]) }),
      z3.object({ at: z3.number().transform(toDate), seen: z3.array(z3.string()).default([]) })
    ]) {
      const table = db.in(collection("links", { key: [Number], value }))
      ;(await table.get(1))?.seen.push("a read has a default of its own")
      expect(await table.get(1)).toEqual({ at: new Date(5), seen: [] })
    }
    expect(runs).toBe(0)
  })

  test("in unions, records and recursive schemas", async () => {
    const n = z.number().default(1)
    const node: z.ZodType = z.lazy(() => z.object({ n, next: node.optional() }))
    const value = z.object({
      one: z.discriminatedUnion("type", [z.object({ type: z.literal("a") }), z.object({ type: z.literal("b"), n })]),
      all: z.record(z.string(), z.object({ n })),
      node
    })
    await db.in(old).put([1], { one: { type: "b" }, all: { k: {} }, node: { next: {} } })
    expect(await db.in(collection("links", { key: [Number], value })).get(1)).toEqual({
      one: { type: "b", n: 1 },
      all: { k: { n: 1 } },
      node: { n: 1, next: { n: 1 } }
    })
  })
})

describe("migrations", () => {
  const first = collection("users", { key: [Number], value: z.object({ mail: z.string() }) })
  const rename = ({ mail }: { mail: string }) => ({ email: mail })
  const lower = ({ email }: { email: string }) => ({ email: email.toLowerCase() })
  const value = z.object({ email: z.string(), age: z.number().default(0) })
  const second = collection("users", { key: [Number], value, unique: ["email"], migrations: [rename] })
  const third = collection("users", { key: [Number], value, unique: ["email"], migrations: [rename, lower] })

  test("each row gets those that it lacks, and indexes follow", async () => {
    await db.in(first).put([1], { mail: "A@x" })
    await db.in(second).put([2], { email: "B@x" }, { ttl: "1h" })
    await db.indexed(second)
    const ids = async (email: string) => (await db.in(third).by("email", email).toArray()).map(([[id]]) => id)
    const check = async () => {
      expect((await db.in(third).list().toArray()).map(([, { email }]) => email)).toEqual(["a@x", "b@x"])
      expect([await ids("a@x"), await ids("b@x"), await ids("A@x")]).toEqual([[1], [2], []])
    }
    await check()
    await db.indexed(third)
    await check()
    await expect(db.in(third).put([4], { email: "a@x" })).rejects.toMatchObject({ reason: "taken" })
  })

  test("a value that is a number is not taken for a version", async () => {
    await db.in(collection("n", { key: [Number], value: z.number() })).put([1], 300, { ttl: "1h" })
    const table = db.in(collection("n", { key: [Number], value: z.number(), migrations: [(n: number) => n + 1] }))
    await table.update([1], (n) => n * 2)
    expect(await table.get(1)).toBe(602)
  })

  test("a program with fewer of them is refused, also if it is running", async () => {
    const running = world.process()
    await running.in(first).put([1], { mail: "a@x" })
    await db.in(second).put([2], { email: "b@x" })
    await world.clock.pause(100)
    const calls = [
      () => running.in(first).get(2),
      () => running.in(first).put([3], { mail: "c@x" }),
      () => world.process().in(first).get(1)
    ]
    for (const call of calls) await expect(call()).rejects.toMatchObject({ reason: "other-shape" })
  })

  test("one that fails is named with its row, which can be deleted", async () => {
    await db.in(first).put([1], { mail: "a@x" })
    const broken = db.in(collection("users", { key: [Number], value, migrations: [lower] }))
    await expect(broken.get(1)).rejects.toThrow("users[1]: migration 1 has failed: TypeError")
    expect(await broken.delete(1)).toBe(true)
    expect(() => collection("a", { key: [Number], value, migrations: [1 as never] })).toThrow(
      "migrations must be an array of"
    )
  })

  test("messages get migrations and defaults once, also as dead letters and when they are sent again", async () => {
    await db.in(queue("mails", { value: z.object({ mail: z.string() }) })).send({ mail: "a@x" })
    const mails = db.in(queue("mails", { value, migrations: [rename] }))
    await mails.send({ email: "b@x" })
    const got: Array<unknown> = []
    const handle = ({ value }: { value: unknown }) => {
      if (got.push(value) <= 2) throw new Error("not yet")
    }
    await using _ = mails.consume(handle, { attempts: 1 })
    await world.clock.pause(1_000)
    const dead = await Array.fromAsync(mails.dead())
    for (const { id } of dead) await mails.resend(id)
    await world.clock.pause(6_000)
    const both = ["a@x", "b@x"].map((email) => ({ email, age: 0 }))
    expect([dead.map(({ value }) => value), got]).toEqual([both, [...both, ...both]])
  })
})
