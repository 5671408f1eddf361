import { afterAll, beforeAll, expect, test } from "bun:test"
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { packKey } from "@reefkv/database"
import { open as openKv } from "@reefkv/embedded"
import { openLoader, salvageToStage } from "@reefkv/embedded/tools"
import { commandOf, directoryBytes } from "@reefkv/node/testing"
import { encodeMemcomparable } from "@reefkv/wire"
import { Effect } from "effect"
import { copyRunningStore } from "../../../packages/engine/src/testing/copyRunningStore.ts"
import { blockOn, flipBlock, leafWith, loseValues, pagesOf } from "../../../packages/engine-sqlite/src/testingBlocks.ts"
import { open } from "../../../packages/reefkv/src/index.ts"
import { ciOrHunt } from "../../../scripts/sample.ts"
import { damageAtRandom } from "./damages.ts"
import { changeFile, salvage, scratch } from "./support.ts"
import { makeSamples, salvageAfter } from "./trials.ts"
import { orders } from "./workload.ts"

const shared = scratch()
let samples: Awaited<ReturnType<typeof makeSamples>>
beforeAll(async () => {
  samples = await makeSamples(shared.root, 200)
})
afterAll(() => shared[Symbol.dispose]())

const inFile = (name: string, change: (bytes: Buffer) => Buffer) => (directory: string) =>
  changeFile(join(directory, "store", name), change)

const lose =
  (...marks: Array<string | Uint8Array>) =>
  (directory: string) =>
    loseValues(join(directory, "store/data.db"), ...marks)

/** Flips a bit at each place of `mark`. */
const flipAt = (mark: string) => (bytes: Buffer) => {
  expect(bytes.includes(Buffer.from(mark))).toBe(true)
  for (let at = bytes.indexOf(mark); at >= 0; at = bytes.indexOf(mark, at + 1)) bytes[at]! ^= 1
  return bytes
}
const storedKey = (...parts: Parameters<typeof packKey>[0]) =>
  encodeMemcomparable(Buffer.concat([Buffer.from("x\0\0\0"), packKey(parts)]))
const dropDataJournal = (directory: string) => {
  for (const side of [0, 1]) rmSync(join(directory, `store/data.journal${side}`))
}

test.each([
  ["orders[15]", 15, lose("note-15-round-2")],
  ["orders[0]", 0, inFile("data.db", flipAt("note-0-round-2"))],
  ["raw key raw/0", "raw/0", lose("raw-0-round-2")]
])("the damaged value of %s is the only loss", async (what, key, damage) => {
  const { differing, report } = await salvageAfter(samples.closed, damage)
  expect(differing).toEqual([key])
  expect(report.losses).toMatchObject([{ type: "lost", what }])
})

test.each([
  ["an old version", "closed", lose("note-15-round-1")],
  ["the head of the file", "closed", inFile("data.db", (bytes) => bytes.fill(0, 0, 4_096))],
  ["the Raft log", "closed", inFile("raft.db", (bytes) => bytes.fill(7))],
  ["the scheduler", "killed", (directory: string) => rmSync(join(directory, "scheduler"), { recursive: true })],
  ["the data journal", "killed", dropDataJournal],
  ["a record of the log's journal", "killed", inFile("raft.journal0", flipAt("note-15-round-2"))]
] as const)("damage to %s of a %s directory loses nothing", async (_, state, damage) => {
  const { differing, report } = await salvageAfter(samples[state], damage)
  expect(differing).toEqual([])
  expect(report.losses).toEqual([])
})

test.each(["note-15-round-2", "raw-100-round-2"])(
  "the write of %s is missed if neither journal has it",
  async (mark) => {
    const { differing, silent } = await salvageAfter(samples.killed, (directory) => {
      dropDataJournal(directory)
      inFile("raft.journal0", flipAt(mark))(directory)
    })
    expect(differing.length).toBeWithin(1, 21)
    expect(silent).toEqual([])
  }
)

test("all keys are doubtful in a copy of only the SQLite files of a killed program", async () => {
  const { differing, silent } = await salvageAfter(samples.killed, (directory) => {
    for (const name of readdirSync(directory, { recursive: true, encoding: "utf8" })) {
      if (/journal|-wal|-shm/.test(name)) rmSync(join(directory, name))
    }
  })
  expect(differing).not.toEqual([])
  expect(silent).toEqual([])
})

test.each([
  ["an index entry", storedKey("orders", 1n, "reference", "R15/2")],
  ["the shape", storedKey("orders", 2n)]
])("the indexes are whole after damage to %s and to a row", async (_, key) => {
  expect((await salvageAfter(samples.closed, lose(key, "note-60-round-2"))).differing).toEqual([60])
})

const onPages = (spoil: (page: Buffer) => unknown) =>
  inFile("data.db", (bytes) => {
    for (const page of pagesOf(bytes).slice(2)) spoil(page)
    return bytes
  })

