import { expect, test } from "bun:test"
import { createHash } from "node:crypto"
import { Effect } from "effect"
import { makeMemoryArchive } from "../../src/archive/memory.ts"
import { checkDataFile, encodePage, writeDataFile } from "../../src/base/dataFile.ts"
import { compress, expand, frameBytesMax } from "../../src/common/frames.ts"
import { readSealed } from "../../src/log/envelope.ts"

const run = Effect.runPromise
const rows = (bytes: number) => Buffer.alloc(bytes, '{"status":"paid"}')
const noise = (bytes: number) => createHash("shake128", { outputLength: bytes }).digest()

test.each([0, 1, 100, frameBytesMax, 2 * frameBytesMax + 1])("%d bytes come back, and hardly grow", async (bytes) => {
  for (const plain of [rows(bytes), noise(bytes)]) {
    const frames = await run(compress(plain))
    expect(frames.length).toBeLessThanOrEqual(bytes + 24)
    expect(plain.equals(await run(expand(frames, bytes)))).toBe(true)
  }
})

test("other work runs between two frames", async () => {
  let hasRun = false
  setImmediate(() => {
    hasRun = true
  })
  await run(compress(rows(3 * frameBytesMax)))
  expect(hasRun).toBe(true)
})

const frame = Buffer.from(await run(compress(rows(100_000))))
const stating = (plainBytes: number, storedBytes = frame.length - 8) => {
  const changed = Buffer.from(frame.subarray(0, 8 + storedBytes))
  changed.writeUInt32BE(plainBytes, 0)
  changed.writeUInt32BE(storedBytes, 4)
  return changed
}

test.each([
  ["is truncated within a compressed frame", { bytes: 100_000 }, frame.subarray(0, -1)],
  ["a compressed frame is not valid", { bytes: 100_000 }, stating(100_000, 100)],
  ["expands past its stated size of 5000 bytes", { bytes: 5_000 }, stating(5_000)],
  ["expands past its stated size of 100000 bytes", { bytes: 100_000 }, Buffer.concat([frame, frame])],
  ["less than its stated size", { bytes: 100_001 }, frame],
  ["frame states an impossible size", { bytes: 100_000 }, stating(2 ** 31)],
  ["it states an impossible size", { bytes: 2 ** 40 }, frame],
  ["only a later release", { format: 4 }, frame]
])("an object with a right checksum is refused: %s", async (cause, fields, frames) => {
  const label = JSON.stringify({ format: 2, ...fields })
  const bytes = Buffer.concat([Buffer.from(`RKVL\0\0\0${String.fromCharCode(label.length)}${label}`), frames])
  const objects = new Map([["a", Buffer.concat([bytes, createHash("sha256").update(bytes).digest()])]])
  expect((await run(Effect.flip(readSealed(makeMemoryArchive({ objects }), "a")))).message).toContain(cause)
})

test("a compressed data file is refused after each cut, and if it expands past the size in its manifest", async () => {
  const archive = makeMemoryArchive({ pieceBytes: 5 })
  const chunks = [encodePage([{ key: Buffer.from("k"), value: rows(3_000), expiresAt: 0 }])]
  const file = (await run(
    writeDataFile(
      archive,
      "a",
      Effect.sync(() => chunks.pop()),
      { isCompressed: true }
    )
  ))!
  const stored = archive.objects.get("a")!
  const check = (bytes: Uint8Array) => {
    archive.objects.set("a", bytes)
    return run(Effect.catch(checkDataFile(archive, "a", file), ({ message }) => Effect.succeed(message)))
  }
  expect(stored.length).toBeLessThan(file.bytes / 10)
  expect(await check(stored)).toBe("intact")
  for (let at = 0; at < stored.length; at++) expect(await check(stored.subarray(0, at))).toContain("damaged")
  expect(await check(Buffer.concat([stored, frame]))).toContain(`expands past its stated size of ${file.bytes} bytes`)
})
