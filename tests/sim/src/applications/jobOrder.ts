/**
 * Checks the order in which jobs start, while messages are cancelled, jobs fail, time out or are postponed, and an
 * operator pauses the queues. There are two queues:
 *
 * - `single` has one consumer and no groups. Its messages must start in the order in which they were sent.
 * - `outbox` has two consumers with `keepOrder`. A message may start only after the earlier ones of its group have ended.
 *
 * In both queues, no job may start once `pause` has returned and the status has shown no running job.
 */
import { join, packKey, rowsOf } from "@reefkv/database"
import { type Consumer, type Database, type Job, queue, unchecked } from "reefkv"
import type { Application, ApplicationRun } from "./Application.ts"
import { between, chance, type Happened, nowOf, oneOf, outcomeOf, sleep, untilDone } from "./calls.ts"
import { pauseThisProcess } from "./pauseThisProcess.ts"

/** The value of a message is its position in `History.messages`, and its id is that number as a string. */
const single = queue("single", { value: unchecked<number>() })
const outbox = queue("outbox", { value: unchecked<number>() })
type Jobs = typeof single

const backlog = 60
const rounds = 12
const lease = "6s"
const jobTimeoutMs = 300
/** The timeout of all calls. It is short, so that an ordinary fault keeps the outcome of a job from being stored. */
const callTimeoutMs = 1_500
const drainMsMax = 240_000
/** These keys separate the pause row from the messages, so that a take has to validate the row in another region. */
const splitKeys = [single, outbox].map(({ name }) => join(rowsOf(name), packKey(["waiting"])))

interface Sent {
  readonly number: number
  readonly jobs: Jobs
  readonly group: string | undefined
  /** The messages that must come before this one. */
  readonly earlier: ReadonlyArray<Sent>
  sent: Happened
  runs: number
  /** True once a handler has succeeded, or a cancel has begun that is not known to have failed. */
  mayHaveEnded: boolean
  isCancelled: boolean
}

class History {
  readonly messages: Array<Sent> = []
  /** The queues that are paused, and whose status has shown no running job since. */
  private readonly quiet = new Set<Jobs>()
  private readonly run: ApplicationRun

  constructor(run: ApplicationRun) {
    this.run = run
  }

  /** Sends `count` messages in one transaction. */
  async send(db: Database, jobs: Jobs, count: number, group?: string): Promise<void> {
    const before = this.messages.filter((one) => one.jobs === jobs && one.group === group && one.sent === "yes")
    const batch: Array<Sent> = []
    while (batch.length < count) {
      const fresh = { runs: 0, mayHaveEnded: false, isCancelled: false }
      const one: Sent = {
        ...fresh,
        number: this.messages.length,
        jobs,
        group,
        earlier: [...before, ...batch],
        sent: "maybe"
      }
      this.messages.push(one)
      batch.push(one)
    }
    const options = group === undefined ? {} : { group }
    const { happened } = await outcomeOf(() =>
      db.transaction((tx) =>
        Promise.all(batch.map(({ number }) => tx.in(jobs).send(number, { ...options, id: `${number}` })))
      )
    )
    for (const one of batch) one.sent = happened
  }

  /** A message is cancelled by one call at a time, so a cancel that finds nothing can take back its own mark. */
  async cancel(db: Database, one: Sent | undefined): Promise<void> {
    if (one === undefined || one.mayHaveEnded) return
    const { runs } = one
    one.mayHaveEnded = true
    const outcome = await outcomeOf(() => db.in(one.jobs).cancel(`${one.number}`))
    one.isCancelled = outcome.happened === "yes" && outcome.value
    if (one.isCancelled) this.run.count("cancelled")
    else if (outcome.happened !== "maybe" && runs === 0 && one.runs === 0) one.mayHaveEnded = false
  }

  async pauseForMaintenance(db: Database, jobs: Jobs): Promise<void> {
    await untilDone(() => db.in(jobs).pause())
    while ((await untilDone(() => db.in(jobs).status())).running > 0) await sleep(50)
    this.quiet.add(jobs)
    this.run.count("quietPauses")
    await sleep(between(100, 800))
    await this.resume(db, jobs)
  }

  async resume(db: Database, jobs: Jobs): Promise<void> {
    this.quiet.delete(jobs)
    await untilDone(() => db.in(jobs).resume())
  }

