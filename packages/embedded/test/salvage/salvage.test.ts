/** The promises of "Salvage a damaged database" in docs/guide/recovery.md, on a small embedded database. */
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test"
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { runScoped } from "@reefkv/engine/testing"
import { nextKey } from "@reefkv/wire"
import { Effect } from "effect"
import { leafWith, loseValues } from "../../../engine-sqlite/src/testingBlocks.ts"
import { open } from "../../src/clients/open.ts"
import type { Loss } from "../../src/salvage/Copy.ts"
import { salvageToStage } from "../../src/salvage/salvage.ts"
import { directoryBytes, expectRefusal, scratch } from "../scratch.ts"

const rawKeys = ["raw-a", "raw-b", "raw-c"]
/** A short value is stored in its version. A long one has a row of its own, and this one needs overflow pages. */
const txnValues = { "txn-long": `new long ${"x".repeat(9_000)}`, "txn-short": "new short" }
const everything = { ...Object.fromEntries(rawKeys.map((key) => [key, `value of ${key}`])), ...txnValues }

const samples = scratch()
const [closed, killed] = [samples.source, join(samples.root, "killed")]
let lastTimestamp: bigint
let warnings: Disposable
beforeAll(async () => {
  await using kv = await open(closed)
  // The copy must continue the time of the source, and not that of the machine.
  kv.embedded.advanceClock(86_400_000)
  // Each open warns of that.
  warnings = spyOn(process, "emitWarning").mockImplementation(() => {})
  for (const key of [...rawKeys, "raw-deleted", "raw-range"])
    await kv.put(key, `value of ${key}`, { ttlSeconds: 50_000 })
  await kv.delete("raw-deleted")
  await kv.deleteRange({ prefix: "raw-r" })
  for (const valueOf of [() => "old", (key) => txnValues[key]]) {
    await kv.transaction(async (txn) => {
      for (const key of Object.keys(txnValues)) await txn.put(key, valueOf(key))
    })
  }
  // A read waits until the commit has reached its key.
  for (const key of Object.keys(txnValues)) await kv.snapshot().get(key)
  lastTimestamp = await kv.snapshot().timestamp()
  // A store this small keeps all writes in its journals.
  cpSync(closed, killed, { recursive: true })
})
afterAll(() => {
  for (const used of [samples, warnings]) used[Symbol.dispose]()
})

type Damage = (store: string) => void

const flip =
  (name: string, text: string): Damage =>
  (store) => {
    const bytes = readFileSync(join(store, name))
    expect(bytes.includes(text)).toBe(true)
    for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1)) bytes[at]! ^= 1
    writeFileSync(join(store, name), bytes)
  }
const zeroPageWith =
  (text: string): Damage =>
  (store) => {
    const bytes = readFileSync(join(store, "data.db"))
    leafWith(bytes, text).fill(0)
    writeFileSync(join(store, "data.db"), bytes)
  }
const dropDataJournal: Damage = (store) => {
  for (const side of [0, 1]) rmSync(join(store, `data.journal${side}`))
}

const storedKey = (key: string) => Buffer.from(`${key[0] === "r" ? "r" : "x"}\0\0\0${key}`)
const covers = ({ end, start }: Loss, key: string) =>
  Buffer.compare(start, storedKey(key)) <= 0 && Buffer.compare(storedKey(key), end) < 0

/** Also checks what holds after any damage: the source is unchanged, and the copy keeps TTLs and the time. */
const salvageAfter = async (sample: string, ...damages: ReadonlyArray<Damage>) => {
  using files = scratch()
  cpSync(sample, files.source, { recursive: true })
  for (const damage of damages) damage(join(files.source, "store"))
  const before = directoryBytes(files.source)
  const { losses, notes, unverified } = await runScoped(
    Effect.tap(salvageToStage(files.source, files.target), ({ stage }) => stage.publish)
  )
  expect(directoryBytes(files.source)).toEqual(before)
  await using kv = await open(files.target)
  const rows: Record<string, string> = {}
  for (const reader of [kv, kv.snapshot()])
    for await (const [key, value] of reader.scan()) rows[Buffer.from(key).toString()] = Buffer.from(value).toString()
  if ("raw-a" in rows) expect(await kv.getTtl("raw-a")).toBeWithin(40_000, 50_002)
  expect(await kv.snapshot().timestamp()).toBeGreaterThan(lastTimestamp)
  return { losses, notes, rows, unverified }
}
const nothingLost = { losses: [], notes: [], rows: everything, unverified: [] }

