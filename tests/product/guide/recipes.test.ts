/** Short programs that the guides describe in words, written as a user would write them. */
import { expect, test } from "bun:test"
import { z } from "zod"
import { collection, type DatabaseSnapshot, open, unchecked } from "../../../packages/reefkv/src/index.ts"
import { useVirtualTime } from "../virtualTime.ts"

useVirtualTime()

test("a live join runs again when a row expires, and ends at its signal", async () => {
  const users = collection("users", { key: [Number], value: unchecked<{ name: string }>() })
  const online = collection("online", { key: [Number], value: unchecked<true>() })
  await using db = await open()
  await db.in(users).put([1], { name: "Ada" })
  await db.in(online).put([1], true, { ttl: "1s" })

  const namesOnline = async (q: DatabaseSnapshot) => {
    const rows = await q.in(online).list().toArray()
    const found = await q.in(users).getMany(rows.map(([key]) => key))
    return found.map((user) => user?.name)
  }
  const stop = new AbortController()
  const results: Array<unknown> = []
  for await (const names of db.live(namesOnline, { signal: stop.signal })) {
    results.push(names)
    if (names.length === 0) stop.abort()
  }
  expect(results.at(-1)).toEqual([])
})

test("a dropped unique constraint comes back once the duplicates are gone", async () => {
  const value = z.object({ phone: z.string() })
  const unique = collection("users", { key: [Number], value, unique: ["phone"] })
  const plain = collection("users", { key: [Number], value, index: ["phone"] })
  await using db = await open()
  await db.in(unique).put([1], { phone: "555" })
  await db.dropIndex(plain, "phone")
  await db.in(plain).put([2], { phone: "555" })

  expect(await db.indexed(unique).catch((error) => error.message)).toBe("users[2]: the row [1] has the same phone")
  await db.in(plain).delete(2)
  await db.indexed(unique)
  expect(
    await db
      .in(plain)
      .put([2], { phone: "555" })
      .catch((error) => error.reason)
  ).toBe("taken")
})

test("retention keeps rows without a date, and only deleted rows leave gaps in serial ids", async () => {
  const value = z.object({ id: z.int(), name: z.string(), createdAt: z.date().optional() })
  const events = collection("events", {
    key: [Number],
    keyFields: ["id"],
    generate: "serial",
    value,
    index: ["createdAt"],
    unique: ["name"]
  })
  await using db = await open()
  const table = db.in(events)
  await table.createMany([{ name: "undated" }, { name: "old", createdAt: new Date(1) }])
  expect(await table.find({}, { to: { createdAt: new Date(2) } }).delete()).toBe(1)
  await expect(table.create({ name: "undated" })).rejects.toMatchObject({ reason: "taken" })
  const rolledBack = db.transaction(async (tx) => {
    await tx.in(events).create({ name: "lost" })
    throw new Error("roll back")
  })
  await expect(rolledBack).rejects.toThrow("roll back")
  expect((await table.create({ name: "new" })).id).toBe(3)
  await table.find({}).delete()
  expect((await table.create({ name: "newer" })).id).toBe(4)
})
