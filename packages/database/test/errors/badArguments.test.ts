/** The error for a bad timestamp, duration or key names the cause. */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import { collection, type Database, queue, unchecked } from "../../../reefkv/src/index.ts"

const rows = collection("rows", { key: [Number], value: unchecked<{ group: number }>(), index: ["group"] })
const jobs = queue("jobs", { value: unchecked<string>() })

let world: VirtualStore
let db: Database
beforeAll(async () => {
  world = await virtualStore()
  db = world.process()
  await db.in(rows).put(1, { group: 1 })
})
afterAll(() => world.close())

const errorOf = async (call: () => unknown) => {
  try {
    await call()
  } catch (error) {
    return error
  }
}

test.each([
  ["5", 5, "invalid-argument"],
  ["null", null, "invalid-argument"],
  ["-1n", -1n, "too-old"],
  ['"now"', "now", "too-old"],
  ["[object Promise]", Promise.resolve(1n), "too-old"]
])("a snapshot refuses the timestamp %s", async (shown, timestamp, reason) => {
  const expected = { reason, message: `snapshot: timestamp must be a non-negative bigint, got ${shown}` }
  expect(await errorOf(() => db.snapshot({ timestamp }).in(rows).get(1))).toMatchObject(expected)
  expect(await errorOf(() => db.raw.snapshot({ timestamp }).scan().toArray())).toMatchObject(expected)
})

test("a snapshot accepts the digits of a timestamp", async () => {
  const timestamp = String(await db.snapshot().timestamp())
  await db.in(rows).put(1, { group: 2 })
  expect(await db.snapshot({ timestamp }).in(rows).get(1)).toEqual({ group: 1 })
})

test.each([
  ["rows[1, 2]: too many parts for key [number]", () => db.in(rows).get([1, 2])],
  ["counter[{…}]: a key part must be a number, string, bigint, boolean or Uint8Array, got object", () => db.total({})],
  ['rows: there is no unique index on "group"; the collection has none', () => db.in(rows).getBy("group", 1)],
  ["ttl must be a positive duration like", () => db.lock("a", { ttl: 0 }, () => {})],
  ["rows: ttl must be a positive duration like", () => db.in(rows).put(2, { group: 1 }, { ttl: "-5m" })],
  ["jobs: delay must be a non-negative duration like", () => db.in(jobs).send("x", { delay: "-1s" })],
  ['(a bigint, 0n or more), got "5"', () => Array.fromAsync(db.in(rows).watch({ since: "5" }))]
])("%s", async (message, call) => {
  expect(await errorOf(call)).toMatchObject({ message: expect.stringContaining(message) })
})
