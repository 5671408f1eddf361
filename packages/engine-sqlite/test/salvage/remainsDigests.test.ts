/** What a salvage learns from the digests of `raft.db`, and of `data.db` in version 4. */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { allFamilies, WriteBatch } from "@reefkv/engine"
import { entriesFrom, runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Effect } from "effect"
import { pageBytes } from "../../src/contract/options.ts"
import { sqliteRemains } from "../../src/salvage/data.ts"
import { logRemains } from "../../src/salvage/log.ts"
import { makeSqliteRaftLog } from "../../src/store/store.ts"
import { createRowFile, writeRowFile } from "./rowFile.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-remains-"))
afterAll(() => rmSync(root, { recursive: true }))
const keyOf = (id: number) => Buffer.from(`key-${String(id).padStart(4, "0")}`)
let earlier: Buffer
let latest: Buffer

/** The family `write` has several digests. The second write changes one row of each family without changing its size. */
beforeAll(() => {
  const path = join(root, "sample/data.db")
  createRowFile(path)
  const [first, second] = [new WriteBatch(), new WriteBatch()]
  for (const cf of allFamilies) {
    for (let id = 0; id < (cf === "write" ? 2_000 : 400); id++)
      first.put(cf, keyOf(id), Buffer.from(`old ${cf} ${id}.`))
    second.put(cf, keyOf(10), Buffer.from(`new ${cf} 10.`))
  }
  earlier = writeRowFile(path, first, 1)
  latest = writeRowFile(path, second, 2)
})

const pageWith = (file: Buffer, text: string): Buffer => {
  expect(file.includes(text)).toBe(true)
  const start = file.indexOf(text) - (file.indexOf(text) % pageBytes)
  return file.subarray(start, start + pageBytes)
}
const loseWrite = (file: Buffer, page: Buffer): void => {
  const start = page.byteOffset - file.byteOffset
  earlier.copy(page, 0, start, start + pageBytes)
}
const rootPage = (file: Buffer, table: string): Buffer => {
  const db = new Database(join(root, "sample/data.db"))
  const page = Number(db.prepare("SELECT rootpage FROM sqlite_schema WHERE name = ?").pluck().get(table))
  db.close()
  return file.subarray((page - 1) * pageBytes, page * pageBytes)
}

const findingsAfter = (damage: (file: Buffer) => unknown, sql?: string) => {
  const directory = mkdtempSync(join(root, "damaged-"))
  const file = Buffer.from(latest)
  damage(file)
  writeFileSync(join(directory, "data.db"), file)
  if (sql !== undefined) new Database(join(directory, "data.db")).exec(sql).close()
  const remains = sqliteRemains(directory)
  const lines: Array<string> = remains.doubt === undefined ? [] : [remains.doubt]
  for (const cf of allFamilies) {
    const found = remains.read(cf, ({ end, start, type }) =>
      lines.push(`${type} ${cf} ${Buffer.from(start)}..${Buffer.from(end)}`)
    )
    for (const { type } of found) if (type !== "row" && !lines.includes(`${type} ${cf}`)) lines.push(`${type} ${cf}`)
  }
  remains.close()
  return lines
}

test("an intact file matches its digests, also without its first page", () => {
  expect(findingsAfter(() => {})).toEqual([])
  expect(findingsAfter((file) => file.fill(0, 0, pageBytes))).toEqual([])
})

test("the tables of a migrated file of release 0.1 are found without its schema", () => {
  const directory = join(root, "migrated")
  const path = join(directory, "data.db")
  createRowFile(path, ["lock", "write", "raft", "default", "raw", "raw_lock", "raw_write"])
  const batch = new WriteBatch()
  for (const cf of allFamilies) batch.put(cf, keyOf(1), Buffer.from(cf))
  writeFileSync(path, writeRowFile(path, batch, 1).fill(0, 0, pageBytes))
  const remains = sqliteRemains(directory)
  const found = allFamilies.map((cf) => [...remains.read(cf)].map(({ value }) => String(value)))
  remains.close()
  expect(found).toEqual(allFamilies.map((cf) => [cf]))
})

