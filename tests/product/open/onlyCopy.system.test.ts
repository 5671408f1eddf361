/** Damaged files of a database without another replica. */
import { afterAll, expect, test } from "bun:test"
import {
  closeSync,
  existsSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
  writeSync
} from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { open as openBytes } from "@reefkv/embedded"
import { commandOf } from "@reefkv/node/testing"
import {
  changeRows,
  flipBlock,
  leafWith,
  loseValues,
  storedRows
} from "../../../packages/engine-sqlite/src/testingBlocks.ts"
import { collection, type DatabaseEvent, open, unchecked } from "../../../packages/reefkv/src/index.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-only-copy-"))
afterAll(() => rmSync(root, { recursive: true }))
const newDirectory = (): string => mkdtempSync(join(root, "db-"))
const dataFile = (directory: string): string => join(directory, "store", "data.db")

const timeoutMs = 60_000
const pageBytes = 4_096
const quiet = { onEvent: () => {} }
const notes = collection("notes", { key: [Number], value: unchecked<string>() })
const ids = Array.from({ length: 1_000 }, (_, id) => id)
const textOf = (id: number): string => `note-${id}-text`
const damaged = { reason: "refused", code: "damaged", message: expect.stringContaining("salvage") }

const filled = async (): Promise<string> => {
  const directory = newDirectory()
  await using db = await open(directory)
  await db.in(notes).putMany(ids.map((id) => [[id], textOf(id)]))
  return directory
}

type Harm = (page: Buffer) => void
const zeroPage: Harm = (page) => page.fill(0)
const dropRow: Harm = (page) => page.writeUInt16BE(page.readUInt16BE(3) - 1, 3)

/** Changes the page of data.db whose leaf has the text. */
const damage = (directory: string, harm: Harm, text = textOf(500)): void => {
  const bytes = readFileSync(dataFile(directory))
  harm(leafWith(bytes, text))
  writeFileSync(dataFile(directory), bytes)
}
const loseValue = (directory: string) => loseValues(dataFile(directory), textOf(500))

test.each([
  ["value", loseValue],
  ["block", (directory: string) => damage(directory, flipBlock)],
  ["page", (directory: string) => damage(directory, zeroPage)]
])(
  "a damaged %s fails only the calls that need it, at each start",
  async (_, harm) => {
    const directory = await filled()
    harm(directory)
    for (const round of [1, 2]) {
      const reported = Promise.withResolvers<DatabaseEvent>()
      await using db = await open(directory, {
        onEvent: (event) => event.type === "damaged" && reported.resolve(event)
      })
      await expect(db.in(notes).get(500)).rejects.toMatchObject(damaged)
      expect(await reported.promise).toMatchObject({ message: expect.stringContaining("no other replica") })
      await expect(db.in(notes).list().toArray()).rejects.toMatchObject(damaged)
      await db.in(notes).put([round], "new")
      expect([await db.in(notes).get(1), await db.in(notes).get(999)]).toEqual(["new", textOf(999)])
    }
    const cli = join(import.meta.dir, "../../../packages/reefkv/src/cli/reefkv.ts")
    const { exitCode, stdout } = Bun.spawnSync([...commandOf(cli), "ctl", "--data", directory, "status"])
    expect([exitCode, String(stdout)]).toEqual([1, expect.stringContaining("the data is damaged: ")])
  },
  timeoutMs
)

test(
  "a program that closes as soon as a page has failed is told, and the note stays until the page can be read",
  async () => {
    const directory = await filled()
    let restore = () => {}
    damage(directory, (page) => {
      const [at, intact] = [page.byteOffset, Buffer.from(page)]
      restore = () => {
        using file = new DisposableStack()
        writeSync(file.adopt(openSync(dataFile(directory), "r+"), closeSync), intact, 0, pageBytes, at)
      }
      page.fill(0)
    })
    const run = async (use) => {
      const events: Array<string> = []
      const db = await open(directory, { onEvent: ({ type }) => events.push(type) })
      await use(db.in(notes))
      await db.close()
      return { events, hasNote: existsSync(join(directory, "scheduler", "damage.txt")) }
    }
    const failRead = (rows) => expect(rows.get(500)).rejects.toMatchObject(damaged)
    expect(await run(failRead)).toEqual({ events: ["damaged"], hasNote: true })
    expect(await run((rows) => rows.get(1))).toMatchObject({ hasNote: true })
    restore()
    expect(await run((rows) => rows.get(500))).toEqual({ events: [], hasNote: false })
  },
  timeoutMs
)

test(
  "a store opens although the first page of its values is damaged",
  async () => {
    const directory = newDirectory()
    {
      await using kv = await openBytes(directory)
      await kv.putMany(ids.map((id) => [`key-k${id}-end`, textOf(id)]))
    }
    damage(directory, zeroPage, "k0-end")
    await using kv = await openBytes(directory)
    await expect(kv.get("key-k0-end")).rejects.toMatchObject(damaged)
    expect(await kv.get("key-k999-end")).toHaveLength(textOf(999).length)
  },
  timeoutMs
)

