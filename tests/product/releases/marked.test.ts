/** The saved check of a copy, the commit counter, and the record of a failed check of pages. make.ts wrote the files. */
import { describe, expect, test } from "bun:test"
import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { directoryBytes } from "@reefkv/node/testing"
import { Effect } from "effect"
import { hasFailedPageCheck, pageCheck } from "../../../packages/core/src/raftstore/workers/pageCheck.ts"
import { check, dataPath, keyOf, withEngine } from "../../../packages/engine-sqlite/test/digestFiles.ts"
import { archivesOf, unpack } from "./archives.ts"
import { copies, markedRows } from "./markedSample.ts"
import { upgraded } from "./upgraded.ts"

describe.each(archivesOf("marked"))("%s", (archive) => {
  test.each(copies)("the upgrade deletes the copy %s, whose check had reached %s", async (name, position) => {
    using files = await unpack(archive)
    const store = join(files.directory, name)
    expect(readFileSync(`${dataPath(store)}.next`).includes(`copy_from${position}`)).toBe(true)
    await upgraded(store)
    expect(existsSync(`${dataPath(store)}.next`)).toBe(false)
    await withEngine(store, function* (engine) {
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
    const error = await upgraded(store).catch((error) => error)
    expect(error.message).toMatch(/data\.db-wal.*commit \d+/)
    expect(directoryBytes(store)).toEqual(before)
  })

  test("a failed check of pages is remembered until one passes", async () => {
    using files = await unpack(archive)
    await withEngine(await upgraded(join(files.directory, "failed-page-check")), function* (engine) {
      expect(hasFailedPageCheck(engine)).toBe(true)
      yield* pageCheck(engine)
      expect(hasFailedPageCheck(engine)).toBe(false)
    }).pipe(Effect.runPromise)
  })
})
