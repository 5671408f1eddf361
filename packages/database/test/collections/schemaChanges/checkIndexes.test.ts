/** `db.checkIndexes` finds each kind of fault, and repairs it while programs write. */
import { expect, test } from "bun:test"
import { virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, unchecked } from "../../../../reefkv/src/index.ts"
import { entryStart } from "../../../src/format/indexEntries.ts"
import { packKey } from "../../../src/format/key.ts"
import { allIndexesOf, expiriesBetween, join, rowsOf, tuplesWith } from "../../../src/format/layout.ts"

const value = unchecked<{ email: string; tags?: Array<string> }>()
const users = collection("users", { key: [Number], value, unique: ["email"], index: ["tags[]"] })
const erase = (store, range) =>
  store.transaction(async (txn) => {
    for (const [key] of await txn.scan(range).toArray()) txn.delete(key)
  })

test("each fault is named, and only duplicates and invalid rows are left", async () => {
  await using world = await virtualStore()
  const db = world.process()
  await db.in(users).put([1], { email: "a", tags: ["x"] })
  await erase(world.store, tuplesWith(allIndexesOf("users")))
  await db.in(users).put([2], { email: "a" }, { ttl: "1h" })
  await erase(world.store, expiriesBetween(0, Number.MAX_VALUE))
  await world.store.transaction((txn) => {
    txn.put(entryStart("users", "email", ["b"]), packKey([2]))
    txn.put(join(rowsOf("users"), packKey([3])), Uint8Array.of(0x82))
  })
  const faults = async (repair) =>
    (await db.checkIndexes(users, { repair })).examples.map(({ key, type }) => `${type} ${key}`).sort()
  const all = ["duplicate 1", "invalid 3", "missing 1", "missing-expiry 2", "stale 2"]
  expect([await faults(false), await faults(true), await faults(false)]).toEqual([all, all, all.slice(0, 2)])
  expect([await db.in(users).by("tags[]", "x").count(), await db.in(users).getBy("email", "b")]).toEqual([1, undefined])
  await expect(faults("yes")).rejects.toThrow("repair must be true or false")
})

test("a write during the repair wins, and the report is bounded", async () => {
  await using world = await virtualStore()
  const table = world.process().in(users)
  await table.putMany(Array.from({ length: 150 }, (_, id) => [[id], { email: `${id}` }]))
  await erase(world.store, tuplesWith(allIndexesOf("users")))
  let isChanged = false
  const transaction = (body, options) =>
    world.store.transaction(async (txn) => {
      const result = await body(txn)
      if (!isChanged && (await txn.get(entryStart("users", "email", ["0"])))) {
        isChanged = true
        await table.put([0], { email: "changed" })
      }
      return result
    }, options)
  const db = world.process({}, { transaction })
  const { examples, repaired } = await db.checkIndexes(users, { repair: true })
  expect([examples.length, repaired]).toEqual([100, 149])
  expect(await db.checkIndexes(users)).toMatchObject({ rows: 150, entries: 150, faults: 0 })
})
