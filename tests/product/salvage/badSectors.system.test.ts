/** A salvage of a directory on a disk that cannot read some sectors. */
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test"
import * as fs from "node:fs"
import { join } from "node:path"
import { scratch } from "./support.ts"
import { makeSamples, salvageAfter } from "./trials.ts"

const shared = scratch()
let samples: Awaited<ReturnType<typeof makeSamples>>
beforeAll(async () => {
  samples = await makeSamples(shared.root, 100)
})
afterAll(() => shared[Symbol.dispose]())

const blockBytes = 4_096
type BadBlocks = (bytes: Buffer) => readonly [first: number, last: number]
const all: BadBlocks = () => [0, Number.POSITIVE_INFINITY]
const first: BadBlocks = () => [0, 0]
const lastUsed: BadBlocks = (bytes) => {
  const block = Math.floor(bytes.findLastIndex((byte) => byte !== 0) / blockBytes)
  return [block - 1, block]
}

/** As on Linux, a read returns the bytes before a bad block, and fails if it starts in one. */
const salvageWith = async (bad: Readonly<Record<string, BadBlocks>>) => {
  const { openSync, readSync } = fs
  const byPath = new Map<string, readonly [number, number]>()
  const byFd = new Map<number, readonly [number, number] | undefined>()
  let failures = 0
  using _opens = spyOn(fs, "openSync").mockImplementation((path, flags, mode) => {
    const fd = openSync(path, flags, mode)
    byFd.set(fd, byPath.get(String(path)))
    return fd
  })
  const read = (fd: number, buffer: Buffer, offset: number, length: number, at: number) => {
    const [from, to] = byFd.get(fd) ?? []
    if (from === undefined || to === undefined || at >= (to + 1) * blockBytes) {
      return readSync(fd, buffer, offset, length, at)
    }
    if (at < from * blockBytes) return readSync(fd, buffer, offset, Math.min(length, from * blockBytes - at), at)
    failures++
    throw Object.assign(new Error("EIO: i/o error, read"), { code: "EIO" })
  }
  using _reads = spyOn(fs, "readSync").mockImplementation(read as typeof readSync)
  const result = await salvageAfter(samples.killed, (directory) => {
    for (const [name, blocks] of Object.entries(bad)) {
      byPath.set(join(directory, name), blocks(fs.readFileSync(join(directory, name))))
    }
  })
  expect(failures).toBeGreaterThan(0)
  return result
}

test.each([
  ["the whole data journal", { "store/data.journal0": all, "store/data.journal1": all }],
  ["the scheduler's journal", { "scheduler/data.journal0": all, "scheduler/data.journal1": all }]
])("nothing is lost if the disk cannot read %s", async (_, bad) => {
  const { differing, report } = await salvageWith(bad)
  expect([differing, report.losses]).toEqual([[], []])
})

test.each([
  ["the start", first],
  ["the end", lastUsed]
])(
  "the missing writes are listed if the disk cannot read %s of the log's journal, nor the data journal",
  async (_, blocks) => {
    const { differing, silent } = await salvageWith({
      "store/data.journal0": all,
      "store/data.journal1": all,
      "store/raft.journal0": blocks
    })
    expect(differing.length).toBeWithin(1, 60)
    expect(silent).toEqual([])
  }
)
