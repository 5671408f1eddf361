import { afterAll, expect, test } from "bun:test"
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { readWhole } from "../../../src/archive/chunks.ts"
import { makeFolderArchive } from "../../../src/archive/folder/folderArchive.ts"
import { checkMounted } from "../../../src/archive/folder/mounts.ts"
import { failureOf } from "../contract.ts"

const root = realpathSync(mkdtempSync(join(tmpdir(), "reefkv-mounts-")))
afterAll(() => rmSync(root, { recursive: true }))

test("a new folder is refused only while its declared volume is not mounted", () => {
  const tables = { declared: join(root, "fstab"), mounted: join(root, "mounts") }
  const line = `nas:/backups\t${root}/my\\040disk/ nfs soft 0 0\n`
  mkdirSync(join(root, "my disk"))
  writeFileSync(tables.declared, `#old ${root} ext4\n/dev/a / ext4\n${line}`)
  writeFileSync(tables.mounted, "/dev/a / ext4\n")
  expect(() => checkMounted(join(root, "my disk/a/shop"), tables)).toThrow("my disk is not mounted")
  expect(() => checkMounted(join(root, "my disk2/shop"), tables)).not.toThrow()
  writeFileSync(tables.mounted, line)
  expect(() => checkMounted(join(root, "my disk/a/shop"), tables)).not.toThrow()
})

test("an archive behind a link to a missing folder does not count as empty", async () => {
  symlinkSync(join(root, "volume/backups"), join(root, "link"))
  const { message } = await failureOf(readWhole(makeFolderArchive(join(root, "link/shop")), "a"))
  expect(message).toContain("Mount its volume")
})
