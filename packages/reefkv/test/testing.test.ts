import { expect, test } from "bun:test"
import { databaseForEachTest } from "../src/testing.ts"

test("a test has its database again after a subtest, for which node:test runs the hooks too", async () => {
  const before: Array<() => Promise<void>> = []
  const after: Array<() => Promise<void>> = []
  const db = databaseForEachTest({ beforeEach: (hook) => before.push(hook), afterEach: (hook) => after.push(hook) })
  const runTest = async (body: () => Promise<void>) => {
    for (const hook of before) await hook()
    await body()
    for (const hook of after) await hook()
  }
  await runTest(async () => {
    await db.add(["visits"], 1n)
    await runTest(async () => expect(await db.total(["visits"])).toBe(0n))
    expect(await db.total(["visits"])).toBe(1n)
  })
  expect(() => db.raw).toThrow("there is a database during a test only")
})
