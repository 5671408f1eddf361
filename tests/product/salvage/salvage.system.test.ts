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
import { open } from "../../../packages/reefkv/src/index.ts"
import { ciOrHunt, sampleOf } from "../../../scripts/sample.ts"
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

/** Flips a bit `offset` bytes behind each place of `mark`. */
const flipAt =
  (mark: string | Uint8Array, offset = 0) =>
  (bytes: Buffer) => {
    expect(bytes.includes(Buffer.from(mark))).toBe(true)
    for (let at = bytes.indexOf(mark); at >= 0; at = bytes.indexOf(mark, at + 1)) bytes[at + offset]! ^= 1
    return bytes
  }
const storedKey = (...parts: Parameters<typeof packKey>[0]) =>
  encodeMemcomparable(Buffer.concat([Buffer.from("x\0\0\0"), packKey(parts)]))
const dropDataJournal = (directory: string) => {
  for (const side of [0, 1]) rmSync(join(directory, `store/data.journal${side}`))
}

test.each([
  ["note-15-round-2", 15, "orders[15]"],
  ["note-60-round-2", 60, "orders[60]"],
  ["raw-0-round-2", "raw/0", "raw key raw/0"]
])("the damaged value %s is the only loss", async (mark, key, what) => {
  const { differing, report } = await salvageAfter(samples.closed, inFile("data.db", flipAt(mark)))
  expect(differing).toEqual([key])
  expect(report.losses).toMatchObject([{ type: "lost", what }])
})

test.each([
  ["an old version", "closed", inFile("data.db", flipAt("note-15-round-1"))],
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

test.each(
  sampleOf(
    [
      ["an index entry", storedKey("orders", 1n, "reference", "R15/2"), 0],
      ["the key of the shape", storedKey("orders", 2n), 0],
      ["the value of the shape", storedKey("orders", 2n), 50]
    ],
    (_, at) => at !== 1
  )
)("the indexes are whole after damage to %s and to a row", async (_, key, offset) => {
  const damage = inFile("data.db", (bytes) => flipAt("note-60-round-2")(flipAt(key, offset)(bytes)))
  expect((await salvageAfter(samples.closed, damage)).differing).toEqual([60])
})

test.each([
  ["all interior pages are zeros", (page: Buffer) => page[0] === 2 && page.fill(0)],
  ["leaves count one cell too few", (page: Buffer) => page[0] === 10 && page.includes("note-") && page[4]!--]
])("most rows are saved, and the others listed, if %s", async (_, spoil) => {
  const damage = inFile("data.db", (bytes) => {
    for (let at = 2 * 4_096; at < bytes.length; at += 4_096) spoil(bytes.subarray(at, at + 4_096))
    return bytes
  })
  const { differing, silent } = await salvageAfter(samples.closed, damage)
  expect(differing.length).toBeWithin(1, 20)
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
  inFile("data.db", flipAt("new note"))(files.source)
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
