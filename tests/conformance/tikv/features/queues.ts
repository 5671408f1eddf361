/** Queues with two clients, and in real time. */
import { deepEqual, equal, ok } from "node:assert/strict"
import { queue, UnrecoverableError, unchecked } from "reefkv"
import { numbers } from "../../../product/pairs/Feature.ts"
import { until } from "../PdApi.ts"
import type { Scenarios } from "./Scenario.ts"

const queueOf = (name: string) => queue(name, { value: unchecked<number>() })

export const queues: Scenarios = {
  "two consumers run each job once, in the order of its group": async ({ db, name, other }) => {
    const jobs = queueOf(name)
    for (const i of numbers(12)) await db.in(jobs).send(i, { group: `g${i % 3}` })
    const started: Array<number> = []
    for (const one of [db, other]) {
      one.in(jobs).consume(
        async (job) => {
          const isFirstAttempt = !started.includes(job.value)
          started.push(job.value)
          if (job.value === 4 && isFirstAttempt) throw new Error("the first attempt fails")
          await one.transaction((tx) => tx.add(name, BigInt(job.value)).then(() => job.done(tx)))
        },
        { concurrency: 3, keepOrder: true, retry: "100ms", lease: "1h" }
      )
    }
    await until("the queue is empty", async () => Object.values(await db.in(jobs).counts()).every((n) => n === 0))
    equal(await db.total(name), 66n)
    const byGroup = started.toSorted((a, b) => (a % 3) - (b % 3))
    deepEqual(byGroup, [0, 3, 6, 9, 1, 4, 4, 7, 10, 2, 5, 8, 11])
  },

  "delays and schedules": async ({ db, name, other }) => {
    const jobs = queueOf(name)
    const occurrences: Array<number> = []
    let delayedMs = 0
    const sentMs = Date.now()
    other.in(jobs).consume(({ occurrence }) => {
      if (occurrence === undefined) delayedMs = Date.now() - sentMs
      else occurrences.push(Number(occurrence.at))
    })
    await db.in(jobs).send(1, { delay: "3s" })
    await db.in(jobs).repeat("often", 2, { cron: "*/2 * * * * *" })
    await until("the jobs have run", () => delayedMs > 0 && occurrences.length >= 2)
    await db.in(jobs).stopRepeating("often")
    // PD's timestamps lag behind the clock.
    ok(delayedMs > 2_000, `the delay was ${delayedMs} ms`)
    equal(new Set(occurrences).size, occurrences.length)
  },

  "priorities, dead letters and a pause": async ({ db, name }) => {
    const jobs = db.in(queueOf(name))
    await jobs.send(1)
    await jobs.send(2, { priority: 9 })
    const started: Array<number> = []
    jobs.consume(({ value }) => {
      started.push(value)
      throw new UnrecoverableError("it cannot succeed")
    })
    await until("two dead letters", async () => (await jobs.counts()).dead === 2)
    await jobs.pause()
    equal(await jobs.resendAll(), 2)
    await Bun.sleep(1_500)
    deepEqual(started, [2, 1])
    await jobs.resume()
    await until("both jobs have failed again", async () => (await jobs.counts()).dead === 2)
  }
}
