import { expect, test } from "bun:test"
import { collection, open, unchecked } from "../../../../reefkv/src/index.ts"

test("an upgrade and a downgrade that begin after the close fail with closed", async () => {
  const migrations = [{ up: (row) => row, down: (row) => row }]
  const rows = collection("rows", { key: [Number], value: unchecked(), migrations })
  const db = await open()
  await db.in(rows).put(1, {})
  await db.close()
  await expect(db.upgrade(rows)).rejects.toMatchObject({ reason: "closed" })
  await expect(db.downgrade(rows, { migrations: 0 })).rejects.toMatchObject({ reason: "closed" })
})
