import { afterAll, expect, test } from "bun:test"
import { appendFileSync, mkdtempSync, readdirSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { crc32 } from "@reefkv/checksum"
import { watchSyncs } from "@reefkv/disk/testing"
import { Effect } from "effect"
import { isIntact, writeDataFile } from "../src/base/dataFile.ts"
import { filesIn } from "../src/base/layerPages.ts"
import { type FileEntry, type Layer, writeManifest } from "../src/base/Manifest.ts"
import { Kind } from "../src/common/Kind.ts"

const folder = mkdtempSync(join(tmpdir(), "reefkv-backup-files-"))
afterAll(() => rmSync(folder, { recursive: true }))

test("a file is intact only with its length and its checksum", async () => {
  const path = join(folder, "file")
  const chunks = [{ bytes: Uint8Array.of(1, 2, 3), count: 1 }]
  const written = await Effect.runPromise(
    writeDataFile(
      path,
      Effect.sync(() => chunks.shift())
    )
  )
  const check = (expected: typeof written) => Effect.runPromise(isIntact(path, expected))
  expect(await check(written)).toBe(true)
  expect(await check({ ...written, crc32: written.crc32 ^ 1 })).toBe(false)
  const more = Uint8Array.of(0)
  appendFileSync(path, more)
  expect(await check({ ...written, crc32: crc32(more, written.crc32) })).toBe(false)
})

test("after a failed sync a file of a backup and its manifest do not get their names", async () => {
  using syncs = watchSyncs()
  const empty = mkdtempSync(join(folder, "failed-"))
  syncs.failOnce(() => true)
  await expect(Effect.runPromise(writeDataFile(join(empty, "1.raw"), Effect.undefined))).rejects.toThrow("EIO")
  // The names of the files, the manifest, and its name.
  for (const nth of [1, 2, 3]) {
    let left = nth
    syncs.failOnce(() => --left === 0)
    await expect(Effect.runPromise(writeManifest(empty, { files: [] }))).rejects.toThrow("EIO")
  }
  expect(readdirSync(empty)).toEqual(["1.raw.part"])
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
    folder,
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
