/** Syncs of files and names, and what is left when one fails. */
import { afterEach, beforeEach, expect, mock, spyOn, test } from "bun:test"
import {
  closeSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync
} from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import * as libc from "../../src/disk/fcntl.ts"
import { makeDirectory, syncOutput, writeWholeFile } from "../../src/disk/names.ts"
import { isSyncError, syncData, syncDataLater, syncDirectory } from "../../src/disk/sync.ts"
import { watchSyncs } from "../../src/disk/testing.ts"

const { platform } = process
let root = ""
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "reefkv-disk-"))
})
afterEach(() => {
  Object.defineProperty(process, "platform", { value: platform })
  mock.restore()
  rmSync(root, { recursive: true })
})
const thrown = (call) => {
  try {
    call()
  } catch (error) {
    return error
  }
}

test("the parents of new and of empty directories are synced, and no others", () => {
  using syncs = watchSyncs()
  makeDirectory(join(root, "a/b"))
  mkdirSync(join(root, "a/b/empty"))
  makeDirectory(join(root, "a/b/empty"))
  makeDirectory(join(root, "a/b"))
  expect(syncs.all.map(({ path }) => path)).toEqual([join(root, "a"), root, join(root, "a/b")])
})

test("a file is synced before it gets its name, and the name after that", () => {
  using syncs = watchSyncs()
  const path = join(root, "key")
  writeWholeFile(path, "secret", 0o600)
  expect(syncs.all.map((sync) => sync.path)).toEqual([`${path}.creating`, root])
  expect([readFileSync(path, "utf8"), statSync(path).mode & 0o777]).toEqual(["secret", 0o600])
})

test.each([1, 2])(
  "if sync %d of a new file or directory fails, nothing is left that a later start would trust",
  (nth) => {
    using syncs = watchSyncs()
    for (const make of [() => writeWholeFile(join(root, "file"), "x"), () => makeDirectory(join(root, "a/b"))]) {
      let left = nth
      syncs.failOnce(() => --left === 0)
      expect(isSyncError(thrown(make))).toBe(true)
      expect(readdirSync(root)).toEqual([])
    }
  }
)

test("a command's output is synced with its name, unless it is a device", () => {
  writeWholeFile(join(root, "out"), "x")
  using syncs = watchSyncs()
  syncOutput("/dev/null")
  syncOutput(join(root, "out"))
  expect(syncs.all.map(({ path }) => path)).toEqual([join(root, "out"), root].map((path) => realpathSync(path)))
})

test("a file system that cannot sync a directory is accepted, a full one is not", () => {
  using syncs = watchSyncs()
  syncs.failOnce(() => true, "EINVAL")
  syncDirectory(root)
  syncs.failOnce(() => true, "ENOSPC")
  expect(() => syncDirectory(root)).toThrow("ENOSPC")
})

test("on macOS each sync of Bun is followed by F_FULLFSYNC", async () => {
  const fcntl = mock(() => 0)
  spyOn(libc, "loadFcntl").mockReturnValue(fcntl)
  const fd = openSync(join(root, "file"), "w")
  Object.defineProperty(process, "platform", { value: "darwin" })
  syncData(fd)
  expect(await new Promise((resolve) => syncDataLater(fd, resolve))).toBeUndefined()
  syncDirectory(root)
  closeSync(fd)
  expect(fcntl.mock.calls).toEqual([fd, fd, expect.any(Number)].map((one) => [one, 51, null]))
})
