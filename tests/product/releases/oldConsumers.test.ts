/** Queues on which consumers of 0.3 and 0.4 have worked lose no message, id or dead letter. oldConsumersSample.ts wrote them. */
import { describe, expect, test } from "bun:test"
import { join } from "node:path"
import * as reefkv from "../../../packages/reefkv/src/index.ts"
import { advanceClock } from "../../../packages/reefkv/src/testing.ts"
import { useVirtualTime } from "../virtualTime.ts"
import { unpack } from "./archives.ts"
import { oldConsumersArchive, queueOf } from "./oldConsumersSample.ts"

useVirtualTime()

const opened = async (name: string) => {
  const files = await unpack(oldConsumersArchive)
  const failures = []
  const db = await reefkv.open(files.directory, { onEvent: (event) => event.type === "failed" && failures.push(event) })
  const close = async () => {
    await db.close()
    files[Symbol.dispose]()
    expect(failures).toEqual([])
  }
  return { db, jobs: db.in(queueOf(reefkv, name)), directory: files.directory, [Symbol.asyncDispose]: close }
}

const values = async (list) => (await Array.fromAsync(list)).map(({ value }) => value).toSorted()
const unfinished = async (jobs) => [...(await values(jobs.waiting())), ...(await values(jobs.delayed()))].toSorted()

/** Runs all messages that are due after the retry delays, and returns their values. */
const drain = async (db, jobs) => {
  advanceClock(db, "2h")
  const got = []
  await using _ = jobs.consume(({ value }) => got.push(value))
  for (let i = 0; i < 200 && (await jobs.counts()).waiting > 0; i++)
    await new Promise((resolve) => setTimeout(resolve, 20))
  return got
}

const retried = ["retried", "retried after delay", "retried in group", "retried with priority"]
const due = ["resent", ...retried, "tick", "waiting"]

describe.each(["by-0.3", "by-0.4"])("%s", (name) => {
  test("the lists are right before any repair", async () => {
    await using sample = await opened(name)
    expect(await unfinished(sample.jobs)).toEqual(["delayed", ...due])
    expect(await values(sample.jobs.dead())).toEqual(["dead", "dead in group"])
  })

  test("every message runs once", async () => {
    await using sample = await opened(name)
    await sample.jobs.stopRepeating("tick")
    expect((await drain(sample.db, sample.jobs)).toSorted()).toEqual(due)
  })

  test("every message runs after a backup of the unrepaired queue is restored", async () => {
    await using sample = await opened(name)
    await sample.jobs.stopRepeating("tick")
    const backup = join(sample.directory, "backup")
    await sample.db.backup(backup)
    await using db = await reefkv.open()
    await db.restore(backup)
    expect((await drain(db, db.in(queueOf(reefkv, name)))).toSorted()).toEqual(due)
  })

  test.each(retried)("the message %j is cancelled by its id", async (id) => {
    await using sample = await opened(name)
    expect(await sample.jobs.cancel(id)).toBe(true)
    expect(await unfinished(sample.jobs)).not.toContain(id)
  })

  test("an id is in use only while its message waits or keeps it", async () => {
    await using sample = await opened(name)
    const free = ["dead", "discarded", "done", "done in group", "kept briefly"]
    await sample.db.transaction(async (tx) => {
      for (const id of [...retried, ...free, "kept", "resent"])
        await tx.in(queueOf(reefkv, name)).send(`new ${id}`, { id })
    })
    const added = (await unfinished(sample.jobs)).filter((value) => value.startsWith("new "))
    expect(added).toEqual(free.map((id) => `new ${id}`))
  })

  test("dead letters are found by their ids", async () => {
    await using sample = await opened(name)
    const { jobs } = sample
    const results = [await jobs.resend("dead in group"), await jobs.discard("dead"), await jobs.discard("discarded")]
    expect([results, await values(jobs.dead())]).toEqual([[true, true, false], []])
  })

  test("a schedule does not overlap its retried message", async () => {
    await using sample = await opened(name)
    advanceClock(sample.db, "1m")
    // A new expression first sends what is due by the old one.
    await sample.jobs.repeat("tick", "tick", { cron: "@yearly", overlap: "skip" })
    expect(await unfinished(sample.jobs)).toEqual(["delayed", ...due])
  })
})

test("a queue that only 0.3 has written", async () => {
  await using sample = await opened("only-0.3")
  const { db, jobs } = sample
  const [letter] = await Array.fromAsync(jobs.dead())
  const delayed = (await Array.fromAsync(jobs.delayed())).find(({ value }) => value === "delayed")
  expect([await jobs.resend(letter.id), await jobs.cancel(delayed.id)]).toEqual([true, true])
  expect((await drain(db, jobs)).toSorted()).toEqual(["dead", "retried", "waiting"])
})
