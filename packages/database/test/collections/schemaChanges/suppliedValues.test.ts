/** The values that old rows get from a transform or from the clock are stored, or the row is refused. */
import { afterEach, beforeEach, expect, setSystemTime, test } from "bun:test"
import * as v from "valibot"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"

let world: VirtualStore
let db: Database
const users = (value, options = {}) => collection("users", { key: [Number], value, ...options })
const dayMs = 86_400_000
const joined = new Date("2030-01-01T10:20:30.456Z")

beforeEach(async () => {
  world = await virtualStore()
  db = world.process({ onEvent: () => {} })
  await db.in(users(unchecked())).put(1, { email: "Ada", plan: "free", joined })
})
afterEach(() => {
  setSystemTime()
  return world.close()
})

const withLogin = (user) => ({ ...user, login: user.email.toLowerCase() })
const user = z.object({ email: z.string() })
const withDefault = user.extend({ plan: z.string().default("free") }).transform(withLogin)
const same = (row) => row

test.each([
  ["no migration", []],
  ["a pending step", [{ drop: ["fax"] }]],
  ["a function", [same]],
  ["a reversible function", [{ up: same, down: same }]]
])("a computed unique field that an old row lacks is refused beside %s", async (_, migrations) => {
  const define = (...later) =>
    users(user.transform(withLogin), { unique: ["login"], migrations: [...migrations, ...later] })
  for (const call of [() => db.indexed(define()), () => db.upgrade(define())])
    await expect(call()).rejects.toMatchObject({ reason: "invalid-value", field: "login", key: [1] })
  await expect(db.in(define()).insert(2, { email: "ADA" })).rejects.toMatchObject({ reason: "other-shape" })
  await db.indexed(define(withLogin))
  await expect(db.in(define(withLogin)).insert(2, { email: "ADA" })).rejects.toMatchObject({ reason: "taken" })
})

test.each([
  ["zod with a default", withDefault],
  [
    "valibot with a default",
    v.pipe(v.object({ email: v.string(), plan: v.optional(v.string(), "free") }), v.transform(withLogin))
  ]
])("%s: find answers the same without an index, and the backfill stores the field", async (_, value) => {
  for (const unique of [[], ["login"]]) {
    await db.indexed(users(value, { unique }))
    expect(await db.in(users(value, { unique })).find({ login: "ada" }).keys()).toEqual([[1]])
  }
  await expect(db.in(users(value, { unique: ["login"] })).insert(2, { email: "ADA" })).rejects.toMatchObject({
    reason: "taken"
  })
})

test("a unique field that the transform leaves out of a row is no reason for a refusal", async () => {
  const value = user.extend({ phone: z.string().optional() }).transform((row) => (row.phone ? withLogin(row) : row))
  const definition = users(value, { unique: ["login", "phone"] })
  await db.indexed(definition)
  await db.in(definition).insert(2, { email: "Bob", phone: "1" })
  expect(await db.in(definition).by("login", "bob").keys()).toEqual([[2]])
})

const adding = (make) => (row) => ({ ...row, trial: { ends: make(row) } })

/** A process in which `Date` stands still at `joined`, except while the process pauses. Also counts those pauses. */
const timed = () => {
  setSystemTime(joined)
  const pauses = []
  const pause = (ms, signal) => {
    // Background work passes a signal.
    if (signal === undefined) setSystemTime(Date.now() + pauses[pauses.push(ms) - 1])
    return world.clock.pause(ms, signal)
  }
  return { own: world.process({ clock: { ...world.clock, pause } }), pauses }
}

test.each([
  ["a date", () => new Date()],
  ["a deadline", () => new Date(Date.now() + 14 * dayMs)],
  ["text", () => new Date(Date.now() + 90_000).toISOString()],
  ["seconds", () => Math.floor(Date.now() / 1_000) + 3_600],
  ["a fallback", (row) => row.ends ?? Date.now()]
])("a read refuses %s from a migration's clock, until a repair stores it", async (_, make) => {
  const { own, pauses } = timed()
  await own.in(users(unchecked())).putMany([2, 3].map((key) => [key, {}]))
  const reversible = users(unchecked(), { migrations: [{ up: adding(make), down: same }] })
  const definition = users(unchecked(), { migrations: [adding(make)] })
  for (const one of [reversible, definition])
    await expect(own.in(one).get(1)).rejects.toMatchObject({ reason: "invalid-value", key: [1] })
  expect(await own.checkIndexes(definition, { repair: true })).toMatchObject({ faults: 3 })
  expect(pauses).toHaveLength(2)
  const stored = await own.in(definition).get(1)
  setSystemTime(Date.now() + dayMs)
  expect(await own.in(definition).get(1)).toEqual(stored)
})

test.each([
  ["a fixed time", () => new Date(joined.getTime() + dayMs)],
  ["a time from the row", (row) => new Date(row.joined.getTime() + 14 * dayMs)],
  ["seconds from the row", (row) => Math.floor(row.joined / 1_000)],
  ["an unused fallback", (row, now = new Date()) => row.joined ?? now]
])("a read returns %s, and waits only while it looks like a reading of the clock", async (_, make) => {
  const { own, pauses } = timed()
  const table = own.in(users(unchecked(), { migrations: [adding(make)] }))
  for (let i = 0; i < 3; i++) expect((await table.get(1)).trial.ends).toEqual(make({ joined }))
  expect(pauses).toHaveLength(1)
})

test("stored times in seconds delay the reads of a collection by at most a second in a minute", async () => {
  const { own, pauses } = timed()
  // Each of these times looks like the clock just when it is read.
  const rows = Array.from({ length: 20 }, (_, at) => [at + 1, { ends: Math.floor(joined / 1_000) + 3_600 + at }])
  await own.in(users(unchecked())).putMany(rows)
  const table = own.in(
    users(unchecked(), { migrations: [adding((row) => row.ends ?? Math.floor(Date.now() / 1_000))] })
  )
  for (const [key, { ends }] of rows) expect((await table.get(key)).trial).toEqual({ ends })
  expect(pauses.reduce((sum, ms) => sum + ms)).toBeLessThan(1_000)
  await own.in(users(unchecked())).put(1, {})
  await world.clock.pause(60_000)
  await expect(table.get(1)).rejects.toMatchObject({ reason: "invalid-value" })
})
