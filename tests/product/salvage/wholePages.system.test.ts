/** Damage after which each page is well formed, and each row passes its checksum. */
import { expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { collection, open, unchecked } from "../../../packages/reefkv/src/index.ts"
import { changeFile, salvage, scratch } from "./support.ts"

const pageBytes = 4_096
const [indexLeaf, tableLeaf] = [10, 13]
const notes = collection("notes", { key: [Number], value: unchecked<string>() })

/** Returns the path of data.db. */
const fill = async (directory: string): Promise<string> => {
  await using db = await open(directory)
  await db.in(notes).putMany(Array.from({ length: 600 }, (_, id) => [[id], `note-${id}-text`]))
  await db.in(notes).put([600], "long".padEnd(400))
  for (const key of ["raw1", "raw2", "raw3"]) await db.raw.put(key, "value")
  return join(directory, "store/data.db")
}

const pageWith = (file: Buffer, text: string, type = indexLeaf): Buffer => {
  for (let at = 0; at < file.length; at += pageBytes) {
    const page = file.subarray(at, at + pageBytes)
    if (page[0] === type && page.includes(text)) return page
  }
  throw new Error(`no page has ${text}`)
}

const misplacePage = (file: Buffer): Buffer => {
  pageWith(file, "note-400-").copy(pageWith(file, "note-120-"))
  return file
}

const flipIndexKey = (file: Buffer): Buffer => {
  const page = pageWith(file, "raw2")
  page[page.indexOf("r\0\0\0raw2")]! ^= 4
  return file
}

test.each([
  ["a page at a wrong place", misplacePage],
  ["a flipped bit in SQLite's index", flipIndexKey]
])("%s fails a backup", async (_, damage) => {
  using files = scratch()
  changeFile(await fill(files.source), damage)
  await using db = await open(files.source, { onEvent() {} })
  await expect(db.backup(files.target)).rejects.toThrow("a page is corrupt")
})

test("a backup names a page at a wrong place also after the background check has reported its rows", async () => {
  using files = scratch()
  changeFile(await fill(files.source), misplacePage)
  const reported = Promise.withResolvers<void>()
  await using db = await open(files.source, { onEvent: ({ type }) => void (type === "damaged" && reported.resolve()) })
  await reported.promise
  await expect(db.backup(files.target)).rejects.toThrow("a page is corrupt")
})

test("a count fails at a page that repeats earlier rows, and the other rows are served", async () => {
  using files = scratch()
  changeFile(await fill(files.source), (file) => {
    pageWith(file, "note-120-").copy(pageWith(file, "note-400-"))
    return file
  })
  await using db = await open(files.source, { onEvent() {} })
  const counted = db.in(notes).count()
  expect(await counted.catch((error) => error.code)).toBe("damaged")
  expect(await db.in(notes).get(5)).toBe("note-5-text")
})

test("a salvage doubts just the rows that a page at a wrong place has replaced", async () => {
  using files = scratch()
  changeFile(await fill(files.source), misplacePage)
  const { losses, unverified } = await salvage(files.source, files.target)
  expect(unverified).toMatchObject([{ what: "all collections and transactional keys" }])
  expect(losses).toMatchObject([{ what: expect.stringMatching(/^from notes\[\d\d\] to notes\[1\d\d\]$/) }])
})

test("a salvage lists a value whose page the disk did not write, and its copy can be read", async () => {
  using files = scratch()
  const path = await fill(files.source)
  const earlier = pageWith(readFileSync(path), "long", tableLeaf)
  {
    await using db = await open(files.source)
    await db.in(notes).put([601], "later".padEnd(400))
  }
  changeFile(path, (file) => {
    earlier.copy(pageWith(file, "later", tableLeaf))
    return file
  })
  expect((await salvage(files.source, files.target)).losses).toMatchObject([{ type: "lost", what: "notes[601]" }])
  await using saved = await open(files.target)
  expect(await saved.in(notes).list().toArray()).toHaveLength(601)
})

test.each([
  ["row", "changed-text", "txn"],
  ["raw value", "changed-raw", "raw"]
])("a salvage doubts a %s whose change the disk did not write", async (_, text, kind) => {
  using files = scratch()
  const path = await fill(files.source)
  const earlier = readFileSync(path)
  {
    await using db = await open(files.source)
    await db.in(notes).put([599], "changed-text")
    await db.raw.put("raw2", "changed-raw")
  }
  changeFile(path, (file) => {
    const start = file.indexOf(text) - (file.indexOf(text) % pageBytes)
    return file.fill(earlier.subarray(start, start + pageBytes), start, start + pageBytes)
  })
  const { losses } = await salvage(files.source, files.target)
  const cause = expect.stringContaining("do not match their digest")
  expect(losses[0]).toMatchObject({ type: "doubtful", kind, start: "", end: "", cause })
  expect(losses.filter((loss) => loss.kind !== kind)).toEqual([])
})
