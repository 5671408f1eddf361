/** A backfill, a job and a restore that were interrupted, and further formats from 0.14 on. make.ts wrote the files. */
import { describe, expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import * as reefkv from "../../../packages/reefkv/src/index.ts"
import { keyvStore } from "../../../packages/reefkv/src/keyv.ts"
import { advanceClock } from "../../../packages/reefkv/src/testing.ts"
import { ctlAt } from "../queueCommands.ts"
import { archivesOf, pairsIn, unpack } from "./archives.ts"
import { openSample } from "./openSample.ts"
import { exportedRows, keyvEntries, longKey, pendingDefinitions, readingCount } from "./pendingSample.ts"
import { rawPairs, txnPairs } from "./sample.ts"

const defined = pendingDefinitions(reefkv)

describe.each(archivesOf("pending"))("%s", (archive) => {
  test("the backfill continues at its stored position", async () => {
    await using sample = await openSample(archive)
    const visited: Array<number> = []
    const { readings } = pendingDefinitions(reefkv, (n) => visited.push(n))
    // The killed process still holds the lock of the backfill.
    advanceClock(sample.db, "1h")
    await sample.db.indexed(readings)
    expect(Math.min(...visited)).toBeWithin(1, readingCount)
    expect(await sample.db.checkIndexes(readings)).toMatchObject({ entries: readingCount, faults: 0 })
    expect(await sample.db.in(readings).by("n", -1).keys()).toEqual([[0]])
  })

  test("the follower runs after the job that the kill has interrupted", async () => {
    await using sample = await openSample(archive)
    const values: Array<string> = []
    const both = Promise.withResolvers<void>()
    advanceClock(sample.db, "1h")
    await using _ = sample.db.in(defined.syncs).consume(({ value }) => values.push(value) === 2 && both.resolve())
    await both.promise
    expect(values).toEqual(["running", "follower"])
  })

  test("a default from the clock, Keyv's entries and a long raw key have their values", async () => {
    await using sample = await openSample(archive)
    const { db, directory } = sample
    const seenAt = new Date(readFileSync(join(directory, "seenAt"), "utf8"))
    expect(await db.in(defined.notes).get(1)).toEqual({ text: "old", seenAt })
    for (const [namespace, key, value] of keyvEntries)
      expect(await Object.assign(keyvStore(db), { namespace }).get(key)).toBe(value)
    expect(await db.raw.getString(longKey)).toBe("long")
  })

  test("the CSV export is imported with its types", async () => {
    using files = await unpack(archive)
    const [store, file] = ["store", "exported.csv"].map((name) => join(files.directory, name))
    {
      await using db = await reefkv.open(store)
      await db.in(defined.exported).clear()
    }
    await ctlAt("127.0.0.1:24999", "--data", store, "import", "--collection", "exported", file)
    await using db = await reefkv.open(store)
    expect(await db.in(defined.exported).list().toArray()).toEqual(exportedRows)
  })

  test("the half-restored directory refuses reads, until the same restore finishes it", async () => {
    using files = await unpack(archive)
    await using db = await reefkv.open(join(files.directory, "half-restored"), { onEvent: () => {} })
    await expect(db.raw.get("raw/000")).rejects.toThrow("restore")
    await db.restore(join(files.directory, "backup"))
    expect([await pairsIn(db.raw), await pairsIn(db.raw.snapshot())]).toEqual([rawPairs, txnPairs])
  })
})