test("a salvage of an intact database copies every row, and lists nothing", async () => {
  expect(await salvageAfter(closed)).toEqual(nothingLost)
})

test("a salvage ignores the file of an unfinished conversion", async () => {
  const leaveDraft: Damage = (store) => writeFileSync(join(store, "data.db.blocks"), "half a file")
  expect(await salvageAfter(closed, leaveDraft)).toEqual(nothingLost)
})

test("a salvage replays the data journal of a killed database", async () => {
  const { rows } = await salvageAfter(killed, flip("raft.journal0", "value of raw-b"))
  expect(rows).toEqual(everything)
})

test("a salvage replays the Raft log if the data journal is lost", async () => {
  expect(await salvageAfter(killed, dropDataJournal)).toEqual(nothingLost)
})

test("a salvage lists exactly the keys whose values are damaged, and no older value takes their place", async () => {
  const loseShort: Damage = (store) => loseValues(join(store, "data.db"), "value of raw-b", "new short")
  const { losses, rows } = await salvageAfter(closed, loseShort, flip("data.db", "new long"))
  expect(Object.keys(rows)).toEqual(["raw-a", "raw-c"])
  expect(losses.toSorted((a, b) => Buffer.compare(a.start, b.start))).toEqual(
    ["raw-b", "txn-long", "txn-short"]
      .map(storedKey)
      .map((start) => ({ type: "lost", start, end: nextKey(start), cause: "its value is damaged" }))
  )
})

test.each([
  ["a page of versions is lost", closed, [zeroPageWith("new short")], ["txn-long", "txn-short"]],
  ["neither journal has a write", killed, [dropDataJournal, flip("raft.journal0", "value of raw-b")], ["raw-b"]]
])("a salvage lists the missing keys as doubtful if %s", async (_, sample, damages, missing) => {
  const { losses, rows } = await salvageAfter(sample, ...damages)
  expect(Object.keys(everything).filter((key) => rows[key] !== everything[key])).toEqual(missing)
  for (const key of missing) expect(losses.find((loss) => covers(loss, key))?.type).toBe("doubtful")
})

test.each(["sqlite", "rocksdb"])(
  "missing journals prove no clean close of %s if raft.db is missing too",
  async (engine) => {
    using files = scratch()
    const running = join(files.root, "running")
    await (await open({ directory: running, engine })).close()
    await using kv = await open({ directory: running, engine })
    await kv.put("raw-a", "acknowledged")
    cpSync(running, files.source, { recursive: true, filter: (path) => !/(raft\.db.*|\.journal[01])$/.test(path) })
    const { losses } = await runScoped(salvageToStage(files.source, files.target))
    expect(losses.find((loss) => covers(loss, "raw-a"))?.type).toBe("doubtful")
  }
)

test.each(["sqlite", "rocksdb"])(
  "a running %s database is refused after its lock files are deleted",
  async (engine) => {
    using files = scratch()
    const { source, target } = files
    await using _ = await open({ directory: source, engine })
    for (const name of readdirSync(source, { recursive: true })) if (name.endsWith(".lock")) rmSync(join(source, name))
    await expectRefusal(Effect.scoped(salvageToStage(source, target)), /store: another process.*stop it first/)
  }
)

test("a refused salvage changes no byte", async () => {
  using files = scratch()
  const { root, source, target } = files
  const salvage = (from: string, to: string) => Effect.scoped(salvageToStage(from, to))
  await expectRefusal(salvage(source, target), "has no store")
  cpSync(closed, source, { recursive: true })
  {
    await using _ = await open(source)
    await expectRefusal(salvage(source, target), "stop it first")
  }
  expect(existsSync(target)).toBe(false)
  mkdirSync(target)
  writeFileSync(join(target, "mine"), "")
  const before = directoryBytes(root)
  await expectRefusal(salvage(source, target), "it is not empty")
  await expectRefusal(salvage(source, join(source, "new")), "it is inside the source")
  expect(directoryBytes(root)).toEqual(before)
})

test("the target of an interrupted salvage can be neither opened nor salvaged", async () => {
  using files = scratch()
  await runScoped(salvageToStage(closed, files.target))
  const error = await open(files.target).catch((error) => error)
  expect(error).toMatchObject({ reason: "refused", message: expect.stringContaining("has not finished") })
  await expectRefusal(Effect.scoped(salvageToStage(files.target, files.source)), "has not finished")
})
