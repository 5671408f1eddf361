/** The references that a release stored are enforced. make.ts wrote them. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import * as reefkv from "../../../packages/reefkv/src/index.ts"
import { useVirtualTime } from "../virtualTime.ts"
import { archivesOf, unpack } from "./archives.ts"
import { bareDefinition } from "./referencesSample.ts"

useVirtualTime()

const outcomeOf = (call: Promise<unknown>) => call.catch((error) => error.reason ?? error)

test.each(archivesOf("references"))("%s protects parents and refuses orphans", async (archive) => {
  using files = await unpack(archive)
  await using db = await reefkv.open(join(files.directory, "store"))
  const [products, orders, lines] = ["products", "orders", "lines"].map((name) => db.in(bareDefinition(reefkv, name)))
  expect(await outcomeOf(products.delete(1))).toBe("has-children")
  for (const id of [1, 2]) expect(await outcomeOf(orders.delete(id))).toBe("has-children")
  expect(await outcomeOf(orders.put(3, { replaces: 9 }))).toBe("missing-parent")
  expect(await outcomeOf(orders.put(3, { gifts: [{ product: 9 }] }))).toBe("missing-parent")
  expect(await outcomeOf(lines.put([9, 1], { order: 9, line: 1 }))).toBe("missing-parent")

  expect(await products.delete(2)).toBe(true)
  expect(await lines.delete([2, 1])).toBe(true)
  for (const id of [2, 1]) expect(await orders.delete(id)).toBe(true)
  expect(await products.delete(1)).toBe(true)
})
