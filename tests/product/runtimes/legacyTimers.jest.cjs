const { expect, jest: timers, test } = require("@jest/globals")

timers.useFakeTimers({ legacyFakeTimers: true })
const { collection, open, unchecked } = require("reefkv")

test("a transaction commits under legacy fake timers whose mocks were reset", async () => {
  timers.resetAllMocks()
  const rows = collection("rows", { key: [Number], value: unchecked() })
  const db = await open()
  await db.transaction((tx) => tx.in(rows).put([1], "one"))
  expect(await db.in(rows).get(1)).toBe("one")
  await db.close()
})
