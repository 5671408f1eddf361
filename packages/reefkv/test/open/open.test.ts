/** Where `open` keeps the data, and when it says so. */
import { afterEach, beforeEach, expect, spyOn, test } from "bun:test"
import { mkdtempSync, readdirSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { type Database, open } from "../../src/index.ts"
import driver from "../../src/unstorage.ts"

const home = process.cwd()
let folder: string
let warnings: Array<string>
let warning: { mockRestore(): void }
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "reefkv-open-"))
  process.chdir(folder)
  warnings = []
  warning = spyOn(process, "emitWarning").mockImplementation((text) => void warnings.push(String(text)))
})
afterEach(() => {
  warning.mockRestore()
  process.chdir(home)
  rmSync(folder, { recursive: true })
})

const unset = undefined as unknown as string
const calls: Array<[string, boolean, () => Promise<Database>]> = [
  ["open()", false, () => open()],
  ['open(":memory:")', false, () => open(":memory:")],
  ["a driver without a directory", false, () => driver().getInstance()],
  ["open(undefined)", true, () => open(unset)],
  ["open({ directory: undefined })", true, () => open({ directory: unset })],
  ["a driver with an undefined directory", true, () => driver({ directory: unset }).getInstance()]
]
test.each(calls)("%s is in memory; warns: %p", async (_, warns, call) => {
  await using db = await call()
  expect(await db.add(["visits"], 1n)).toBe(1n)
  expect(readdirSync(folder)).toEqual([])
  expect(warnings).toEqual(
    warns ? [expect.stringContaining("the directory is undefined, so the data is in memory")] : []
  )
})

test('a database in a directory named ":memory:" is opened, with a warning', async () => {
  await using first = await open("./:memory:")
  await first.add(["visits"], 1n)
  await first.close()
  await using db = await open(":memory:")
  expect(await db.total(["visits"])).toBe(1n)
  expect(warnings).toEqual([expect.stringContaining(":memory: has a database, which is opened")])
})
