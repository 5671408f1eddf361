/** After a handover in a release, each container goes on with all data, and so does a fresh one. make.ts wrote the files. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import * as reefkv from "../../../packages/reefkv/src/index.ts"
import { sampleOf } from "../../../scripts/sample.ts"
import { useVirtualTime } from "../virtualTime.ts"
import { archivesOf, isOfNewestOr, unpack } from "./archives.ts"
import { handoverDefinitions, tickCount } from "./handoverSample.ts"

useVirtualTime()

const { imports, members, ticks } = handoverDefinitions(reefkv)
const ids = async (list) => (await list.toArray()).map(([[id]]) => id)

const expectRows = async (db) => {
  const table = db.in(members)
  expect(await table.getBy("name", "ADA")).toEqual([[1], { name: "Ada", plan: "free" }])
  expect(await ids(table.by("leftAt", null))).toEqual([1, 3])
  expect(await ids(table.by("plan", "free"))).toEqual([1, 3])
  expect(await table.put([9], { name: "bOB" }).catch((error) => error)).toMatchObject({ reason: "taken" })
  expect(await db.checkIndexes(members)).toMatchObject({ faults: 0 })
  expect(await db.in(ticks).list().toArray()).toEqual(
    Array.from({ length: tickCount + 1 }, (_, tick) => [[tick], tick])
  )
  expect(await db.raw.getString("token")).toBe("raw")
}

const expectJobs = async (db) => {
  const jobs = db.in(imports)
  expect(await jobs.status()).toMatchObject({ waiting: 6, paused: true })
  await jobs.resume()
  const order: Array<string> = []
  await new Promise((resolve) => jobs.consume(({ value }) => order.push(value) === 6 && resolve(order)))
  expect(order.join(" ")).toBeOneOf(["urgent a1 b1 a2 b2 low", "urgent b1 a1 b2 a2 low"])
}

// CI has the releases with a new form of the handover.
const cases = sampleOf(
  archivesOf("handover").flatMap((archive) => ["old", "new", "fresh"].map((name) => [archive, name])),
  ([archive, name]) => isOfNewestOr(archive) || (name === "old" && isOfNewestOr(archive, "0.5", "0.11", "0.13"))
)

test.concurrent.each(cases)("%s goes on from the directory %s", async (archive, name) => {
  using files = await unpack(archive)
  const to = join(files.directory, "archive")
  const events: Array<string> = []
  {
    await using db = await reefkv.open(join(files.directory, name), {
      backup: { to, keep: "36500d", restoreIfEmpty: true },
      onEvent: ({ type }) => events.push(type)
    })
    await db.in(ticks).put([tickCount], tickCount)
    await expectRows(db)
  }
  expect(events.filter((type) => ["backup-stalled", "backup-incomplete", "failed"].includes(type))).toEqual([])
  await using restored = await reefkv.open()
  await restored.restore(to)
  await expectRows(restored)
  await expectJobs(restored)
})
