/** A message that waits behind a running job is neither lost nor stranded by the previous release, which does not know such messages. */
import { describe, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import * as today from "../../../packages/reefkv/src/index.ts"
import { advanceClock } from "../../../packages/reefkv/src/testing.ts"
import { checkoutOf, hasCommit, previousRelease } from "./checkout.ts"

const { commit, version } = previousRelease
const work = (code) => code.queue("work", { value: code.unchecked() })

const until = async (isReached: () => unknown) => {
  while (!(await isReached())) await Bun.sleep(10)
}

const both = async () => {
  const released = await import(join(await checkoutOf(commit), "packages/reefkv/src/index.ts"))
  const directory = mkdtempSync(join(tmpdir(), "reefkv-followers-"))
  const db = await today.open(directory, { onEvent: () => {} })
  const oldDb = await released.open(directory, { onEvent: () => {} })
  const close = async () => {
    await oldDb.close()
    await db.close()
    rmSync(directory, { recursive: true })
  }
  return { db, oldDb, jobs: db.in(work(today)), old: oldDb.in(work(released)), [Symbol.asyncDispose]: close }
}

/** Lets `holder` run "first", and sends "second" meanwhile. The job then waits for `gate`, and ends by `end`. */
const sendDuring = async ({ jobs }, holder, lane, end = (_job): unknown => undefined) => {
  const [log, gate] = [[], Promise.withResolvers<void>()]
  const record = (job) => log.push(job.value) && job.value === "first" && gate.promise.then(() => end(job))
  await jobs.send("first", { id: "x", ...lane })
  const consumer = holder.consume(record, { attempts: 1, lease: "10m" })
  await until(() => log.length === 1)
  await jobs.send("second", { id: "x", ...lane })
  const finish = async () => {
    const stopping = consumer.stop()
    gate.resolve()
    await stopping
  }
  return { log, record, finish }
}

/** Runs `consumer` past the end of the job's lease, until the queue has no unfinished message. */
const drain = async ({ db, jobs }, consumer, record) => {
  advanceClock(db, "11m")
  await using _ = consumer.consume(record)
  await until(async () => {
    const { delayed, running, waiting } = await jobs.counts()
    return delayed + running + waiting === 0
  })
}

describe.skipIf(!hasCommit(commit)).each([{}, { group: "g" }])(`beside ${version}: %j`, (lane) => {
  const ends = { returns: () => {}, fails: () => Promise.reject(new Error("no")) }
  const cases = ["returns", "fails"].flatMap((end) => ["old", "jobs"].map((next) => [end, next]))

  test.each(cases)(
    "its job %s, and the consumer of %s runs the kept message",
    async (end, next) => {
      await using world = await both()
      const { finish, log, record } = await sendDuring(world, world.old, lane, ends[end])
      await finish()
      await drain(world, world[next], record)
      await world.jobs.discardAll()
      expect([log, await world.db.in(work(today).messages).count()]).toEqual([["first", "second"], 0])
    },
    120_000
  )

  test("its job's again after done is not dropped, and takes the place of the kept message", async () => {
    await using world = await both()
    const again = (job) =>
      world.oldDb.transaction((tx) => job.done(tx).then(() => job.again("next", { delay: "1h" }, tx)))
    const { finish, log, record } = await sendDuring(world, world.old, lane, again)
    await finish()
    advanceClock(world.db, "11m")
    const consumer = world.jobs.consume(record)
    await until(async () => (await world.jobs.counts()).waiting === 0)
    await consumer.stop()
    expect([log, await Array.fromAsync(world.jobs.delayed(), ({ value }) => value)]).toEqual([["first"], ["next"]])
  }, 120_000)

  test("after a rollback during the job, it runs the job again and the kept message", async () => {
    await using world = await both()
    const log = []
    await world.jobs.send("first", { id: "x", ...lane })
    const consumer = world.jobs.consume((job) => new Promise(() => log.push(job.value)), { stopTimeout: "0s" })
    await until(() => log.length === 1)
    await world.jobs.send("second", { id: "x", ...lane })
    await consumer.stop()
    await drain(world, world.old, (job) => log.push(job.value))
    expect(log).toEqual(["first", "first", "second"])
  }, 120_000)
})

test.skipIf(!hasCommit(commit))(
  `the tokens of a lock grow while ${version} takes it in turns`,
  async () => {
    await using world = await both()
    const { db, oldDb } = world
    const tokens: Array<bigint> = []
    const deleting = { deleteOnRelease: true }
    for (const [one, options] of [[oldDb], [db], [oldDb], [oldDb, deleting], [db], [oldDb], [db, deleting], [db]]) {
      tokens.push(await one.lock("a", { ttl: "1m", ...options }, ({ token }) => token))
    }
    expect(tokens.filter((token, at) => at > 0 && token <= tokens[at - 1])).toEqual([])
  },
  120_000
)
