/** What is created later in a directory has its rights too. Other users are in embedded/test/sharedRights.system.test.ts. */
import { afterAll, expect, test } from "bun:test"
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { open } from "../../src/index.ts"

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