test.each([...allFamilies])("an outdated page of the family %s is found, in its range only", (cf) => {
  const end = cf === "write" ? "key-0512" : ""
  expect(findingsAfter((file) => loseWrite(file, pageWith(file, `new ${cf} 10.`)))).toEqual([`differs ${cf} ..${end}`])
})

test.each([
  ["value", 0],
  ["checksum", -1]
])("a damaged %s explains a mismatch, unless a page is outdated too", (_, offset) => {
  const flip = (file: Buffer) => {
    file[file.indexOf("old write 300.") + offset]! ^= 1
  }
  expect(findingsAfter(flip)).toEqual(["key write"])
  const both = (file: Buffer) => [flip(file), loseWrite(file, pageWith(file, "new write 10."))]
  expect(findingsAfter(both)).toEqual(["key write", "differs write ..key-0512"])
})

test.each([
  ["write", "gap", "key-0512"],
  ["raw", "key", ""]
])("the other rows in the range of an unreadable page of %s are unverified", (cf, type, end) => {
  const found = findingsAfter((file) => pageWith(file, `old ${cf} 300.`).fill(0))
  expect(found).toEqual([`${type} ${cf}`, `unverified ${cf} ..${end}`])
})

test("outdated digests make everything doubtful, and unreadable ones leave it unverified", () => {
  expect(findingsAfter((file) => loseWrite(file, rootPage(file, "row_digest")))[0]).toContain("digests of data.db")
  const unverified = allFamilies.map((cf) => `unverified ${cf} ..`)
  expect(findingsAfter((file) => rootPage(file, "row_digest").fill(0))).toEqual(unverified)
})

test.each([
  ["that the engine has flagged differs", -1, ["differs lock .."]],
  ["without a digest yet is unverified", -2, ["unverified lock .."]]
])("a range %s", (_, rows, expected) => {
  expect(findingsAfter(() => {}, `UPDATE row_digest SET rows = ${rows} WHERE position = x'02'`)).toEqual(expected)
})

test("all rows are unverified after a write of an older release, which voids the digests", () => {
  const sql = "DELETE FROM cf_lock; DELETE FROM row_digest WHERE position = x''"
  expect(findingsAfter(() => {}, sql)).toEqual(allFamilies.map((cf) => `unverified ${cf} ..`))
})

test("no outdated page of raft.db hides the last entry of a group", async () => {
  const directory = join(root, "log")
  const path = join(directory, "raft.db")
  const append = async (index: number) => {
    const opened = makeSqliteRaftLog({ directory, checkpointWorker: false, syncThread: false })
    await runScoped(
      Effect.flatMap(opened, (log) => log.append([{ groupId: 7, entries: entriesFrom(index, index, 1, 10) }]))
    )
    return readFileSync(path)
  }
  const [first, second] = [await append(1), await append(2)]
  const findingsIn = (file: Buffer) => {
    writeFileSync(path, file)
    const found = [...logRemains(directory)]
    return found.map((one) =>
      one.type === "gap" ? "gap" : `${one.type} ${"entry" in one ? one.entry.index : one.index}`
    )
  }
  const intact = ["truncated 0", "entry 1", "entry 2", "reached 2"]
  expect(findingsIn(second)).toEqual(intact)
  expect(findingsIn(Buffer.from(second).fill(0, 0, pageBytes))).toEqual(intact)
  const seen = new Set<string>()
  for (let at = 0; at < first.length; at += pageBytes) {
    seen.add(findingsIn(Buffer.from(second).fill(first.subarray(at, at + pageBytes), at, at + pageBytes)).join())
  }
  expect([...seen].sort()).toEqual([
    "truncated 0,entry 1,entry 2,gap,reached 1",
    "truncated 0,entry 1,entry 2,gap,reached 2",
    intact.join(),
    "truncated 0,entry 1,reached 2"
  ])
})