test("all rows are saved, as unverified, if all blocks above the leaves are damaged", async () => {
  const damage = onPages((page) => blockOn(page)?.level > 0 && flipBlock(page))
  const { differing, report } = await salvageAfter(samples.closed, damage)
  expect([differing, report.losses]).toEqual([[], []])
  expect(report.unverified.map(({ what }) => what)).toEqual(["all raw keys", "all collections and transactional keys"])
})

test("nothing is lost or unverified if all interior pages of SQLite are zeros", async () => {
  const { differing, report } = await salvageAfter(
    samples.closed,
    onPages((page) => page[0] === 5 && page.fill(0))
  )
  expect([differing, report]).toEqual([[], { losses: [], notes: [] }])
})

test("most rows are saved, and the others listed, if a leaf is damaged", async () => {
  const damage = inFile("data.db", (bytes) => {
    flipBlock(leafWith(bytes, "note-60-round-2"))
    return bytes
  })
  const { differing, silent } = await salvageAfter(samples.closed, damage)
  expect(differing.length).toBeWithin(1, 50)
  expect(silent).toEqual([])
})

test.each(ciOrHunt([1], [1, 2, 3, 4]))("random damage %d is not silent", async (seed) => {
  const sample = seed % 2 === 0 ? samples.closed : samples.killed
  expect((await salvageAfter(sample, (directory) => damageAtRandom(directory, seed))).silent).toEqual([])
})

test("RocksDB is read on both sides of a damaged block", async () => {
  using files = scratch()
  const { closed } = await makeSamples(files.root, 400, "rocksdb")
  const { differing, report, silent } = await salvageAfter(closed, (directory) => {
    const folder = join(directory, "store/data")
    const tables = readdirSync(folder)
      .filter((name) => name.endsWith(".sst"))
      .map((name) => join(folder, name))
    const [largest] = tables.sort((a, b) => readFileSync(b).length - readFileSync(a).length)
    changeFile(largest!, (bytes) => bytes.fill(7, bytes.length >> 1, (bytes.length >> 1) + 8))
  })
  expect(report.losses).not.toEqual([])
  expect(differing.length).toBeLessThan(150)
  expect(silent).toEqual([])
})

test("writes around splits come out of the Raft log in their order", async () => {
  using files = scratch()
  const running = join(files.root, "running")
  await (await openKv(running)).close()
  await using kv = await openKv(running)
  const keys = ["a", "m", "z"]
  for (const bound of ["n", "b"]) {
    const split = Effect.runPromise(kv.client.splitRegions([bound]))
    for (const round of [1, 2, 3]) await Promise.all(keys.map((key) => kv.put(key, bound + round)))
    await split
  }
  copyRunningStore(running, files.source)
  dropDataJournal(files.source)
  expect((await salvage(files.source, files.target)).losses).toEqual([])
  await using saved = await openKv(files.target)
  for (const key of keys) expect(await saved.getString(key)).toBe("b3")
})

test("the command exits with 4, and the copy keeps the time and has no older value of a lost row", async () => {
  using files = scratch()
  const order = (note: string) => ({ customer: 1, reference: note, note: `${note} note` })
  {
    await using db = await open(files.source, { onEvent() {} })
    for (const note of ["old", "new"]) await db.in(orders).put([1], order(note))
  }
  const ahead = BigInt(Date.now() + 86_400_000) << 18n
  await Effect.runPromise(
    Effect.scoped(Effect.flatMap(openLoader(files.source, undefined), (loader) => loader.raiseTimestamps(ahead)))
  )
  lose("new note")(files.source)
  const program = join(import.meta.dir, "../../../packages/reefkv/src/cli/reefkv.ts")
  const { exitCode, stdout } = Bun.spawnSync([
    ...commandOf(program),
    "ctl",
    "--data",
    files.source,
    "salvage",
    files.target
  ])
  expect(String(stdout)).toStartWith("lost: orders[1] (its value is damaged)\n")
  expect(exitCode).toBe(4)
  await using kv = await openKv(files.target)
  expect(await kv.snapshot().get(packKey(["orders", 0n, 1]))).toBeUndefined()
  expect(await kv.transaction((txn) => txn.timestamp())).toBeGreaterThan(ahead)
})

test("a running or absent source, and a target that is not empty or inside the source, are refused", async () => {
  using files = scratch()
  const { source, target } = files
  await expect(salvage(source, target)).rejects.toThrow("has no store")
  const db = await open(source)
  await expect(salvage(source, target)).rejects.toThrow("stop it first")
  await db.close()
  expect(existsSync(target)).toBe(false)
  mkdirSync(target)
  writeFileSync(join(target, "mine"), "")
  const before = directoryBytes(files.root)
  await expect(salvage(source, target)).rejects.toThrow(`${target}: it is not empty`)
  await expect(salvage(source, join(source, "new"))).rejects.toThrow("it is inside the source")
  expect(directoryBytes(files.root)).toEqual(before)
})

test("the target of an interrupted salvage does not open", async () => {
  using files = scratch()
  await Effect.runPromise(Effect.scoped(salvageToStage(samples.closed.directory, files.target)))
  await expect(open(files.target)).rejects.toThrow("has not finished")
})
