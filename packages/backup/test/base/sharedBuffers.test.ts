import { expect, test } from "bun:test"
import { Effect } from "effect"
import { makeMemoryArchive } from "../../src/archive/memory.ts"
import { checkDataFile, encodePage, writeDataFile } from "../../src/base/dataFile.ts"

const page = () => encodePage([{ key: Uint8Array.of(1), value: new Uint8Array(300_000).fill(7), expiresAt: 0 }])

test("writing a file frees its own blocks, but not the buffer in which received blocks lie", async () => {
  const own = page()
  const { length } = own.bytes
  const received = Buffer.concat([page().bytes, page().bytes])
  const chunks = [
    { bytes: received.subarray(0, length), count: 1 },
    own,
    { bytes: received.subarray(length), count: 1 }
  ]
  const archive = makeMemoryArchive()
  const next = Effect.sync(() => chunks.shift())
  const file = await Effect.runPromise(writeDataFile(archive, "1.raw", next))
  expect(file?.items).toBe(3)
  expect(file && (await Effect.runPromise(checkDataFile(archive, "1.raw", file)))).toBe("intact")
  expect(received).toHaveLength(2 * length)
  expect(own.bytes).toHaveLength(0)
})
