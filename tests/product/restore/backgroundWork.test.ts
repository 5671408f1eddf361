/** No background work changes a database while a restore has marked it. */

import { expect, test } from "bun:test"
import { embeddedEndpoint } from "@reefkv/backup"
import { guardRestores, makeKv } from "@reefkv/client"
import { clientsOf } from "../../../packages/embedded/src/inProcess/StorePart.ts"
import { collection, queue, unchecked } from "../../../packages/reefkv/src/index.ts"
import { virtualStore } from "../virtualStore.ts"

test("expiry, fills, consumers and schedules wait for the end of a restore", async () => {
  await using world = await virtualStore()
  const plain = collection("accounts", { key: [Number], value: unchecked<{ email: string }>() })
  const indexed = collection("accounts", { key: [Number], value: unchecked<{ email: string }>(), index: ["email"] })
  const mails = queue("mails", { value: unchecked<string>() })
  await world.run(guardRestores(world))
  const own = await world.run(clientsOf(world.parts, {}))
  const ungated = makeKv(own, async () => {})
  const all = () => ungated.snapshot().scan().toArray()
  const events: Array<string> = []
  const handled = new Set<string>()
  // The program runs before the restore begins.
  const db = world.process({ onEvent: ({ type }) => events.push(type) })
  db.in(mails).consume(({ value }) => handled.add(value))
  await world.clock.pause(1_000)
  expect(await all()).toEqual([])

  const { records } = await world.run(embeddedEndpoint(world, world))
  await world.run(records.set("restore", JSON.stringify({ from: "a backup" })))
  const restorer = world.process(
    {},
    makeKv(own, async () => {})
  )
  await restorer.in(plain).put([1], { email: "a" }, { ttl: "1s" })
  await restorer.add(["visits"], 1n, { ttl: "1s" })
  await restorer.in(mails).send("sent")
  await restorer.in(mails).repeat("digest", "repeated", { cron: "* * * * *" })
  await restorer.close()
  await expect(db.in(indexed).put([2], { email: "b" })).rejects.toMatchObject({ code: "half-restored" })
  const before = await all()
  await world.clock.pause(130_000)
  expect(await all()).toEqual(before)
  expect([handled.size, events]).toEqual([0, []])
  await expect(db.indexed(indexed)).rejects.toMatchObject({ code: "half-restored" })

  await world.run(records.set("restore", undefined))
  await db.in(indexed).put([2], { email: "b" })
  await world.clock.pause(60_000)
  expect([...handled].sort()).toEqual(["repeated", "sent"])
  expect(events).toContain("indexes-filled")
  expect((await all()).filter(([key]) => Buffer.from(key).includes("visits"))).toEqual([])
})