  consumeSingle(db: Database): Consumer {
    const handle = async ({ attempt, value }: Job<number>): Promise<void> => {
      const one = this.begin(value)
      // A later attempt follows a lost lease, which later messages do not wait for.
      if (attempt === 1 && one.runs === 1) {
        const ahead = this.messages.find((other) => other.runs > 0 && other.earlier.includes(one))
        this.run.assert(ahead === undefined, `a single consumer has started message ${ahead?.number} before ${value}`)
        this.run.count("singleOrdersChecked")
      }
      await sleep(between(20, 200))
      one.mayHaveEnded = true
      if (value + 1 >= backlog || !chance(0.4)) return
      // The cancel races with the take that follows this job.
      this.cancel(db, this.messages[value + 1]).catch((error: unknown) =>
        this.run.fail(`a cancel has failed: ${error}`)
      )
      await sleep(between(0, 10))
    }
    return db.in(single).consume(handle, { attempts: 100, lease })
  }

  consumeOutbox(db: Database, hasFaults: boolean): Consumer {
    const handle = async (job: Job<number>): Promise<void> => {
      const one = this.begin(job.value)
      const open = one.earlier.find(({ mayHaveEnded }) => !mayHaveEnded)
      this.run.assert(open === undefined, `message ${job.value} has overtaken ${open?.number} despite keepOrder`)
      this.run.count("keptOrdersChecked")
      const step = one.runs > 2 ? "returns" : oneOf(["returns", "returns", "throws", "postpones", "timesOut"] as const)
      this.run.count(step)
      if (step === "throws") throw new Error("the workload fails this job")
      if (step === "postpones") return job.postpone("100ms")
      if (step === "returns") one.mayHaveEnded = true
      else await this.outlastTimeout(hasFaults)
    }
    const options = { attempts: 100, backoff: () => "200ms" as const, concurrency: 2, keepOrder: true, lease } as const
    return db.in(outbox).consume(handle, { ...options, timeout: `${jobTimeoutMs}ms` })
  }

  check(): void {
    for (const { isCancelled, mayHaveEnded, number, sent } of this.messages) {
      this.run.assert(sent !== "yes" || mayHaveEnded || isCancelled, `message ${number} is gone, but has not ended`)
    }
  }

  /** Sometimes the process stands still while it stores the failure, until that transaction has timed out. */
  private async outlastTimeout(hasFaults: boolean): Promise<void> {
    await sleep(jobTimeoutMs + 1)
    if (hasFaults && chance(0.3)) pauseThisProcess(callTimeoutMs + 100)
    await sleep(oneOf([50, callTimeoutMs + 500]))
  }

  private begin(number: number): Sent {
    const one = this.messages[number] ?? this.run.fail(`the queue has the message ${number}, which was never sent`)
    this.run.assert(!this.quiet.has(one.jobs), `message ${number} has started in a paused queue with no running job`)
    one.runs += 1
    return one
  }
}

export const jobOrder: Application = {
  name: "job-order",
  what: "jobs with cancels, timeouts and pauses: a single consumer and keepOrder keep the order, and a pause holds",
  plan: (run: ApplicationRun) => {
    const hasFaults = run.seed % 3 !== 1
    const history = new History(run)
    const done = { sender: 0, operator: 0 }
    const sender = async (db: Database): Promise<void> => {
      for (; done.sender < rounds; done.sender++) {
        await history.send(db, outbox, between(1, 3), oneOf(["a", "a", "b"]))
        const open = history.messages.filter(({ jobs, mayHaveEnded }) => jobs === outbox && !mayHaveEnded)
        if (chance(0.3)) await history.cancel(db, oneOf(open))
        await sleep(between(0, 600))
      }
    }
    const operator = async (db: Database): Promise<void> => {
      // A restarted operator may have left a queue paused.
      for (const jobs of [single, outbox]) await history.resume(db, jobs)
      for (; done.operator < rounds; done.operator++) {
        await sleep(between(100, 600))
        await history.pauseForMaintenance(db, oneOf([single, outbox]))
      }
    }
    const drain = async (db: Database, jobs: Jobs, consumer: Consumer): Promise<void> => {
      while (done.sender < rounds || done.operator < rounds) await sleep(200)
      const endMs = (await nowOf(db)) + drainMsMax
      while (Object.values(await untilDone(() => db.in(jobs).counts())).some((count) => count > 0)) {
        run.assert((await nowOf(db)) < endMs, `${jobs.name} still has messages long after the faults`)
        await sleep(500)
      }
      await consumer.stop()
    }
    const solo = (db: Database) => drain(db, single, history.consumeSingle(db))
    const worker = (db: Database) => drain(db, outbox, history.consumeOutbox(db, hasFaults))
    return {
      ...(!hasFaults && { faults: false }),
      ...(run.seed % 5 === 0 && { splitKeys }),
      options: { timeoutMs: callTimeoutMs },
      setup: (db) => history.send(db, single, backlog),
      processes: { sender, operator, solo, "worker 1": worker, "worker 2": worker },
      check: async () => history.check()
    }
  }
}
