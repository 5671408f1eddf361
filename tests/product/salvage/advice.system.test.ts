/** Damages each kind of file of each engine, and does what the error says. */
import { afterAll, beforeAll, describe, expect, spyOn, test } from "bun:test"
import * as fs from "node:fs"
import { join } from "node:path"
import { open } from "../../../packages/reefkv/src/index.ts"
import { sampleOf } from "../../../scripts/sample.ts"
import { changeFile, salvage, scratch } from "./support.ts"
import { compareSalvage, makeSamples } from "./trials.ts"
import { checkReads } from "./workload.ts"

const middleOf = (bytes: Buffer) => bytes.findLastIndex((byte) => byte !== 0) >> 1
const damages = {
  flipped: (path: string) =>
    changeFile(path, (bytes) => bytes.fill(bytes[middleOf(bytes)] ^ 4, middleOf(bytes), middleOf(bytes) + 1)),
  truncated: (path: string) => changeFile(path, (bytes) => bytes.subarray(0, middleOf(bytes))),
  deleted: (path: string) => fs.rmSync(path, { recursive: true })
}

/** Of several files that match, the newest is damaged. The loss of a file marked `true` must cost no key. */
const filesOf = {
  sqlite: [
    ["data.db", false],
    ["data.journal0", true],
    ["raft.db", true],
    ["raft.journal0", true]
  ],
  rocksdb: [
    [".sst", false],
    [".blob", false],
    ["MANIFEST-", true],
    ["CURRENT", true],
    ["OPTIONS-", true],
    ["data.journal0", true],
    ["data.durable", true]
  ]
} as const

const refusalOf = (directory: string, engine: "sqlite" | "rocksdb"): Promise<string | undefined> =>
  open(directory, { engine, onEvent() {} }).then(
    (db) => db.close(),
    (error) => error.message
  )

describe.each(["sqlite", "rocksdb"] as const)("%s", (engine) => {
  const shared = scratch()
  let samples: Awaited<ReturnType<typeof makeSamples>>
  beforeAll(async () => {
    samples = await makeSamples(shared.root, 40, engine)
  })
  afterAll(() => shared[Symbol.dispose]())

  const cases = filesOf[engine].flatMap(([name, isSpare]) => Object.keys(damages).map((how) => [how, name, isSpare]))
  // In CI, the files take turns with the kinds of damage.
  test.each(sampleOf(cases, (_, at) => at % 3 === Math.floor(at / 3) % 3))(
    "the advice for a %s %s works",
    async (how, part, isSpare) => {
      using files = scratch()
      const { directory, model } = samples.killed
      const names = fs.readdirSync(join(directory, "store"), { recursive: true, encoding: "utf8" })
      const name = join(
        "store",
        names.sort().findLast((one) => one.includes(part) && !/-(wal|shm)$/.test(one))
      )
      const opened = join(files.root, "opened")
      for (const copy of [files.source, opened]) {
        fs.cpSync(directory, copy, { recursive: true })
        damages[how](join(copy, name))
      }
      const refusal = await refusalOf(opened, engine)
      if (refusal !== undefined) expect(refusal).toContain("salvage NEW_DIR")
      // Reads and the scrub can find the damage later, and give the same advice.
      const { differing, silent } = await compareSalvage(files.source, files.target, model)
      expect(isSpare ? differing : silent).toEqual([])
      if (!/put (it )?back/.test(refusal ?? "")) return
      fs.cpSync(join(directory, name), join(opened, name))
      await using db = await open(opened, { engine })
      expect(await checkReads(db, model)).toEqual({ wrong: 0, failed: 0 })
    }
  )

  test("a salvage that fails does not advise a salvage", async () => {
    using files = scratch()
    const { renameSync } = fs
    using _ = spyOn(fs, "renameSync").mockImplementation((from, to) => {
      renameSync(from, to)
      // The disk of the target loses the new file's content.
      if (String(to).startsWith(files.target) && String(to).endsWith("raft.db")) fs.truncateSync(to, 100)
    })
    const message = await salvage(samples.closed.directory, files.target).catch((error) => error.message)
    expect(message).toMatch(/SQLITE_CORRUPT.*restore a backup/)
    expect(message).not.toContain("salvage NEW_DIR")
  })
})

test("a salvage replays the journal if RocksDB's whole folder is lost", async () => {
  using files = scratch()
  const { directory, model } = (await makeSamples(files.root, 40, "rocksdb")).killed
  fs.cpSync(directory, files.source, { recursive: true })
  damages.deleted(join(files.source, "store/data"))
  expect(await refusalOf(files.source, "rocksdb")).toContain("salvage NEW_DIR")
  const { differing, silent } = await compareSalvage(files.source, files.target, model)
  expect(differing.length).toBeWithin(1, model.size)
  expect(silent).toEqual([])
})
