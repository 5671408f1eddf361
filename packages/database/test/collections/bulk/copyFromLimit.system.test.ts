/** The bound of `copyFrom` in a transaction, whose rows take seconds to write. */
import { expect, test } from "bun:test"
import { virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, unchecked } from "../../../../reefkv/src/index.ts"

const raw = collection("items", { key: [Number], value: unchecked() })

test("a transaction refuses more rows than it can hold, and gets none of them", async () => {
  await using target = await virtualStore()
  await using source = await virtualStore()
  const [db, before] = [target.process(), source.process()]
  await before.in(raw).putMany(Array.from({ length: 100_000 }, (_, n) => [[n], n]))
  await before.in(raw).put([-1], 0)
  const problem = await db.transaction((tx) => tx.in(raw).copyFrom(before.in(raw)).catch(String))
  expect(problem).toContain("copyFrom can copy at most 100000 rows in a transaction")
  expect(await db.in(raw).count()).toBe(0)
})
