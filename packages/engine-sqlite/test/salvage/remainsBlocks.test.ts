/** What a salvage reads of damaged trees of blocks, and which keys it reports. */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { sampleOf } from "../../../../scripts/sample.ts"
import { sqliteRemains } from "../../src/salvage/data.ts"
import { makeSqliteEngine } from "../../src/store/store.ts"
import { blockOn, changeRows, damageLeaf, flipBlock, leafWith, pagesOf } from "../../src/testingBlocks.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-blocks-"))
afterAll(() => rmSync(root, { recursive: true }))
const path = join(root, "data.db")
const cf = "raw"

/** Groups of long keys that differ only at their ends give a tree of three levels with few rows. */
const keys = Array.from(
  { length: 160 },
  (_, id) =>
    String(Math.floor(id / 5))
      .padStart(3, "0")
      .padEnd(600, "k") +
    (id % 5)
)
const put = (key: string, value: string) => ({ type: "put", cf, key: Buffer.from(key), value: Buffer.from(value) })
const written = new Map<string, string>()
/** The file after each round. The rounds split, merge, free and reuse blocks. The first file is empty. */
const files: Array<Buffer> = []
beforeAll(async () => {
  const directory = join(root, "sample")
  await runScoped(makeSqliteEngine({ directory, checkpointWorker: false }))
  const sample = join(directory, "data.db")
  files.push(readFileSync(sample))
  for (let round = 1; round < 4; round++) {
    const ops = keys.flatMap((key, id) => {
      if (id >= 40 * round && id < 40 * round + 25) {
        written.delete(key)
        return { type: "delete", cf, key: Buffer.from(key) }
      }
      if (id % round !== 0 || (round === 3 && id < 30)) return []
      written.set(key, `value ${id} of ${round} `.padEnd(id % 50 === 0 ? 9_000 : 30, "."))
      return put(key, written.get(key))
    })
    changeRows(sample, ops)
    files.push(readFileSync(sample))
  }
})

const salvaged = (damage: (file: Buffer) => unknown, ops = []) => {
  const file = Buffer.from(files.at(-1))
  damage(file)
  writeFileSync(path, file)
  if (ops.length > 0) changeRows(path, ops)
  const rows = new Map<string, string>()
  const listed = { lost: new Set<string>(), doubtful: new Set<string>(), unverified: new Set<string>() }
  const text = (bytes: Uint8Array) => Buffer.from(bytes).toString()
  const list = (type: keyof typeof listed, from: Uint8Array, to: Uint8Array) => {
    for (const key of keys) if (key > text(from) && (to.length === 0 || key < text(to))) listed[type].add(key)
  }
  const remains = sqliteRemains(root)
  const onMismatch = ({ end, start, type }) => list(type === "unverified" ? type : "doubtful", start, end)
  for (const found of remains.read(cf, onMismatch)) {
    if (found.type === "row") rows.set(text(found.key), text(found.value))
    else if (found.type === "key") listed.lost.add(text(found.key))
    else list("doubtful", found.after, found.before)
  }
  remains.close()
  const differing = keys.filter((key) => rows.get(key) !== written.get(key))
  const silent = differing.filter((key) => !listed.lost.has(key) && !listed.doubtful.has(key))
  return { rows, differing, silent, ...listed }
}
const whole = { differing: [], lost: new Set(), doubtful: new Set(), unverified: new Set() }
const innerPage = (file: Buffer) => pagesOf(file).findLast((page) => blockOn(page)?.level === 1)

test("all rows are verified without SQLite's schema, pointer map or interior pages", () => {
  expect(pagesOf(files.at(-1)).some((page) => blockOn(page)?.level === 2)).toBe(true)
  for (const page of [0, 1, 5]) expect(salvaged((file) => pagesOf(file)[page].fill(0))).toMatchObject(whole)
})