test(
  "a damaged block of RocksDB fails only the reads of its keys",
  async () => {
    const options = { directory: newDirectory(), engine: "rocksdb" } as const
    const hashOf = (id: number): string => Bun.SHA512.hash(String(id), "base64").repeat(8)
    {
      await using kv = await openBytes(options)
      await kv.putMany(ids.map((id) => [textOf(id), hashOf(id)]))
    }
    const folder = join(options.directory, "store", "data")
    for (const name of readdirSync(folder).filter((one) => one.endsWith(".sst"))) {
      const bytes = readFileSync(join(folder, name))
      const at = bytes.indexOf(hashOf(500).slice(20, 30))
      if (at >= 0) writeFileSync(join(folder, name), bytes.fill(0, at, at + 1))
    }
    await using kv = await openBytes(options)
    await expect(kv.get(textOf(500))).rejects.toMatchObject(damaged)
    await kv.put("other", "1")
    expect((await kv.getMany(["other", textOf(999)])).map((value) => value?.length)).toEqual([1, hashOf(999).length])
  },
  timeoutMs
)

test(
  "a region that release 0.5 has halted for a value runs again, but not one that has lost entries",
  async () => {
    const halted = async (why: string): Promise<string> => {
      const directory = await filled()
      const ops = storedRows(dataFile(directory), ["raft"])
        .map(({ key }) => Buffer.from(key).toString("latin1"))
        .filter((name) => /^region.*state$/s.test(name))
        .map((name) => Buffer.from(name.replace("state", "damaged"), "latin1"))
        .map((key) => ({ type: "put", cf: "raft", key, value: Buffer.from(why) }) as const)
      changeRows(dataFile(directory), ops)
      return directory
    }
    await using db = await open(await halted("the value of 78 in write is corrupt: its checksum does not match"))
    expect(await db.in(notes).get(7)).toBe(textOf(7))
    await expect(open(await halted("it has acknowledged entry 9"), quiet)).rejects.toMatchObject(damaged)
  },
  timeoutMs
)

test(
  "writes into a bad block and beside it are flushed, and the damage stays visible",
  async () => {
    const directory = newDirectory()
    {
      await using kv = await openBytes(directory)
      await kv.putMany(ids.map((id) => [String(id), textOf(id)]))
    }
    damage(directory, flipBlock)
    {
      await using kv = await openBytes(directory)
      for (const key of ["500", "7"]) await kv.put(key, "new")
    }
    await using kv = await openBytes(directory)
    await expect(kv.get("501")).rejects.toMatchObject(damaged)
    await kv.put("8", "newer")
    expect(await Promise.all(["7", "8", "9"].map((key) => kv.getString(key)))).toEqual(["new", "newer", textOf(9)])
  },
  timeoutMs
)

test(
  "a store whose file cannot take its writes refuses further ones, and serves those that it has acknowledged",
  async () => {
    const directory = newDirectory()
    {
      await using kv = await openBytes(directory)
      await kv.putMany(ids.map((id) => [String(id), textOf(id)]))
    }
    damage(directory, zeroPage)
    const large = new Uint8Array(1_000_000)
    let written = 0
    for (let round = 0; round < 3; round++) {
      await using kv = await openBytes(directory)
      if (round === 0) await kv.put("500", "new")
      const fill = async () => {
        for (; written < 200; written++) await kv.put(`large-${written}`, large)
      }
      await expect(fill()).rejects.toMatchObject(damaged)
      const values = await kv.getMany(["500", "7", `large-${written - 1}`, `large-${written}`])
      expect(values.map((value) => value?.length)).toEqual([3, textOf(7).length, large.length, undefined])
    }
  },
  timeoutMs
)

test.each([0, 3])(
  "a backup is refused if a page has lost a row, with %d MB of other rows",
  async (megabytes) => {
    const directory = await filled()
    {
      await using db = await open(directory)
      for (let i = 1; i <= megabytes; i++) await db.in(notes).put([-i], "x".repeat(1_000_000))
    }
    await using db = await open(directory, quiet)
    await db.backup(newDirectory())
    damage(directory, dropRow)
    const to = newDirectory()
    await expect(db.backup(to)).rejects.toMatchObject({
      code: "damaged",
      message: expect.stringContaining("rows may be missing")
    })
    expect(existsSync(join(to, "manifest.json"))).toBe(false)
    expect(await db.in(notes).get(7)).toBe(textOf(7))
  },
  timeoutMs
)

test(
  "a watch that has to read a damaged change ends with the reason",
  async () => {
    const directory = newDirectory()
    const before = await openBytes(directory)
    const since = await before.snapshot().timestamp()
    await before.transaction((txn) => txn.put("a", textOf(500))).finally(() => before.close())
    loseValue(directory)
    await using kv = await openBytes(directory)
    await expect(kv.watch({ prefix: "a", since })[Symbol.asyncIterator]().next()).rejects.toMatchObject(damaged)
  },
  timeoutMs
)
