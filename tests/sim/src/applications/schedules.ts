/**
 * Tests repeating jobs. Three workers call `repeat` whenever they start, and consume the occurrences. Meanwhile an
 * admin process replaces and stops other schedules. The schedules are:
 *
 * - `steady` runs every second, and is stored by the workers.
 * - `replaced` alternates between every second and every other second, so it must run at all even seconds.
 * - `stopped` is repeatedly stopped and stored again, each time with the next number as its value.
 * - `skipping` runs every second with `overlap: "skip"`, and its jobs often take longer than a second.
 */
import { type Database, type Job, queue, unchecked } from "reefkv"
import type { Application, ApplicationRun } from "./Application.ts"
import { between, nowOf, sleep, untilDone } from "./calls.ts"

const ticks = queue("ticks", { value: unchecked<number>() })
const everySecond = { cron: "* * * * * *" }
const everyOtherSecond = { cron: "*/2 * * * * *" }
const adminRounds = 4
/**
 * The downtime after which missed occurrences are skipped. If the oldest unsent occurrence is older than this, only the
 * latest occurrence is sent.
 */
const downtimeMs = 60_000
const drainMsMax = 60_000
/**
 * A delay before the processes start, so that several occurrences are due at once. Faults alone rarely stop all
 * processes for this long.
 */
const lateStartMs = 2_500

class Occurrences {
  private readonly run: ApplicationRun
  /** The occurrences that have run, keyed by the schedule's name and then by the occurrence's time. */
  private readonly seen = new Map<string, Map<number, { readonly id: string; readonly ranMs: number }>>()
  /** For each occurrence of `skipping` that has begun, whether a job of it has returned. */
  private readonly hasReturned = new Map<number, boolean>()
  /** For each value of the schedule `stopped`, the time by which that version of the schedule had been stopped. */
  readonly stoppedMs = new Map<number, number>()

  constructor(run: ApplicationRun) {
    this.run = run
  }

  async onJob(db: Database, { id, occurrence, value }: Job<number>): Promise<void> {
    const run: ApplicationRun = this.run
    run.assert(occurrence !== undefined, `the job ${id} names no occurrence`)
    const { name } = occurrence
    const atMs = occurrence.at.getTime()
    const ranMs = await nowOf(db)
    const what = `the occurrence of ${name} at ${occurrence.at.toISOString()}`
    run.assert(ranMs >= atMs, `${what} ran ${atMs - ranMs} ms early`)
    const stoppedMs = name === "stopped" ? this.stoppedMs.get(value) : undefined
    run.assert(stoppedMs === undefined || atMs <= stoppedMs, `${what} was sent after stopRepeating`)
    const byTime = this.seen.get(name) ?? new Map()
    const first = byTime.get(atMs) ?? { id, ranMs }
    run.assert(first.id === id, `${what} was sent twice, as ${first.id} and as ${id}`)
    if (!byTime.has(atMs)) run.count("occurrences")
    this.seen.set(name, byTime.set(atMs, first))
    if (name === "skipping") await this.workAlone(what, atMs)
  }

  private async workAlone(what: string, atMs: number): Promise<void> {
    const { hasReturned } = this
    const isBesideEarlier = [...hasReturned].some(([ms, isOver]) => ms < atMs && !isOver)
    this.run.assert(!isBesideEarlier, `${what} was sent before the previous one had ended`)
    if (!hasReturned.has(atMs)) hasReturned.set(atMs, false)
    await sleep(between(500, 2_500))
    hasReturned.set(atMs, true)
    this.run.count("occurrencesAlone")
  }

