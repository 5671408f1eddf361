import { expect, test } from "bun:test"
import { collection, open, unchecked } from "../../../reefkv/src/index.ts"

test.each([
  [String, "ab"],
  [Number, 0],
  [Uint8Array, Uint8Array.of(1, 2)]
])("a key of one part needs no array in any call: %p", async (type, id) => {
  await using db = await open()
  const table = db.in(collection("items", { key: [type], keyFields: ["id"], value: unchecked() }))
  await table.put(id, { id })
  await table.putMany([[id, { id }]])
  await table.load([[id, { id }]], { overwrite: true })
  await expect(table.insert(id, { id })).rejects.toMatchObject({ reason: "exists", key: [id] })
  await expect(table.insertMany([[id, {}]])).rejects.toMatchObject({ reason: "invalid-value", key: [id] })
  await table.patch(id, { a: 1 })
  await table.update(id, (item) => ({ ...item, b: 2 }))
  await table.upsert(id, (item) => ({ ...item, c: 3 }))
  expect(await table.expire(id, "1h")).toBe(true)
  expect(await table.getMany([id])).toEqual([{ id, a: 1, b: 2, c: 3 }])
  expect([await table.count({ from: id }), await table.clear({ to: id }), await table.deleteMany([id])]).toEqual([
    1, 0, 1
  ])
  await db.lock(id, { ttl: "30s" }, () => db.add(id, 2n))
  expect([await db.total([id]), await db.transaction((tx) => tx.add(id, 1n))]).toEqual([2n, 3n])
})
