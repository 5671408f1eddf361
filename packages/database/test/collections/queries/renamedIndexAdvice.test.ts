import { expect, test } from "bun:test"
import { virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { define } from "../references/teams.ts"

const rename = {
  up: ({ mail }) => ({ email: mail }),
  down: ({ email }) => ({ mail: email }),
  renames: { mail: "email" }
}
const usersWith = (...migrations) => define("users", { index: ["email"], migrations })

const warningsOfSearch = async (world, users) => {
  const messages: Array<string> = []
  const db = world.process({ onEvent: (event) => event.type === "index-unused" && messages.push(event.message) })
  expect(await db.in(users).by("email", "a").keys()).toEqual([[1]])
  return messages.join()
}

test.each([
  ["until db.upgrade", (db) => db.upgrade(usersWith(rename))],
  ['on "mail" in the definition from before migration 1', (db) => db.indexed(define("users", { index: ["mail"] }))]
])("the advice for a new index on a renamed field works: %s", async (advice, follow) => {
  await using world = await virtualStore()
  await world.process().in(usersWith(rename)).put(1, { email: "a" })
  const warning = await warningsOfSearch(world, usersWith(rename))
  expect(warning).toContain(advice)
  expect(warning).not.toContain("renames")
  await follow(world.process())
  expect(await warningsOfSearch(world, usersWith(rename))).toBe("")
})

test("the advice names the migration that omits the field", async () => {
  await using world = await virtualStore()
  const users = usersWith({ up: (row) => row, down: (row) => row }, rename)
  await world.process().in(users).put(1, { email: "a" })
  expect(await warningsOfSearch(world, users)).toContain("If migration 1 does not")
})
