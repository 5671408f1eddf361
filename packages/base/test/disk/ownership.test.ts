import { expect, test } from "bun:test"
import { chmodSync, mkdtempSync, rmSync, statSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { inheritOwner } from "../../src/disk/ownership.ts"

const refuse = () => {
  throw Object.assign(new Error("operation not permitted"), { code: "EPERM" })
}

test.each([
  ["770", "770"],
  ["775", "770"],
  ["777", "770"],
  ["750", "750"],
  ["755", "700"]
])("a directory with mode %s passes on %s, and nothing for the group if the file cannot take it", (mode, expected) => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-ownership-"))
  try {
    chmodSync(directory, mode)
    const { gid, uid } = statSync(directory)
    const modeAfter = (chown) => (inheritOwner(directory, { uid, gid: gid + 1 }, chown) & 0o777).toString(8)
    expect([modeAfter(refuse), modeAfter(() => {})]).toEqual(["700", expected])
  } finally {
    rmSync(directory, { recursive: true })
  }
})
