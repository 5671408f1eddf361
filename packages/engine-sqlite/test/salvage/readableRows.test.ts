/**
 * For each kind of damage to each kind of page in version 4 of `data.db`,
 * a salvage must contain every row that SQLite still returns, or that
 * key's correct value. It must also report every key whose salvaged state differs from what was written.
 */
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test"
import * as fs from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { rowSum, WriteBatch } from "@reefkv/engine"
import Database from "better-sqlite3"
import { newSeed, seedOr } from "../../../../scripts/testSeed.ts"
import { pageBytes } from "../../src/contract/options.ts"
import { readTreePage } from "../../src/salvage/cells.ts"
import { sqliteRemains } from "../../src/salvage/data.ts"
import { Pages } from "../../src/salvage/Pages.ts"
import { createRowFile, writeRowFile } from "./rowFile.ts"

const root = fs.mkdtempSync(join(tmpdir(), "reefkv-readable-"))
afterAll(() => fs.rmSync(root, { recursive: true }))
const path = join(root, "data.db")
/** A table with row ids and an index, and one without. */
const families = ["default", "write"] as const
const pagesPerKind = newSeed === undefined ? 2 : 40
let state = seedOr(1)
const below = (bound: number) => {
  state = (state * 48_271) % (2 ** 31 - 1)
  return state % bound
}

/** Long keys give trees of three levels with few rows. */
const keyOf = (id: number) => String(id).padStart(4, "0").padEnd(300, "k")
const keys = Array.from({ length: 300 }, (_, id) => keyOf(id))
const written = { default: new Map<string, string>(), write: new Map<string, string>() }
/** The file after each round. The rounds split, merge, free and reuse pages. */
const files: Array<Buffer> = []
beforeAll(() => {
  const sample = join(root, "sample/data.db")
  createRowFile(sample)
  for (let round = 0; round < 4; round++) {
    const batch = new WriteBatch()
    for (const cf of families) {
      const deletedFrom = below(keys.length)
      for (const [id, key] of keys.entries()) {
        if (id >= deletedFrom && id < deletedFrom + 50) {
          batch.delete(cf, Buffer.from(key))
          written[cf].delete(key)
        } else if (below(5) < 2) {
          const value = `${cf} ${id} ${round} `.repeat(below(25) === 0 ? 500 : 1 + below(20))
          batch.put(cf, Buffer.from(key), Buffer.from(value))
          written[cf].set(key, value)
        }
      }
    }
    files.push(writeRowFile(sample, batch, round + 1))
  }
})

const pageOf = (file: Buffer, index: number) => file.subarray(index * pageBytes, (index + 1) * pageBytes)
const kinds = { 2: "interior", 5: "interior", 10: "leaf", 13: "leaf" }
const kindOf = (page: Buffer, index: number) =>
  index === 0 ? "first" : index === 1 ? "pointer map" : `${kinds[page[0]] ?? "overflow or free"} (${page[0]})`

/** The rows that pass their checksums, from a seek of each key and from scans in both directions. */
const readableRows = (cf: string): ReadonlyArray<readonly [string, string]> => {
  const rows: Array<readonly [string, string]> = []
  const db = new Database(path, { readonly: true })
  const untilCorrupt = (read: () => void) => {
    try {
      read()
    } catch (error) {
      if (!/^SQLITE_(CORRUPT|NOTADB)/.test(error.code)) throw error
    }
  }
  untilCorrupt(() => {
    const [up, down] = [">= ? ORDER BY key", "<= ? ORDER BY key DESC"].map((order) =>
      db.prepare(`SELECT key, sum, value FROM cf_${cf} WHERE key ${order} LIMIT ?`).raw()
    )
    const scan = (statement, from: string, limit: number) =>
      untilCorrupt(() => {
        for (const [key, sum, value] of statement.iterate(Buffer.from(from), limit)) {
          const isIntact = key instanceof Uint8Array && value instanceof Uint8Array && rowSum(key, value) === sum
          if (isIntact && value.includes(cf)) rows.push([String(key), String(value)])
        }
      })
    for (const key of keys) scan(up, key, 1)
    scan(up, "0", 1_000)
    scan(down, "9", 1_000)
  })
  db.close()
  return rows
}

