/** `copyFrom` copies rows as they are stored. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"

let worlds: Array<VirtualStore>
let db: Database
let before: Database
beforeEach(async () => {
  worlds = [await virtualStore(), await virtualStore()]
  db = worlds[0].process()
  before = worlds[1].process()
})
afterEach(() => Promise.all(worlds.map((world) => world.close())))

const itemsOf = (options = {}, name = "items") => collection(name, { key: [Number], value: unchecked(), ...options })
const raw = itemsOf()
const value = z.strictObject({ sku: z.string(), price: z.number().transform((price) => Math.min(price, 100)) })
const items = itemsOf({ value, unique: ["sku"] })
const rows = Array.from({ length: 50 }, (_, n) => [[n], { sku: `s${n}`, price: 500, plan: "paid" }])

test("it keeps the target's rows unless it overwrites, and maintains the indexes", async () => {
  await before.in(raw).putMany(rows)
  await db.in(items).put([1], { sku: "new", price: 200 })
  expect(await db.in(items).copyFrom(before.in(items), { from: [0], to: [3] })).toBe(2)
  expect(await db.in(items).copyFrom(before.in(items))).toBe(47)
  expect(await db.in(items).get(1)).toEqual({ sku: "new", price: 100 })
  expect(await db.in(items).copyFrom(before.in(items), { prefix: [1], overwrite: true })).toBe(1)
  expect(await db.in(raw).list().toArray()).toEqual(rows)
  expect(await db.in(items).getBy("sku", "s1")).toEqual([[1], { sku: "s1", price: 500 }])
  expect(await db.in(items).getBy("sku", "new")).toBeUndefined()
})

test("rows of a snapshot keep their expiry, and expired ones are left out", async () => {
  await db.in(raw).put([1], "short", { ttl: "1s" })
  await db.in(raw).put([2], "long", { ttl: "10s" })
  const snapshot = db.snapshot()
  await snapshot.timestamp()
  await db.in(raw).clear()
  worlds[0].block(6_000)
  expect(await db.in(raw).copyFrom(snapshot.in(raw))).toBe(1)
  expect(await db.in(raw).get(2)).toBe("long")
  worlds[0].block(4_000)
  expect(await db.in(raw).count()).toBe(0)
})

const up = ({ mail, ...rest }) => ({ ...rest, email: mail })
const down = ({ email, ...rest }) => ({ ...rest, mail: email })

test("older rows are migrated, and an index has their defaults", async () => {
  const newer = itemsOf({
    value: z.object({ email: z.string(), plan: z.string().default("free") }),
    migrations: [up],
    index: ["email", "plan"]
  })
  await before.in(raw).put([1], { mail: "a" })
  await db.indexed(newer)
  await db.in(newer).copyFrom(before.in(raw))
  for (const search of [
    ["email", "a"],
    ["plan", "free"]
  ]) {
    expect(
      await db
        .in(newer)
        .by(...search)
        .toArray()
    ).toEqual([[[1], { email: "a", plan: "free" }]])
  }
})

test("newer rows get the form that the target stores, or are refused", async () => {
  const [final, reversible] = [itemsOf({ migrations: [up] }), itemsOf({ migrations: [{ up, down }] })]
  await before.in(final).put([1], { email: "a" })
  await expect(db.in(raw).copyFrom(before.in(final))).rejects.toMatchObject({ reason: "other-shape" })
  await db.in(reversible).copyFrom(before.in(final))
  expect(await db.in(raw).get(1)).toEqual({ mail: "a" })
  const other = itemsOf({}, "other")
  expect(await db.transaction((tx) => tx.in(other).copyFrom(tx.in(reversible)))).toBe(1)
  expect(await db.in(other).get(1)).toEqual({ email: "a" })
})

test("rows of another collection keep the defaults that a read of the source adds", async () => {
  const withPlan = (plan, name) => itemsOf({ value: value.extend({ plan }), index: ["plan"] }, name)
  const [source, archive] = [withPlan(z.string().default("free"), "items"), withPlan(z.string(), "archive")]
  await db.in(raw).put([1], { sku: "a", price: 500, note: "unknown" })
  await db.in(archive).copyFrom(db.in(source))
  expect(await db.in(archive).by("plan", "free").toArray()).toEqual([[[1], { sku: "a", price: 500, plan: "free" }]])
  expect(await db.in(itemsOf({}, "archive")).get(1)).toHaveProperty("note", "unknown")
})

test("a copy is refused if a value that is unique only in the newer form is taken", async () => {
  const newer = itemsOf({ migrations: [{ up, down }], unique: ["email"] })
  await db.in(newer).put([1], { email: "a" })
  await before.in(raw).put([2], { mail: "a" })
  await expect(db.in(newer).copyFrom(before.in(raw))).rejects.toMatchObject({ reason: "taken" })
  expect(await db.in(newer).count()).toBe(1)
})

test("an error says how many rows were copied", async () => {
  await before.in(raw).putMany(rows)
  await db.in(items).put([99], { sku: "s49", price: 1 })
  const error = await db
    .in(items)
    .copyFrom(before.in(items))
    .catch((reason) => reason)
  expect(error.reason).toBe("taken")
  expect(error.message).toContain(`${(await db.in(items).count()) - 1} rows were copied`)
})

test("wrong arguments are refused", async () => {
  const { copyFrom } = db.in(raw)
  await expect(copyFrom(raw)).rejects.toThrow("needs the table")
  await expect(copyFrom(before.in(itemsOf({ key: [String] })))).rejects.toThrow("keys of [string]")
  for (const options of [{ prefix: undefined }, { overwrite: "no" }, { limit: 1 }]) {
    await expect(copyFrom(before.in(raw), options)).rejects.toThrow(Object.keys(options)[0])
  }
})

test("an expired row of the target counts as missing", async () => {
  await before.in(raw).put([1], "copy")
  await db.in(raw).put([1], "expired", { ttl: "1s" })
  worlds[0].block(2_000)
  expect(await db.in(raw).copyFrom(before.in(raw))).toBe(1)
  expect(await db.in(raw).get(1)).toBe("copy")
})

test("a copy that fails in a transaction writes nothing", async () => {
  await before.in(raw).putMany(rows)
  await db.in(items).put([99], { sku: "s49", price: 1 })
  const error = await db.transaction((tx) =>
    tx
      .in(items)
      .copyFrom(before.in(items))
      .catch((reason) => reason)
  )
  expect(error.reason).toBe("taken")
  expect(await db.in(items).count()).toBe(1)
})

test("a transaction restores rows that have exchanged their unique values", async () => {
  await before.in(raw).putMany(rows)
  await db.in(items).putMany(rows.map((_, n) => [[n], { sku: `s${49 - n}`, price: 1 }]))
  expect(await db.transaction((tx) => tx.in(items).copyFrom(before.in(items), { overwrite: true }))).toBe(50)
  expect(await db.in(raw).list().toArray()).toEqual(rows)
  expect(await db.checkIndexes(itemsOf({ unique: ["sku"] }))).toMatchObject({ entries: 50, faults: 0 })
})

test("later writes wait for a copy that is not awaited", async () => {
  await before.in(raw).putMany(rows)
  const table = db.in(raw)
  await Promise.all([table.copyFrom(before.in(raw), { overwrite: true }), table.put([48], "later"), table.delete(49)])
  expect(await table.getMany([[48], [49]])).toEqual(["later", undefined])
})
