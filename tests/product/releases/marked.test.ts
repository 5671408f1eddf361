/** The saved check of a copy, the commit counter, and the record of a failed check of pages. make.ts wrote the files. */
import { describe, expect, test } from "bun:test"
import { linkSync, readFileSync, statSync } from "node:fs"
import { join } from "node:path"
import { directoryBytes } from "@reefkv/node/testing"
import { Effect } from "effect"
import { hasFailedPageCheck, pageCheck } from "../../../packages/core/src/raftstore/workers/pageCheck.ts"
import { check, dataPath, keyOf, reclaimAll, withEngine } from "../../../packages/engine-sqlite/test/digestFiles.ts"
import { archivesOf, unpack } from "./archives.ts"
import { copies, markedRows } from "./markedSample.ts"

describe.each(archivesOf("marked"))("%s", (archive) => {
  test.each(copies)("the copy %s replaces the file after its check has resumed at %s", async (name, position) => {
    using files = await unpack(archive)
    const store = join(files.directory, name)
    // The link keeps a new copy from getting the same inode.
    const saved = join(files.directory, "saved")
    linkSync(`${dataPath(store)}.next`, saved)
    expect(readFileSync(saved).includes(`copy_from${position}`)).toBe(true)
    await withEngine(store, function* (engine) {
      yield* reclaimAll(engine)
      expect(statSync(dataPath(store)).ino).toBe(statSync(saved).ino)
      const numbers = [...Array(markedRows).keys()]
      const values = engine.latest.getMany("write", numbers.map(keyOf))
      expect(values.map((value) => Buffer.from(value).toString())).toEqual(numbers.map((n) => `row-${n}-`))
      expect(yield* check(engine)).toEqual([])
    }).pipe(Effect.runPromise)
  })

  test("a write-ahead log with an older commit counter is refused, and no byte changes", async () => {
    using files = await unpack(archive)
    const store = join(files.directory, "leftover-log")
    const before = directoryBytes(store)
    const error = await withEngine(store, () => Effect.void).pipe(Effect.flip, Effect.runPromise)
    expect(error.message).toMatch(/data\.db-wal.*commit \d+/)
    expect(directoryBytes(store)).toEqual(before)
  })

  test("a failed check of pages is remembered until one passes", async () => {
    using files = await unpack(archive)
    await withEngine(join(files.directory, "failed-page-check"), function* (engine) {
      expect(hasFailedPageCheck(engine)).toBe(true)
      yield* pageCheck(engine)
      expect(hasFailedPageCheck(engine)).toBe(false)
    }).pipe(Effect.runPromise)
  })
})
