/** A virtual machine is paused: its monotonic clock stands still, and afterwards its wall clock steps forward. */
import { expect, test } from "bun:test"
import { makeMemoryArchive } from "@reefkv/backup"
import { collection, queue, unchecked } from "../../packages/reefkv/src/index.ts"
import { virtualStore } from "./virtualStore.ts"
import { dayMs, keysAt, openStore, safePointMsOf, startWriter, typesOf } from "./writerWorld.ts"

const minuteMs = 60_000
const hourMs = 3_600_000
const links = collection("links", { key: [String], value: unchecked<boolean>() })
const jobs = queue("jobs", { value: unchecked<string>() })

test("rows and raw keys expire, a delayed job runs, and a schedule sends one occurrence", async () => {
  const warnings: Array<string> = []
  await using time = await virtualStore({ onClockWarning: (message) => warnings.push(message) })
  const db = time.process()
  await db.in(links).put(["short"], true, { ttl: "15m" })
  await db.in(links).put(["long"], true, { ttl: "9h" })
  await time.store.put("raw", "value", { ttlSeconds: 900 })
  await db.in(jobs).send("delayed", { delay: "1h" })
  await db.in(jobs).repeat("hourly", "hourly", { cron: "30 * * * *" })
  const ran: Array<string> = []
  db.in(jobs).consume(({ value }) => void ran.push(value))
  await time.clock.pause(1_000)
  time.setWallClock(8 * hourMs)
  expect([await db.in(links).get("short"), await db.in(links).get("long")]).toEqual([undefined, true])
  expect(await time.store.get("raw")).toBeUndefined()
  await time.clock.pause(6_000)
  expect(ran.sort()).toEqual(["delayed", "hourly"])
  expect(warnings).toEqual([expect.stringContaining("stepped forward by 8 h")])
})

test("a running job and a held lock go on, and the job does not start again", async () => {
  await using time = await virtualStore({ onClockWarning: () => {} })
  const db = time.process()
  const aborted: Array<boolean> = []
  const work = async ({ signal }: { readonly signal: AbortSignal }) => {
    await time.clock.pause(minuteMs)
    aborted.push(signal.aborted)
  }
  await db.in(jobs).send("long")
  db.in(jobs).consume(work, { concurrency: 2, lease: "30s" })
  const locked = db.lock(["report"], { ttl: "30s" }, work)
  await time.clock.pause(1_000)
  time.setWallClock(8 * hourMs)
  await locked
  await time.clock.pause(2 * minuteMs)
  expect(aborted).toEqual([false, false])
})

test.each([
  ["postpone", (job, tx) => job.postpone("1h", tx)],
  ["keepId", (job, tx) => job.done(tx)]
])("in the transaction of a job that has run during the pause, %s counts from the new time", async (_, end) => {
  await using time = await virtualStore({ onClockWarning: () => {} })
  const db = time.process()
  let runs = 0
  db.in(jobs).consume(async (job) => {
    if (++runs > 1) return
    time.setWallClock(8 * hourMs)
    await db.transaction((tx) => end(job, tx))
  })
  for (const value of ["first", "duplicate"]) {
    await db.in(jobs).send(value, { id: "hook", keepId: "1h" })
    await time.clock.pause(10_000)
  }
  expect(runs).toBe(1)
})

test("an open snapshot and a backup go on after a pause that is longer than their holds and than `keep`", async () => {
  await using time = await virtualStore({ onClockWarning: () => {} })
  const store = await time.run(openStore({ onClockWarning: () => {} }))
  const archive = makeMemoryArchive()
  const writer = await time.run(startWriter(store, archive, dayMs))
  await time.run(store.write({ a: "before" }))
  await time.run(writer.flush)
  const snapshot = store.txn.snapshot()
  const pausedAtMs = Number((await time.run(snapshot.timestamp)) >> 18n)
  await time.run(store.write({ a: "unsent" }))
  time.setWallClock(3 * dayMs)
  await time.run(store.write({ b: "after" }))
  await time.clock.pause(5 * minuteMs)
  expect(Buffer.from((await time.run(snapshot.get("a"))) ?? []).toString()).toBe("before")
  await time.clock.pause(20 * minuteMs)
  expect(await time.run(safePointMsOf(store))).toBeGreaterThan(pausedAtMs + dayMs)
  await time.run(writer.flush)
  expect(typesOf(writer).filter((type) => /gap/i.test(type))).toEqual([])
  expect(await time.run(keysAt(archive))).toEqual({ a: "unsent", b: "after" })
})
