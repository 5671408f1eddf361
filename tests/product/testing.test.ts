import { expect, test } from "bun:test"
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import type { OpenOptions } from "../../packages/reefkv/src/open/OpenOptions.ts"
import { databaseForEachTest } from "../../packages/reefkv/src/testing.ts"

/** Runs the hooks as a test runner does. */
const runner = (options?: OpenOptions) => {
  const before: Array<() => Promise<void>> = []
  const after: Array<() => Promise<void>> = []
  const db = databaseForEachTest(
    { beforeEach: (hook) => before.push(hook), afterEach: (hook) => after.push(hook) },
    options
  )
  const runTest = async (body: () => Promise<void>) => {
    for (const hook of before) await hook()
    await body()
    for (const hook of after) await hook()
  }
  return { db, runTest }
}

test("a test has its database again after a subtest, for which node:test runs the hooks too", async () => {
  const { db, runTest } = runner()
  await runTest(async () => {
    await db.add(["visits"], 1n)
    await runTest(async () => expect(await db.total(["visits"])).toBe(0n))
    expect(await db.total(["visits"])).toBe(1n)
  })
  expect(() => db.raw).toThrow("there is a database during a test only")
})

test("with a directory each test has a new store in it, which is removed afterwards", async () => {
  const root = mkdtempSync(join(tmpdir(), "reefkv-testing-"))
  try {
    const directory = join(root, "absent")
    const { db, runTest } = runner({ directory })
    const countOnce = async () => expect(await db.add(["visits"], 1n)).toBe(1n)
    await runTest(async () => {
      await countOnce()
      expect(readdirSync(directory)).toHaveLength(1)
    })
    writeFileSync(join(directory, "mine"), "")
    await runTest(async () => {
      await countOnce()
      await runTest(countOnce)
    })
    expect(readdirSync(directory)).toEqual(["mine"])
  } finally {
    rmSync(root, { recursive: true })
  }
})
