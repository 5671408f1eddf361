import { expect, test } from "bun:test"
import { collection, open, unchecked } from "../../../../reefkv/src/index.ts"

const files = collection("files", { key: [String, String], value: unchecked() })

test("a bound must be inside the prefix, but can be outside startsWith", async () => {
  await using db = await open()
  await db.in(files).putMany(["a", "ba", "bb", "c"].map((name) => [["ada", name], 1]))
  const list = db.in(files).list({ prefix: ["ada"], startsWith: "b", from: ["ada", "a"], to: ["ada", "bb"] })
  expect(await list.keys()).toEqual([["ada", "ba"]])
})

test("a text as a prefix is refused with advice", async () => {
  await using db = await open()
  expect(() => db.in(files).list({ prefix: "ad" })).toThrow("startsWith")
})
