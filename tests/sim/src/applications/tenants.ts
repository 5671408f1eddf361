/**
 * Checks the order and the concurrency limits of jobs, while an operator pauses and resumes two queues and resends
 * their dead letters:
 *
 * - `shared` has three workers and a limit for each group. Some jobs give up, and one job polls by sending a new
 *   message with its own id.
 * - `ranked` has one worker that runs one job at a time, so the order of the priorities is observable.
 */
import { type Database, type Job, type Queue, queue, UnrecoverableError, unchecked } from "reefkv"
import type { Application, ApplicationRun } from "./Application.ts"
import { between, chance, type Happened, nowOf, oneOf, outcomeOf, sleep, untilDone } from "./calls.ts"
import { queueRows } from "./queueRows.ts"

/**
 * The value of a message is its position in `Messages.all`. The polling message instead has its step number, negated.
 */
const shared = queue("shared", { value: unchecked<number>() })
const ranked = queue("ranked", { value: unchecked<number>() })
type Jobs = Queue<number, number>

const rounds = 8
const pollSteps = 6
const groupConcurrency = 2
const leaseMs = 6_000
const drainMsMax = 90_000
const sweepMs = 61_000

interface Sent {
  readonly number: number
  readonly priority: number
  readonly group: string | undefined
  /** All messages that were sent in the same transaction. */
  readonly batch: ReadonlyArray<Sent>
  /**
   * The database's time just before the sending transaction began. No lease on the message can end before this time
   * plus `leaseMs`.
   */
  readonly sentMs: number
  /** The queue's pause that was in effect when the sending transaction began, if any. */
  readonly pause: Pause | undefined
  sent: Happened
  givesUp: boolean
  runs: number
  hasReturned: boolean
}

interface Pause {
  /** Set before `resume` is called. */
  isOver: boolean
}

/** An interval during which a job was certainly running and held its lease. */
interface Stretch {
  readonly group: string
  readonly fromMs: number
  readonly toMs: number
}

class Messages {
  readonly all: Array<Sent> = []
  readonly pauses = new Map<Jobs, Pause>()
  polled = 0
  private readonly run: ApplicationRun
  private readonly stretches: Array<Stretch> = []

  constructor(run: ApplicationRun) {
    this.run = run
  }

  async sendBatch(db: Database, jobs: Jobs): Promise<void> {
    const batch: Array<Sent> = []
    const common = { batch, sentMs: await nowOf(db), pause: this.pauses.get(jobs), runs: 0, hasReturned: false }
    for (let left = between(3, 6); left > 0; left--) {
      const one: Sent = {
        ...common,
        number: this.all.length,
        priority: oneOf([-100, -1, 0, 0, 1, 7]),
        group: oneOf(jobs === shared ? ["big", "big", "big", "small"] : [undefined, undefined, "big", "small"]),
        sent: "maybe",
        givesUp: jobs === shared && chance(0.15)
      }
      this.all.push(one)
      batch.push(one)
    }
    const { happened } = await outcomeOf(() =>
      db.transaction(async (tx) => {
        for (const { group, number, priority } of batch) {
          await tx.in(jobs).send(number, { priority, ...(group !== undefined && { group }) })
        }
      })
    )
    for (const one of batch) one.sent = happened
  }

  onRanked({ attempt, value }: Job<number>): void {
    const one = this.begin(value)
    // Check the order only on the first attempt. A later attempt means that a process took the message earlier and then
    // died.
    if (attempt === 1 && one.runs === 1) {
      const ahead = one.batch.find(({ priority, runs }) => runs > 0 && priority < one.priority)
      this.run.assert(ahead === undefined, `message ${ahead?.number} ran before ${value}, which has a higher priority`)
      this.run.count("prioritiesChecked")
    }
    one.hasReturned = true
  }

  async onShared(db: Database, { id, value }: Job<number>): Promise<void> {
    if (value < 0) {
      this.polled = Math.max(this.polled, -value)
      if (-value < pollSteps) await db.in(shared).send(value - 1, { id, delay: oneOf(["0ms", "700ms"]) })
      return sleep(between(0, 100))
    }
    const one = this.begin(value)
    if (one.givesUp) {
      one.givesUp = false
      throw new UnrecoverableError("the job gives up")
    }
    const fromMs = await nowOf(db)
    await sleep(between(100, 400))
    const toMs = Math.min(await nowOf(db), one.sentMs + leaseMs)
    if (one.group !== undefined && fromMs < toMs) this.stretches.push({ group: one.group, fromMs, toMs })
    one.hasReturned = true
  }

