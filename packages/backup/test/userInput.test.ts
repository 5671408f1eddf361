/** Locations and key files, as users write them. */
import { expect, test } from "bun:test"
import { mkdirSync, mkdtempSync, rmSync } from "node:fs"
import { homedir, tmpdir } from "node:os"
import { join } from "node:path"
import { Effect, Result } from "effect"
import { readKeyFiles } from "../src/common/keyFiles.ts"
import { parseLocation } from "../src/common/location.ts"
import { restoreMessages } from "../src/service/restoreMessages.ts"

const parsed = (text, kind) => Result.getOrElse(parseLocation(text, kind), ({ message }) => `refused: ${message}`)
const byBoth = (text) => [parsed(text, "manual"), parsed(text, "continuous")]
const refused = expect.stringMatching(/^refused: (?!.*hunter2)/)

test.each([
  "s3:/bucket/shop",
  "s3:bucket/shop",
  "S3:\\bucket\\shop",
  "s3//bucket/shop",
  "s3;//bucket/shop",
  "://bucket/shop",
  '"s3://bucket/shop"',
  "/app/s3:/bucket/shop",
  "s3:/id:hunter2@bucket",
  "file://host/hunter2"
])("%s is no folder", (text) => {
  expect(byBoth(text)).toEqual([refused, refused])
})

test.each(["minio:9000/bucket", "id:hunter2@host/bucket", "2026-03-01T14:30:00Z", "~ann/backups", "$HOME/backups"])(
  "%s is a folder only for a manual backup, as in earlier releases",
  (text) => {
    expect(byBoth(text)).toEqual([text, refused])
  }
)

test("folders, the home directory and URLs mean the same for both kinds of backups", () => {
  for (const text of ["s3", "s3/shop", "./a:b", "/mnt/14:30", "C:\\backups", "a/~", "s3://bucket/shop"]) {
    expect(byBoth(text)).toEqual([text, text])
  }
  expect(byBoth("~/backups")).toEqual(Array(2).fill(join(homedir(), "backups")))
  expect(byBoth("file:///mnt/a%20b")).toEqual(["/mnt/a b", "/mnt/a b"])
})

test("a folder that an earlier release has made of a URL can still be named", () => {
  const parent = mkdtempSync(join(tmpdir(), "reefkv-location-"))
  const folder = join(parent, "s3:", "bucket")
  mkdirSync(folder, { recursive: true })
  const found = byBoth(folder)
  rmSync(parent, { recursive: true })
  expect(found).toEqual([folder, folder])
})

test("a key in place of its file is not shown in any form, and the name of a missing file is", async () => {
  const messageOf = async (...files) => (await Effect.runPromise(Effect.flip(readKeyFiles(...files)))).message
  const keys = [9, 0xab, 0xfe].flatMap((byte) =>
    ["hex", "base64", "base64url"].map((form) => Buffer.alloc(32, byte).toString(form))
  )
  for (const key of [...keys, "correct horse battery staple"]) {
    for (const text of [key, `${key}\n`, `${key},${key}`, `["${key}"]`, `KEY=${key}`, key.slice(0, 20)]) {
      expect(await messageOf(text, [])).not.toContain(key.slice(0, 12))
      expect(await messageOf(undefined, [text])).not.toContain(key.slice(0, 12))
    }
  }
  expect(await messageOf("missing/backup.key", [])).toBe("the key file cannot be read (ENOENT): missing/backup.key")
  expect(await messageOf(undefined, [tmpdir()])).toBe(`old key file 1 cannot be read (EISDIR): ${tmpdir()}`)
})

test("a restore says at once that it waits, and then every five seconds", () => {
  const told = []
  let nowMs = 0
  const onProgress = restoreMessages(
    "archive",
    () => told.push(nowMs),
    () => nowMs
  )
  for (; nowMs < 11_000; nowMs += 100) onProgress({ step: "wait", done: 0, total: 1, note: "" })
  expect(told).toEqual([0, 5_000, 10_000])
})
