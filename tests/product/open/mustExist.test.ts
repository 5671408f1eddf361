/** With `mustExist`, a path without a database is an error that creates nothing. */
import { afterAll, expect, test } from "bun:test"
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { open as openBytes } from "@reefkv/embedded"
import { open } from "../../../packages/reefkv/src/index.ts"

const folder = mkdtempSync(join(tmpdir(), "reefkv-must-exist-"))
afterAll(() => rmSync(folder, { recursive: true }))
for (const path of ["empty", "parts/store", "parts/scheduler", "foreign/store/engine"])
  mkdirSync(join(folder, path), { recursive: true })
writeFileSync(join(folder, "file"), "text")
const files = () => readdirSync(folder, { recursive: true }).sort()

test.each(["missing/app.db", "empty", "parts", "foreign", "file"])("the path %s is refused", async (name) => {
  const before = files()
  const options = { directory: join(folder, name), mustExist: true }
  for (const opening of [
    () => open(options.directory, { mustExist: true }),
    () => open({ ...options, cluster: { host: "127.0.0.1", peers: "127.0.0.1" } }),
    () => open({ ...options, backup: { to: join(folder, "archive"), restoreIfEmpty: true } }),
    () => openBytes(options)
  ]) {
    const error = await opening().catch((error) => error)
    expect(error.reason).toBe("refused")
    expect(error.message).toContain(`${options.directory}: there is no database`)
  }
  expect(files()).toEqual(before)
})

test.each([
  [undefined, true, "mustExist needs a directory, got undefined"],
  ["", true, "mustExist needs a directory"],
  [":memory:", true, "there is no database"],
  [":memory:", "false", "mustExist must be true or false"]
])("open(%p, { mustExist: %p }) is refused", async (directory, mustExist, message) => {
  await expect(open(directory, { mustExist })).rejects.toThrow(message)
})

test.each(["sqlite", "rocksdb"])("a database of %s opens, beside its owner and after it", async (engine) => {
  const directory = join(folder, engine)
  {
    await using owner = await open(directory, { engine, mustExist: false })
    await owner.add("visits", 7n)
    await using second = await open(directory, { engine, mustExist: true })
    expect(await second.total("visits")).toBe(7n)
  }
  await using db = await open(directory, { engine, mustExist: true })
  expect(await db.total("visits")).toBe(7n)
})