  check(): void {
    const { all, polled, stretches } = this
    for (const { hasReturned, number, runs, sent } of all) {
      this.run.assert(sent !== "no" || runs === 0, `message ${number} has run, although it was not sent`)
      this.run.assert(hasReturned || (sent !== "yes" && runs === 0), `message ${number} is lost`)
    }
    this.run.assert(polled === pollSteps, `the job that sends its own id has ended after step ${polled}`)
    for (const { fromMs, group } of stretches) {
      const { length } = stretches.filter((one) => one.group === group && one.fromMs <= fromMs && fromMs < one.toMs)
      this.run.assert(length <= groupConcurrency, `${length} jobs of the group ${group} ran at ${fromMs}`)
      if (length === groupConcurrency) this.run.count("groupsAtLimit")
    }
  }

  private begin(number: number): Sent {
    const one = this.all[number] ?? this.run.fail(`the queue has the message ${number}, which was never sent`)
    this.run.assert(one.pause?.isOver !== false, `message ${number} was sent during a pause, and runs before its end`)
    if (++one.runs === 1 && one.pause !== undefined) this.run.count("heldByPause")
    return one
  }
}

export const tenants: Application = {
  name: "tenants",
  what: "jobs with priorities and groups in queues that are paused: the order and the limits hold, and no job is lost",
  plan: (run: ApplicationRun) => {
    const messages = new Messages(run)
    let round = 0
    const options = { lease: `${leaseMs}ms`, retry: "100ms" } as const
    const consumeShared = (db: Database) =>
      db.in(shared).consume((job) => messages.onShared(db, job), { ...options, concurrency: 3, groupConcurrency })
    const consumeRanked = (db: Database) => db.in(ranked).consume((job) => messages.onRanked(job), options)
    const worker = (consume: typeof consumeShared) => async (db: Database) => {
      const consumer = consume(db)
      while (round < rounds) await sleep(200)
      await consumer.stop()
    }
    const resume = async (db: Database, jobs: Jobs): Promise<void> => {
      const pause = messages.pauses.get(jobs)
      if (pause !== undefined) pause.isOver = true
      messages.pauses.delete(jobs)
      await untilDone(() => db.in(jobs).resume())
    }
    const resendAll = async (db: Database): Promise<void> => {
      const outcome = await outcomeOf(() => db.in(shared).resendAll())
      if (outcome.happened === "yes") run.count("resent", outcome.value)
    }
    const operator = async (db: Database): Promise<void> => {
      for (; round < rounds; round++) {
        const paused = chance(0.5) ? oneOf([shared, ranked]) : undefined
        if (paused !== undefined) {
          await untilDone(() => db.in(paused).pause())
          // The queue may already be paused, if this process was killed during an earlier pause.
          if (!messages.pauses.has(paused)) messages.pauses.set(paused, { isOver: false })
        }
        for (const jobs of [shared, ranked]) await messages.sendBatch(db, jobs)
        await sleep(between(200, 1_200))
        if (paused !== undefined) await resume(db, paused)
        if (chance(0.4)) await resendAll(db)
      }
    }
    return {
      setup: async (db) => void (await db.in(shared).send(-1, { id: "poll" })),
      processes: {
        operator,
        ada: worker(consumeShared),
        bob: worker(consumeShared),
        eve: worker(consumeShared),
        single: worker(consumeRanked)
      },
      check: async (db) => {
        const consumers = [consumeShared(db), consumeRanked(db)]
        const endMs = (await nowOf(db)) + drainMsMax
        for (const jobs of [shared, ranked]) {
          await resume(db, jobs)
          for (;;) {
            const counts = await db.in(jobs).counts()
            if (Object.values(counts).every((count) => count === 0)) break
            run.assert((await nowOf(db)) < endMs, `${jobs.name} still has ${JSON.stringify(counts)} after the faults`)
            await db.in(jobs).resendAll()
            await sleep(300)
          }
        }
        // A group's bookkeeping row (its "front") can outlast the group's messages. Wait for the consumer's periodic
        // sweep, which must delete the row.
        for (const jobs of [shared, ranked]) {
          if ((await db.in(queueRows(jobs)).count({ prefix: ["id:"] })) > 0) await sleep(sweepMs)
        }
        for (const consumer of consumers) await consumer.stop()
        messages.check()
        // The empty queues must have no rows left. "promote" rows are exempt: the row of a message that was handed back
        // stays until a consumer next takes messages.
        for (const jobs of [shared, ranked]) {
          const left = (await db.in(queueRows(jobs)).list().keys()).filter(([kind]) => kind !== "promote")
          run.assert(left.length === 0, `the empty queue ${jobs.name} has the rows ${left.join(" ")}`)
        }
      }
    }
  }
}