const salvaged = (cf: (typeof families)[number]) => {
  const rows = new Map<string, string>()
  const listed: Array<(key: string) => boolean> = []
  const text = (bytes: Uint8Array) => Buffer.from(bytes).toString()
  const list = (from: string, to: string) =>
    listed.push((key) => (to !== "" && from > to) || (key >= from && (to === "" || key <= to)))
  const remains = sqliteRemains(root)
  if (remains.doubt !== undefined) list("", "")
  const lost: Array<string> = []
  for (const found of remains.read(cf, ({ end, start }) => list(text(start), text(end)))) {
    if (found.type === "row") rows.set(text(found.key), text(found.value))
    else if (found.type === "key") lost.push(text(found.key))
    else list(text(found.after), text(found.before))
  }
  remains.close()
  for (const key of lost) if (!rows.has(key)) list(key, key)
  return { rows, listed }
}

const faultsOf = (file: Buffer): ReadonlyArray<string> => {
  fs.writeFileSync(path, file)
  const results = families.map(salvaged)
  expect(fs.readFileSync(path).equals(file)).toBe(true)
  return families.flatMap((cf, i) => {
    const { listed, rows } = results[i]
    const isRight = (key: string) => rows.get(key) === written[cf].get(key)
    const readable = readableRows(cf)
    const kept = new Set(readable.flatMap(([key, value]) => (rows.get(key) === value ? key : [])))
    const dropped = readable.filter(([key]) => !kept.has(key) && !isRight(key))
    const silent = keys.filter((key) => !isRight(key) && !listed.some((has) => has(key)))
    return [
      ...(dropped.length > 0 ? [`${cf} lacks the readable row ${dropped[0][0].slice(0, 4)}`] : []),
      ...(silent.length > 0 ? [`${cf} differs at ${silent[0].slice(0, 4)} without a report`] : [])
    ]
  })
}

const earlier = (index: number) => Buffer.concat([pageOf(files[below(files.length - 1)], index)], pageBytes)
const damages: Record<string, (page: Buffer, index: number, others: ReadonlyArray<Buffer>) => unknown> = {
  stale: (page, index) => earlier(index).copy(page),
  zeroed: (page) => page.fill(0),
  misplaced: (page, _, others) => others[below(others.length)].copy(page),
  torn(page, index) {
    const [at, old] = [512 * (1 + below(7)), earlier(index)]
    return below(2) === 0 ? old.copy(page, 0, 0, at) : old.copy(page, at, at)
  }
}

test.each(Object.keys(damages))("a salvage keeps the readable rows and lists the others after a %s page", (damage) => {
  const latest = files.at(-1)
  const indexes = Array.from({ length: latest.length / pageBytes }, (_, index) => index)
  const changed = indexes.filter((index) => !pageOf(latest, index).equals(pageOf(files[0], index)))
  const byKind = Map.groupBy(changed, (index) => kindOf(pageOf(latest, index), index))
  expect(byKind.size).toBeGreaterThanOrEqual(7)
  const faults: Array<string> = []
  for (const [kind, ofKind] of byKind) {
    const others = (ofKind.length > 1 ? ofKind : indexes).map((index) => pageOf(latest, index))
    for (let trial = 0; trial < pagesPerKind; trial++) {
      const [file, index] = [Buffer.from(latest), ofKind[below(ofKind.length)]]
      damages[damage](pageOf(file, index), index, others)
      faults.push(...faultsOf(file).map((fault) => `${kind} page ${index + 1}: ${fault}`))
    }
  }
  expect(faults).toEqual([])
})

test("an outdated pointer map loses no row", () => {
  for (const old of files.slice(0, -1)) {
    fs.writeFileSync(path, Buffer.from(files.at(-1)).fill(pageOf(old, 1), pageBytes, 2 * pageBytes))
    for (const cf of families) expect(salvaged(cf).rows).toEqual(written[cf])
  }
})

