/** `db.deleteExpired`. */
import { expect, test } from "bun:test"
import { virtualStore } from "../../../../tests/product/virtualStore.ts"
import { collection, unchecked } from "../../../reefkv/src/index.ts"

const define = (name: string) => collection(name, { key: [String], value: unchecked<string>() })
const [notes, others] = [define("notes"), define("others")]

test("deleteExpired leaves other prefixes and collections, and a row that is renewed meanwhile", async () => {
  await using world = await virtualStore()
  const db = world.process()
  for (const key of ["A", "a", "a\0", "ab"]) await db.in(notes).put([key], "old", { ttl: "1ms" })
  await db.in(others).put(["x"], "old", { ttl: "1ms" })
  await world.clock.pause(5)
  expect([await db.deleteExpired(notes, { prefix: ["a"] }), await db.deleteExpired(notes, { prefix: ["a"] })]).toEqual([
    1, 0
  ])

  let count = 0
  const transaction = async (body, options) => {
    // The first transaction only takes the timestamp of the scan.
    if (++count === 2) await db.in(notes).put(["ab"], "renewed", { ttl: "1d" })
    return world.store.transaction(body, options)
  }
  expect(await world.process({}, { transaction }).deleteExpired(notes)).toBe(2)
  expect([await db.in(notes).list().values(), await db.deleteExpired(others)]).toEqual([["renewed"], 1])
})
