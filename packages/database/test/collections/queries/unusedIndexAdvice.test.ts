import { expect, test } from "bun:test"
import { collection, open, unchecked } from "../../../../reefkv/src/index.ts"

const up = ({ mail }) => ({ email: mail })
const down = ({ email }) => ({ mail: email })

test.each([
  ["db.indexed", up],
  ["db.upgrade", { up, down }]
])("a search by a migrated field advises %s", async (call, migration) => {
  const messages: Array<string> = []
  await using db = await open({ onEvent: (event) => event.type === "index-unused" && messages.push(event.message) })
  const older = { key: [Number], value: unchecked() }
  await db.in(collection("users", older)).put(1, { mail: "a" })
  const newer = collection("users", { ...older, index: ["email"], migrations: [migration] })
  expect(await db.in(newer).by("email", "a").keys()).toEqual([[1]])
  expect(messages).toEqual([expect.stringContaining(call)])
})