test("a salvage loses and doubts nothing if each page fails at its first read", () => {
  fs.writeFileSync(path, files.at(-1))
  const { readSync } = fs
  const failed = new Set<number>()
  const read = (fd: number, buffer: Buffer, offset: number, length: number, at: number) => {
    if (failed.has(at)) return readSync(fd, buffer, offset, length, at)
    failed.add(at)
    throw Object.assign(new Error("EIO: i/o error, read"), { code: "EIO" })
  }
  using _ = spyOn(fs, "readSync").mockImplementation(read as typeof readSync)
  for (const cf of families) expect(salvaged(cf)).toEqual({ rows: written[cf], listed: [] })
  expect(failed.size).toBeGreaterThan(50)
})

test("a row that only a misplaced page has is copied, and its range is doubtful in a file without digests", () => {
  fs.writeFileSync(path, files.at(-1))
  new Database(path).exec("DELETE FROM row_digest").close()
  const withoutDigests = fs.readFileSync(path)
  const db = new Database(path)
  const leaves = db.prepare("SELECT pageno FROM dbstat WHERE name = 'cf_write' AND pagetype = 'leaf'").pluck().all()
  db.close()
  const [first, last] = [leaves[0], leaves.at(-1)].map((number) => pageOf(withoutDigests, number - 1))
  // The disk has written the last leaf to the place of the first one.
  last.copy(first)
  last.fill(0)
  fs.writeFileSync(path, withoutDigests)
  const { listed, rows } = salvaged("write")
  expect(rows.has([...written.write.keys()].sort().at(-1))).toBe(true)
  expect(listed.some((has) => keys.every(has))).toBe(true)
})

test("an outdated row on a misplaced page does not replace the row in its right place", () => {
  fs.writeFileSync(path, files.at(-1))
  const db = new Database(path)
  const leaves = db.prepare("SELECT pageno FROM dbstat WHERE name = 'cf_write' AND pagetype = 'leaf'").pluck().all()
  const [key, value] = [[...written.write.keys()].sort().at(-1), "newer"].map((text) => Buffer.from(text))
  db.prepare("UPDATE cf_write SET value = ?, sum = ? WHERE key = ?").run(value, rowSum(key, value), key)
  db.exec("DELETE FROM row_digest").close()
  const file = fs.readFileSync(path)
  pageOf(files.at(-1), leaves.at(-1) - 1).copy(pageOf(file, leaves[0] - 1))
  fs.writeFileSync(path, file)
  expect(salvaged("write").rows.get(String(key))).toBe("newer")
})

test("the rows of an outdated interior page do not replace newer rows in its children", () => {
  const rewrite = (ids: ReadonlyArray<string>, text: string) => {
    const db = new Database(path).exec("BEGIN; DELETE FROM cf_write; DELETE FROM row_digest")
    const insert = db.prepare("INSERT INTO cf_write (key, sum, value) VALUES (?, ?, ?)")
    const value = Buffer.from(text)
    for (const key of ids.map((id) => Buffer.from(id))) insert.run(key, rowSum(key, value), value)
    const rootIndex = db.prepare("SELECT rootpage - 1 FROM sqlite_schema WHERE name = 'cf_write'").pluck().get()
    db.exec("COMMIT").close()
    const file = fs.readFileSync(path)
    const pages = new Pages(path)
    const rootKeys = readTreePage(pages, rootIndex + 1).cells.map(({ columns }) => String(columns[0]))
    pages.close()
    return { file, rootKeys, rootPage: pageOf(file, rootIndex) }
  }
  // Over all shifts, an old key meets each position in a child, and a key that only the old page has.
  for (let shift = 0; shift < 14; shift++) {
    fs.writeFileSync(path, files.at(-1))
    const old = rewrite(keys.slice(shift, shift + 30), "old")
    const newKeys = keys.slice(0, 80).filter((_, id) => id !== 18)
    const { file, rootPage, rootKeys } = rewrite(newKeys, "new")
    old.rootPage.copy(rootPage)
    fs.writeFileSync(path, file)
    const inChildren = newKeys.filter((key) => !rootKeys.includes(key))
    const expected = new Map([...old.rootKeys.map((key) => [key, "old"]), ...inChildren.map((key) => [key, "new"])])
    expect(salvaged("write").rows).toEqual(expected)
  }
})
