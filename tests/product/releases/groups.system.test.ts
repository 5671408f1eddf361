/** A program of the previous release and one of today, which share the groups of a queue. */
import { expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import * as today from "../../../packages/reefkv/src/index.ts"
import { advanceClock } from "../../../packages/reefkv/src/testing.ts"
import { checkoutOf, hasCommit, previousRelease } from "./checkout.ts"

const { commit, version } = previousRelease
const work = (code) => code.queue("work", { value: code.unchecked() })

/** Returns the ids of the next jobs. */
const run = async (jobs, count: number, options = {}, handle = (): unknown => undefined) => {
  const ids: Array<string> = []
  const all = Promise.withResolvers<void>()
  const consumer = jobs.consume(({ id }) => {
    if (ids.push(id) === count) all.resolve()
    return handle()
  }, options)
  await all.promise
  await consumer.stop()
  return ids
}

test.skipIf(!hasCommit(commit))(
  `${version} runs a group that today's consumer has held back, and the other way round`,
  async () => {
    const released = await import(join(await checkoutOf(commit), "packages/reefkv/src/index.ts"))
    const directory = mkdtempSync(join(tmpdir(), "reefkv-groups-"))
    using _ = { [Symbol.dispose]: () => rmSync(directory, { recursive: true, force: true }) }
    await using db = await today.open(directory, { onEvent: () => {} })
    await using oldDb = await released.open(directory, { onEvent: () => {} })
    const [newer, older] = [db.in(work(today)), oldDb.in(work(released))]
    const [group, fail] = ["a", () => Promise.reject("no")]
    const delayed = await older.send(0, { group, delay: "5m" })
    const cancelled = await newer.send(0, { group, delay: "5m" })
    const [first, second] = [await older.send(0, { group }), await newer.send(0, { group })]
    advanceClock(db, "6m")
    expect(await run(newer, 1, { keepOrder: true, retry: "10m" }, fail)).toEqual([first])
    expect(await older.cancel(cancelled)).toBe(true)
    advanceClock(db, "11m")
    expect(await run(older, 3, { groupConcurrency: 1, retry: "10m" }, fail)).toEqual([first, second, delayed])
    advanceClock(db, "21m")
    expect(await run(newer, 3, { keepOrder: true })).toEqual([first, second, delayed])
    expect(await db.in(work(today).messages).count()).toBe(0)
  },
  180_000
)