test("the engine lists a bad block as soon as a read of a snapshot has met it", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = join(root, "read")
      cpSync(join(root, "sample"), directory, { recursive: true })
      damageLeaf(join(directory, "data.db"), cf, Buffer.from(keys[10]), "flip")
      const engine = yield* makeSqliteEngine({ directory, checkpointWorker: false })
      const view = yield* engine.snapshot
      expect(engine.digests.mismatches()).toEqual([])
      expect(() => view.get(cf, Buffer.from(keys[10]))).toThrow("the disk has lost or damaged a write")
      expect(engine.digests.mismatches()).toMatchObject([{ cf, range: { start: expect.any(Uint8Array) } }])
    })
  ))

test("a bad leaf costs exactly its rows, and a bad value only itself", () => {
  const own = blockOn(leafWith(files.at(-1), keys[10]))
    .rows()
    .map(({ key }) => Buffer.from(key).toString())
  expect(salvaged((file) => flipBlock(leafWith(file, keys[10])))).toMatchObject({
    differing: own,
    doubtful: new Set(own)
  })
  const flipValue = (file: Buffer) => file.write("V", file.indexOf("value 0 of 2"))
  expect(salvaged(flipValue)).toMatchObject({ ...whole, differing: [keys[0]], lost: new Set([keys[0]]) })
})

test("the leaves below a bad block are read, and only they are unverified", () => {
  const { differing, doubtful, unverified } = salvaged((file) => flipBlock(innerPage(file)))
  expect([differing, doubtful.size]).toEqual([[], 0])
  expect(unverified.size).toBeWithin(4, keys.length - 4)
})

test("a missing leaf below a bad block makes that block's range doubtful", () => {
  const { differing, silent } = salvaged((file) => {
    const [{ id }] = blockOn(innerPage(file))
      .children()
      .filter(({ rows }) => rows > 0)
    for (const page of [innerPage(file), pagesOf(file).find((one) => blockOn(one)?.id === id)]) flipBlock(page)
  })
  expect([differing.length > 0, silent]).toEqual([true, []])
})

test("a damaged range has its newer rows and those of its old leaves, and stays doubtful", () => {
  const key = Buffer.from(blockOn(innerPage(files.at(-1))).children()[1].start).toString()
  const changed = keys.find((one) => one >= key && written.has(one))
  const { differing, rows, silent } = salvaged((file) => flipBlock(innerPage(file)), [put(changed, "newest")])
  expect([differing, rows.get(changed), silent]).toEqual([[changed], "newest", []])
})

test.each([0, 2])("the roots of round %d confirm nothing, and the rows are still read", (round) => {
  const storeInfo = 4
  const { differing, doubtful } = salvaged((file) => pagesOf(files[round])[storeInfo].copy(pagesOf(file)[storeInfo]))
  expect([differing, doubtful.size]).toEqual([[], keys.length])
})

test("outdated roots do not confirm the freed blocks of a deleted family", () => {
  writeFileSync(path, files.at(-1))
  changeRows(path, [{ type: "deleteFrom", cf, start: Buffer.alloc(0) }])
  const cleared = readFileSync(path)
  const { doubtful, rows } = salvaged((file) => {
    cleared.copy(file)
    pagesOf(files.at(-1))[4].copy(pagesOf(file)[4])
  })
  expect([rows.size, doubtful.size]).toEqual([0, keys.length])
})

test("no outdated, misplaced or zeroed page changes a key without a report", () => {
  const pages = pagesOf(files.at(-1))
  const cases = pages.flatMap((_, at) =>
    [pagesOf(files[1])[at], pagesOf(files[2])[at], pages[(7 * at + 3) % pages.length], Buffer.alloc(4_096)].map(
      (content) => ({ at, content })
    )
  )
  for (const { at, content } of sampleOf(cases, (_, i) => i % 3 === 0)) {
    expect([at, salvaged((file) => content?.copy(pagesOf(file)[at])).silent]).toEqual([at, []])
  }
})
