import { afterAll, expect, test } from "bun:test"
import { appendFileSync, mkdtempSync, readdirSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { crc32 } from "@reefkv/base/checksum"
import { Effect } from "effect"
import { watchSyncs } from "../../../base/src/disk/testing.ts"
import { makeFolderArchive } from "../../src/archive/folder/folderArchive.ts"
import { checkDataFile, writeDataFile } from "../../src/base/dataFile.ts"
import { filesIn } from "../../src/base/layerPages.ts"
import { type FileEntry, type Layer, writeManifest } from "../../src/base/Manifest.ts"
import { Kind } from "../../src/common/Kind.ts"

const folder = mkdtempSync(join(tmpdir(), "reefkv-backup-files-"))
afterAll(() => rmSync(folder, { recursive: true }))

test("a file is intact only with its length and its checksum", async () => {
  const archive = makeFolderArchive(folder)
  const chunks = [{ bytes: Uint8Array.of(1, 2, 3), count: 1 }]
  const written = await Effect.runPromise(
    writeDataFile(
      archive,
      "file",
      Effect.sync(() => chunks.shift())
    )
  )
  const check = (expected: typeof written) => Effect.runPromise(checkDataFile(archive, "file", expected))
  expect(await check(written)).toBe("intact")
  expect(await check({ ...written, crc32: written.crc32 ^ 1 })).toBe("damaged")
  const more = Uint8Array.of(0)
  appendFileSync(join(folder, "file"), more)
  expect(await check({ ...written, crc32: crc32(more, written.crc32) })).toBe("damaged")
})

test("after a failed sync a file of a backup and its manifest do not get their names", async () => {
  using syncs = watchSyncs()
  const empty = mkdtempSync(join(folder, "failed-"))
  const archive = makeFolderArchive(empty)
  for (const write of [writeDataFile(archive, "1.raw", Effect.undefined), writeManifest(archive, { files: [] })]) {
    syncs.failOnce(() => true)
    await expect(Effect.runPromise(write)).rejects.toThrow("EIO")
  }
  expect(readdirSync(empty)).toEqual([])
})

test("the files of a range are those of its kind that overlap it", () => {
  const bounds = ["", "10", "1000", "20", "ff", ""]
  const files = Kind.literals.flatMap((kind) =>
    bounds
      .slice(1)
      .map(
        (end, i): FileEntry => ({ name: `${i}.${kind}`, kind, start: bounds[i]!, end, items: 0, bytes: 0, crc32: 0 })
      )
  )
  const layer: Layer = {
    archive: makeFolderArchive(folder),
    sha256: "",
    manifest: { format: 2, cluster: "1", apiVersion: "V2", timestamp: "1", files }
  }
  const names = (kind: Kind, start: string, end: string) =>
    filesIn(layer, { kind, start, end })
      .map(({ name }) => name)
      .join(" ")
  expect(names("txn", "", "")).toBe("0.txn 1.txn 2.txn 3.txn 4.txn")
  expect(names("raw", "", "10")).toBe("0.raw")
  expect(names("raw", "10", "20")).toBe("1.raw 2.raw")
  expect(names("txn", "0f", "1001")).toBe("0.txn 1.txn 2.txn")
  expect(names("txn", "ff00", "")).toBe("4.txn")
})
