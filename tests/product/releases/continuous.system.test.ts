/** The continuous archives of every release restore, and go on. make.ts wrote them. */
import { expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { declareDead, openLocation } from "@reefkv/backup"
import { Effect } from "effect"
import * as reefkv from "../../../packages/reefkv/src/index.ts"
import { sampleOf } from "../../../scripts/sample.ts"
import { useVirtualTime } from "../virtualTime.ts"
import { archivesOf, isOfNewestOr, unpack } from "./archives.ts"
import { archiveKey, continuousDefinitions, orders } from "./continuousSample.ts"

useVirtualTime()

const defined = continuousDefinitions(reefkv)
const added = [[30], { buyer: { mail: "new@example.org", city: "Lima" } }]

const expectOrders = async (db, rows) => {
  const table = db.in(defined.orders)
  expect(await table.list().toArray()).toEqual(rows)
  expect(await table.by("buyer.city", "Lima").toArray()).toEqual(rows.filter(([, { buyer }]) => buyer.city === "Lima"))
  // Not `rejects`: it blocks the immediates that are due, and the write waits for the fiber that takes the archive.
  expect(await table.put([99], orders[15][1]).catch((error) => error)).toMatchObject({ reason: "taken" })
  expect(await db.raw.getString("token")).toBe("raw")
}

// CI has one case for each release. An encrypted archive has the objects of a plain one inside.
const cases = sampleOf(
  archivesOf("continuous").flatMap((archive) => ["store", "fresh"].map((name) => [archive, name])),
  ([archive, name]) =>
    archive.endsWith("encrypted") ? name === "store" : name === "fresh" && isOfNewestOr(archive, "0.4")
)

test.each(cases)("%s goes on from the directory %s, and restores old and new times", async (archive, name) => {
  const secrets = archive.endsWith("encrypted") ? { key: archiveKey } : {}
  using files = await unpack(archive)
  const to = join(files.directory, "archive")
  const events: Array<string> = []
  const open = () =>
    reefkv.open(join(files.directory, name), {
      backup: { to, keep: "36500d", restoreIfEmpty: name === "fresh", ...secrets },
      onEvent: ({ type }) => events.push(type)
    })
  // These releases did not record their close.
  if (name === "fresh") {
    const [, id] = /--database ([\d-]+)/.exec((await open().catch((error) => error)).message)
    await Effect.runPromise(Effect.flatMap(openLocation(to, secrets), (found) => declareDead(found, id)))
  }
  {
    await using db = await open()
    await expectOrders(db, orders.slice(1))
    const reminders = db.in(defined.reminders)
    expect((await reminders.repeating()).map(({ name }) => name)).toEqual(["morning"])
    expect(await reminders.cancel("cart-7")).toBe(true)
    await db.in(defined.orders).put(...added)
  }
  expect(events.filter((type) => ["backup-stalled", "backup-incomplete", "failed"].includes(type))).toEqual([])

  await using newest = await reefkv.open()
  await newest.restore(to, secrets)
  await expectOrders(newest, [...orders.slice(1), added])
  await using earlier = await reefkv.open()
  await earlier.restore(to, { ...secrets, at: new Date(readFileSync(join(files.directory, "between"), "utf8")) })
  await expectOrders(earlier, orders.slice(0, 20))
})