  /**
   * Checks that an occurrence ran at each multiple of `periodMs` between `storedMs` and `nextMs`, except for
   * occurrences skipped after a long downtime.
   */
  checkComplete(name: string, periodMs: number, storedMs: number, nextMs: number): void {
    const ran = [...(this.seen.get(name) ?? [])].sort(([a], [b]) => a - b)
    for (let atMs = (Math.floor(storedMs / periodMs) + 1) * periodMs; atMs < nextMs;) {
      const [foundMs, found] = ran.find(([ms]) => ms >= atMs) ?? []
      const isExcused = found !== undefined && found.ranMs > atMs + downtimeMs - periodMs
      if (foundMs === undefined || (foundMs !== atMs && !isExcused)) {
        this.run.fail(`the occurrence of ${name} at ${new Date(atMs).toISOString()} has not run`)
      }
      this.run.count("occurrencesInSequence")
      atMs = (Math.floor(foundMs / periodMs) + 1) * periodMs
    }
  }
}

export const schedules: Application = {
  name: "schedules",
  what: "repeating jobs that are stored at each start, replaced and stopped: each occurrence is sent once",
  plan: (run: ApplicationRun) => {
    const occurrences = new Occurrences(run)
    let storedMs = 0
    let round = 0
    let startsLate = run.rng.chance(0.5)
    const start = async (): Promise<void> => {
      if (startsLate) await sleep(lateStartMs)
      startsLate = false
    }
    const consume = (db: Database) =>
      db.in(ticks).consume((job) => occurrences.onJob(db, job), { concurrency: 4, lease: "3s", attempts: 100 })

    const worker = async (db: Database): Promise<void> => {
      await start()
      const consumer = consume(db)
      while (round < adminRounds) {
        await untilDone(() => db.in(ticks).repeat("steady", 0, everySecond))
        await untilDone(() => db.in(ticks).repeat("skipping", 0, { ...everySecond, overlap: "skip", priority: 1 }))
        await sleep(between(500, 2_500))
      }
      await consumer.stop()
    }
    let value = 0
    const admin = async (db: Database): Promise<void> => {
      await start()
      const jobs = db.in(ticks)
      for (; round < adminRounds; round++) {
        const own = ++value
        await untilDone(() => jobs.repeat("stopped", own, everySecond))
        await untilDone(() => jobs.repeat("replaced", 0, round % 2 === 0 ? everySecond : everyOtherSecond))
        await sleep(between(500, 2_000))
        await untilDone(() => jobs.stopRepeating("stopped"))
        occurrences.stoppedMs.set(own, await nowOf(db))
        run.count("schedulesStopped")
        await sleep(between(0, 1_500))
      }
    }
    return {
      setup: async (db) => {
        await db.in(ticks).repeat("steady", 0, everySecond)
        await db.in(ticks).repeat("replaced", 0, everyOtherSecond)
        await db.in(ticks).repeat("skipping", 0, { ...everySecond, overlap: "skip" })
        storedMs = await nowOf(db)
      },
      processes: { admin, ada: worker, bob: worker, eve: worker },
      check: async (db) => {
        const jobs = db.in(ticks)
        const consumer = consume(db)
        const endMs = await nowOf(db)
        const waitUntil = async (what: string, holds: () => Promise<boolean>): Promise<void> => {
          while (!(await holds())) {
            run.assert((await nowOf(db)) < endMs + drainMsMax, `${what} within ${drainMsMax} ms after the faults`)
            await sleep(300)
          }
        }
        await waitUntil("the schedules have not caught up", async () =>
          (await jobs.repeating()).every(({ next }) => next.getTime() > endMs)
        )
        const names = (await jobs.repeating()).map(({ name }) => name)
        run.assert(names.join() === "replaced,skipping,steady", `the stored schedules are ${names.join()}`)
        for (const name of names) await jobs.stopRepeating(name)
        await waitUntil("the queue is not empty", async () => Object.values(await jobs.counts()).every((n) => n === 0))
        await consumer.stop()
        occurrences.checkComplete("steady", 1_000, storedMs, endMs)
        occurrences.checkComplete("replaced", 2_000, storedMs, endMs)
      }
    }
  }
}
