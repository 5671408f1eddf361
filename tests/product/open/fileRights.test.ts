/** What is created later in a directory has its rights too. Other users are in embedded/test/sharedRights.system.test.ts. */
import { afterAll, expect, test } from "bun:test"
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { open } from "../../../packages/reefkv/src/index.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-rights-"))
afterAll(() => rmSync(root, { recursive: true, force: true }))

const modeOf = (path) => (statSync(path).mode & 0o777).toString(8)
const modes = (folder) => [modeOf(folder), ...new Set(readdirSync(folder).map((name) => modeOf(join(folder, name))))]

test("a new backup is for its user alone, and one in an existing folder takes that folder's mode", async () => {
  await using db = await open()
  await db.raw.put("a", "1")
  const [made, given] = [join(root, "made"), join(root, "given")]
  mkdirSync(given)
  chmodSync(given, 0o770)
  for (const folder of [made, given]) await db.backup(folder)
  expect([modes(made), modes(given)]).toEqual([
    ["700", "600"],
    ["770", "660"]
  ])
})

test("in folders that all users may read, data and backups are private", async () => {
  const [data, archive, backup] = ["data", "archive", "backup"].map((name) => join(root, name))
  for (const folder of [data, archive, backup]) {
    mkdirSync(folder)
    chmodSync(folder, 0o755)
  }
  {
    await using db = await open(data, { backup: { to: archive } })
    await db.raw.put("a", "1")
    await db.backup(backup)
  }
  for (const folder of [data, archive, backup]) {
    const found = readdirSync(folder, { recursive: true }).map((name) => modeOf(join(folder, name)))
    expect(found).toContain("600")
    expect(found.filter((mode) => !mode.endsWith("00"))).toEqual([])
  }
})

test("open closes the folders of an existing database to other users, but not to a group that shares it", async () => {
  const data = join(root, "existing")
  await (await open(data)).close()
  chmodSync(join(data, "store"), 0o755)
  chmodSync(join(data, "scheduler"), 0o775)
  await (await open(data)).close()
  expect([modeOf(join(data, "store")), modeOf(join(data, "scheduler"))]).toEqual(["700", "770"])
})
