/** A killed durable database and a directory of a custom engine keep their rows and the order of their groups. make.ts wrote them. */
import { describe, expect, test } from "bun:test"
import { join } from "node:path"
import { directoryBytes } from "@reefkv/node/testing"
import * as engines from "../../../packages/reefkv/src/engine.ts"
import * as reefkv from "../../../packages/reefkv/src/index.ts"
import { advanceClock } from "../../../packages/reefkv/src/testing.ts"
import { sampleOf } from "../../../scripts/sample.ts"
import { useVirtualTime } from "../virtualTime.ts"
import { archivesOf, isOfNewestOr, unpack } from "./archives.ts"
import { delayDays, jsonEngine, orderCodes, outboxDefinitions, retryDays } from "./outboxSample.ts"

useVirtualTime()

const { orders, outbox } = outboxDefinitions(reefkv)

const expectRows = async (db, codes: ReadonlyArray<string>) => {
  const table = db.in(orders)
  expect(await table.list().toArray()).toEqual(codes.map((code, i) => [[i], { code }]))
  expect(await table.put([9], { code: "a1" }).catch((error) => error)).toMatchObject({ reason: "taken" })
}

/** Returns the value and the attempt of the next jobs. */
const run = async (jobs, count: number) => {
  const seen: Array<string> = []
  const all = Promise.withResolvers<void>()
  const consumer = jobs.consume(({ attempt, value }) => seen.push(`${value}#${attempt}`) === count && all.resolve(), {
    keepOrder: true
  })
  await all.promise
  await consumer.stop()
  return seen
}

const expectJobs = async (db) => {
  const jobs = db.in(outbox)
  await jobs.send("a4", { group: "a" })
  await jobs.send("b3", { group: "b" })
  expect(await run(jobs, 3)).toEqual(["b1#1", "b2#1", "b3#1"])
  advanceClock(db, `${retryDays + 1}d`)
  expect(await run(jobs, 4)).toEqual(["a1#2", "a2#1", "a3#1", "a4#1"])
  advanceClock(db, `${delayDays - retryDays}d`)
  expect(await run(jobs, 1)).toEqual(["b0#1"])
  expect(await db.in(outbox.messages).count()).toBe(0)
}

describe.each(sampleOf(archivesOf("outbox"), (archive) => isOfNewestOr(archive, "0.6")))("%s", (archive) => {
  // A fresh directory takes the archive over after the killed holder has been silent for 8 seconds.
  test.concurrent.each(["durable", "fresh"])(
    "the durable archive goes on from the directory %s",
    async (name) => {
      using files = await unpack(archive)
      const to = join(files.directory, "archive")
      const events: Array<string> = []
      await using db = await reefkv.open(join(files.directory, name), {
        backup: { to, durable: true, keep: "36500d" },
        onEvent: ({ type }) => events.push(type)
      })
      await expectRows(db, orderCodes)
      await db.in(orders).put([orderCodes.length], { code: "new" })
      // The database is still open, so only a durable write is certain to be in the archive.
      await using restored = await reefkv.open()
      await restored.restore(to)
      await expectRows(restored, [...orderCodes, "new"])
      await expectJobs(restored)
      expect(events.filter((type) => ["backup-gap", "backup-superseded", "failed"].includes(type))).toEqual([])
    },
    120_000
  )

  test.concurrent("the directory of a custom engine opens only with that engine", async () => {
    using files = await unpack(archive)
    const directory = join(files.directory, "custom")
    const before = directoryBytes(directory)
    expect(await reefkv.open(directory).catch((error) => error)).toMatchObject({
      reason: "refused",
      message: expect.stringContaining('"json"')
    })
    expect(directoryBytes(directory)).toEqual(before)
    await using db = await reefkv.open(directory, { engine: jsonEngine(engines) })
    await expectRows(db, orderCodes)
    await expectJobs(db)
  })
})
