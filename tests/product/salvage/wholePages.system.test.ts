/** Damage that SQLite does not notice, because each page stays well formed. */
import { expect, test } from "bun:test"
import { cpSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { flipBlock, leafWith, loseWrite, pagesOf } from "../../../packages/engine-sqlite/src/testingBlocks.ts"
import { collection, open, unchecked } from "../../../packages/reefkv/src/index.ts"
import { sampleOf } from "../../../scripts/sample.ts"
import { changeFile, salvage, scratch } from "./support.ts"

const notes = collection("notes", { key: [Number], value: unchecked<string>() })

/** Returns the path of data.db. */
const fill = async (directory: string): Promise<string> => {
  await using db = await open(directory)
  await db.in(notes).putMany(Array.from({ length: 600 }, (_, id) => [[id], `note-${id}-text`]))
  await db.in(notes).put([600], "long".padEnd(400))
  for (const key of ["raw1", "raw2", "raw3"]) await db.raw.put(key, "value")
  return join(directory, "store/data.db")
}

const misplacePage = (file: Buffer): Buffer => {
  leafWith(file, "note-400-").copy(leafWith(file, "note-120-"))
  return file
}

test("a page at a wrong place fails a backup", async () => {
  using files = scratch()
  changeFile(await fill(files.source), misplacePage)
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

test("no outdated, misplaced or flipped page gives a wrong answer", async () => {
  using files = scratch()
  const earlier = pagesOf(readFileSync(await fill(files.source)))
  const read = async (directory: string) => {
    await using db = await open(directory, { onEvent() {} })
    const rows = db.in(notes)
    return [await rows.count(), await rows.count({ from: 130 }), await rows.list().toArray(), await db.raw.get("raw2")]
  }
  {
    await using db = await open(files.source)
    await db.in(notes).deleteMany([[7], [125], [590]])
    await db.raw.put("raw2", "changed")
  }
  const intact = readFileSync(join(files.source, "store/data.db"))
  const pages = pagesOf(intact)
  const damages = pages.flatMap((page, at) =>
    [
      ...(earlier[at]?.equals(page) === false ? [(own: Buffer) => earlier[at].copy(own)] : []),
      (own: Buffer) => pages[(at + 5) % pages.length].copy(own),
      flipBlock
    ].map((harm) => ({ at, harm }))
  )
  const sample = sampleOf(damages, (_, i) => i % 7 === 3)
  for (const [i, { at, harm }] of sample.entries()) {
    cpSync(files.source, join(files.root, String(i)), { recursive: true })
    changeFile(join(files.root, String(i), "store/data.db"), (file) => {
      harm(pagesOf(file)[at])
      return file
    })
  }
  const right = await read(files.source)
  let errors = 0
  for (const i of sample.keys()) {
    const answer = await read(join(files.root, String(i))).catch((error) => error)
    if (answer instanceof Error) errors++
    else expect(answer).toEqual(right)
  }
  expect(errors).toBeGreaterThan(sample.length / 3)
})

test("a list fails at a flipped bit in a key, and the other rows are served", async () => {
  using files = scratch()
  changeFile(await fill(files.source), (file) => {
    const page = leafWith(file, "note-300-")
    // The key of the next row follows this value.
    page[page.indexOf("note-300-text") + 14]! ^= 8
    return file
  })
  await using db = await open(files.source, { onEvent() {} })
  await expect(db.in(notes).list().toArray()).rejects.toMatchObject({ code: "damaged" })
  expect(await db.in(notes).get(5)).toBe("note-5-text")
})

test("a salvage doubts just the rows that a page at a wrong place has replaced", async () => {
  using files = scratch()
  let ids: Array<number> = []
  changeFile(await fill(files.source), (file) => {
    ids = Array.from(String(leafWith(file, "note-120-")).matchAll(/note-(\d+)-/g), ([, id]) => Number(id))
    return misplacePage(file)
  })
  const { losses, unverified } = await salvage(files.source, files.target)
  expect(unverified).toBeUndefined()
  expect(losses).toMatchObject([{ what: `from notes[${ids[0] - 1}] to notes[${ids.at(-1) + 1}]` }])
})

test("a salvage lists a value whose page the disk did not write, and its copy can be read", async () => {
  using files = scratch()
  const path = await fill(files.source)
  {
    await using db = await open(files.source)
    await db.in(notes).put([601], "later".padEnd(3_000))
  }
  changeFile(path, (file) => {
    pagesOf(file)
      .find((page) => page.includes("later"))
      .fill(0)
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
    await db.in(notes).put([300], "changed-text")
    await db.raw.put("raw2", "changed-raw")
  }
  changeFile(path, (file) => loseWrite(file, earlier, text))
  const { losses } = await salvage(files.source, files.target)
  const what = kind === "raw" ? "all raw keys" : expect.stringMatching(/^from notes\[2\d\d\] to notes\[3\d\d\]$/)
  expect(losses[0]).toMatchObject({ type: "doubtful", kind, what })
  if (kind === "txn") expect(losses).toHaveLength(1)
})
