/** A writer takes a base if a store cannot tell whether its history was lost: docs/internals/feed-history.md. */
import { expect, test } from "bun:test"
import { makeMemoryArchive, restoreAt } from "@reefkv/backup"
import { Effect } from "effect"
import { virtualStore } from "../virtualStore.ts"
import { openStore, startWriter, until } from "../writerWorld.ts"

test.each(["runs on", "is replaced"])("a commit that the feed has missed is restored if the writer %s", async (how) => {
  await using world = await virtualStore()
  const [store, archive] = [await world.run(openStore()), makeMemoryArchive()]
  const { data, records } = store.endpoint
  let [unknown, isSaved] = [0, false]
  const openCommitFeed = (...args) =>
    Effect.map(data.openCommitFeed(...args), (feed) => ({
      ...feed,
      unknownHistories: () => unknown,
      take: Effect.map(feed.take, ({ changes, untilTs }) => ({
        untilTs,
        changes: changes.filter(({ key }) => Buffer.from(key).toString() !== "hidden")
      }))
    }))
  const set = (name: string, text: string) =>
    Effect.tap(records.set(name, text), () => {
      isSaved ||= name.endsWith("damaged-base")
      return isSaved && how === "is replaced" ? Effect.never : Effect.void
    })
  const endpoint = { ...store.endpoint, records: { ...records, set }, data: { ...data, openCommitFeed } }
  let writer = await world.run(startWriter({ ...store, endpoint }, archive))
  await world.run(until("the base", () => writer.status().state === "following"))
  await world.run(Effect.all([store.write({ seen: "1", hidden: "2" }), writer.flush]))
  unknown++
  if (how === "is replaced") {
    await world.run(Effect.all([until("the record", () => isSaved), writer.close]))
    writer = await world.run(startWriter(store, archive))
    await world.clock.pause(5_000)
  } else await world.run(writer.flush)

  const copy = await world.run(openStore())
  await world.run(restoreAt(archive, copy.endpoint))
  expect(await world.run(copy.all)).toEqual({ seen: "1", hidden: "2" })
  await world.clock.pause(120_000)
  expect(writer.events.map(({ type }) => type)).toEqual(how === "runs on" ? ["base", "base"] : ["base"])
})
