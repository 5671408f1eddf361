/** Trees that do not fit into one transaction. */
import { expect, test } from "bun:test"
import { virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { scaled } from "../../../../node/src/testing/deadlines.ts"
import { RefusedRest } from "../../../src/collections/lists/RefusedRest.ts"
import { CollectionError } from "../../../src/errors/errors.ts"
import { define, errorOf, nodes, outcome } from "./teams.ts"

test(
  "beyond 64 MiB the advice of copyFrom works, and only written bytes count",
  async () => {
    await using world = await virtualStore()
    const db = world.process()
    const [source, table] = [db.in(define("source")), db.in(nodes)]
    for (let id = 0; id < 13; id++) await source.put(id, { up: 12 - id, bytes: new Uint8Array(5 * 2 ** 20) })
    expect(await errorOf(table.copyFrom(source))).toMatchObject({
      reason: "missing-parent",
      key: [0],
      message: expect.stringMatching(/one transaction.*db.dropReference.*db.checkReferences/)
    })
    const unbound = define("nodes", { index: ["up"] })
    await db.dropReference(unbound, "up")
    expect(await db.in(unbound).copyFrom(source)).toBe(13)
    expect((await db.checkReferences(nodes)).missing).toBe(0)
    expect(await outcome(table.delete(0))).toBe("has-children")

    await table.deleteMany([0, 12])
    expect(await table.copyFrom(source)).toBe(2)
    expect(await table.list().delete()).toBe(13)
  },
  scaled(60_000)
)

test.each([
  [100_000, 1],
  [32_768, 2_048]
])("a delete holds at most %d keys of %d bytes", (count, bytes) => {
  const rest = new RefusedRest(new CollectionError("has-children", "refused", { collection: "nodes" }))
  const row = { key: new Uint8Array(bytes) }
  rest.add(new Array(count).fill(row))
  expect(() => rest.add([row])).toThrow(/^nodes: refused, .*Delete the children first/)
})
