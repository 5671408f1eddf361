/** The start of a watch reads the rows that have changed, and not all rows of its range. */
import { expect, spyOn, test } from "bun:test"
import { damagedRange, type ReadView } from "@reefkv/engine"
import { EMPTY } from "@reefkv/wire"
import { collection, open, unchecked } from "../../packages/reefkv/src/index.ts"
import { ChangeScan } from "../../packages/storage/src/feed/ChangeScan.ts"
import { scratch } from "./salvage/support.ts"

const notes = collection("notes", { key: [Number], value: unchecked<string>() })
const rows = 10_000

test("a watch on SQLite reads only the versions near the changes since its revision", async () => {
  using files = scratch()
  let since: bigint
  {
    await using db = await open({ directory: files.source })
    await db.in(notes).load(Array.from({ length: rows }, (_, id) => [[id], "old"]))
    since = await db.snapshot().timestamp()
    await db.in(notes).put(7_000, "in the file")
    await db.in(notes).put(7_000, "twice")
  }
  await using db = await open({ directory: files.source })
  await db.in(notes).delete(3_000)
  await db.in(notes).put(rows, "in the memtable")

  using versionsRead = spyOn(ChangeScan.prototype, "commitIn")
  const changes = []
  for await (const { key, value } of db.in(notes).watch({ since })) if (changes.push([...key, value]) === 4) break
  expect(changes).toEqual([
    [7_000, "in the file"],
    [7_000, "twice"],
    [3_000, undefined],
    [rows, "in the memtable"]
  ])
  // One slice of 2,048 versions follows each of the first two keys.
  expect(versionsRead.mock.calls.length).toBe(2 * 2_048 + 1)
})

test("the rows before a damaged block are scanned, although the engine's count fails at that block", () => {
  const range = { start: EMPTY, end: EMPTY }
  const starts = []
  const view = {
    countLive: () => {
      throw damagedRange("write", { start: Uint8Array.of(5), end: EMPTY }, "a test")
    },
    scan: (_, { start }) => void starts.push(start)
  } as ReadView
  const scan = new ChangeScan(range, 1n, { commitsOnly: true, oldValues: false })
  scan.passesDamage = true
  scan.step(view, 512)
  expect(starts).toEqual([EMPTY])
})
