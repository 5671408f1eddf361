/**
 * Checks the guarantees of a queue's message groups from the viewpoint of job handlers. There are two queues:
 *
 * - `ordered`: slow transactions of several senders overlap. The messages of each group must start in commit order.
 * - `limited`: handlers keep running after `done`, `postpone`, a timeout or a stop, while the workers lower the
 *   concurrency limit of groups. The limit must hold.
 */
import { type Consumer, type Database, type Job, queue, unchecked } from "reefkv"
import type { Application, ApplicationRun } from "./Application.ts"
import { between, type Happened, nowOf, oneOf, outcomeOf, rollBack, sleep } from "./calls.ts"

/** The value of a message is its position in `History.messages`. */
const ordered = queue("ordered", { value: unchecked<number>() })
const limited = queue("limited", { value: unchecked<number>() })

const sends = 30
const [highLimit, lowLimit] = [3, 1]
const timeoutMs = 1_000
const drainMsMax = 180_000

interface Sent {
  readonly group: string
  /** The database's time just before the sending transaction began. */
  readonly sentMs: number
  /** The messages of the same group that were known to be committed before this message's commit began. */
  earlier: ReadonlyArray<Sent>
  sent: Happened
  hasStartedInOrder: boolean
  runs: number
  /** True once a handler has called `done`, or has returned without postponing the message. */
  mayBeDeleted: boolean
}

/** An interval during which a handler was certainly running and its process still held the job's lease. */
interface Stretch {
  readonly group: string
  readonly limit: number
  readonly takenAfterMs: number
  readonly fromMs: number
  readonly toMs: number
}

class History {
  readonly messages: Array<Sent> = []
  private readonly stretches: Array<Stretch> = []
  private readonly run: ApplicationRun
  private readonly leaseMs: number
  /**
   * How long a lease is guaranteed to last. This is unlimited in runs without faults, where every renewal must succeed.
   * Those runs use a short lease to test the renewals.
   */
  private readonly certainMs: number

  constructor(run: ApplicationRun, hasFaults: boolean) {
    this.run = run
    this.leaseMs = hasFaults ? 8_000 : 900
    this.certainMs = hasFaults ? this.leaseMs : Number.POSITIVE_INFINITY
  }

  async send(db: Database): Promise<void> {
    const { messages } = this
    const group = oneOf(["a", "a", "b"])
    const fresh = { earlier: [], hasStartedInOrder: false, runs: 0, mayBeDeleted: false }
    const one: Sent = { ...fresh, group, sentMs: await nowOf(db), sent: "maybe" }
    const number = messages.push(one) - 1
    const { happened } = await outcomeOf(() =>
      db.transaction(async (tx) => {
        for (const jobs of [ordered, limited]) await tx.in(jobs).send(number, { group })
        await sleep(oneOf([0, 0, 300]))
        one.earlier = messages.filter((other) => other.group === group && other.sent === "yes")
      })
    )
    one.sent = happened
  }

  consumeOrdered(db: Database): Consumer {
    const handle = ({ attempt, value }: Job<number>): Promise<void> => {
      const one = this.get(value)
      // Check the order only on the first attempt. A later attempt means that a process took the message earlier and
      // then died.
      if (attempt === 1 && !one.hasStartedInOrder) {
        const ahead = this.messages.findIndex((other) => other.hasStartedInOrder && other.earlier.includes(one))
        this.run.assert(ahead < 0, `message ${ahead} has started before ${value}, which was committed earlier`)
        this.run.count("ordersChecked")
      }
      one.hasStartedInOrder = true
      return sleep(between(100, 500))
    }
    return db.in(ordered).consume(handle, { concurrency: 2, groupConcurrency: 1, lease: `${this.leaseMs}ms` })
  }

  async consumeLimited(db: Database, limit: number): Promise<Consumer> {
    const startMs = await nowOf(db)
    const handle = async (job: Job<number>): Promise<void> => {
      const one = this.get(job.value)
      const takenAfterMs = Math.max(startMs, one.sentMs)
      const fromMs = await nowOf(db)
      await this.work(db, job, one)
      const toMs = Math.min(await nowOf(db), takenAfterMs + this.certainMs)
      if (fromMs < toMs) this.stretches.push({ group: one.group, limit, takenAfterMs, fromMs, toMs })
    }
    return db.in(limited).consume(handle, {
      attempts: 100,
      backoff: () => "50ms",
      concurrency: 4,
      groupConcurrency: limit,
      lease: `${this.leaseMs}ms`,
      stopTimeout: "0ms",
      timeout: `${timeoutMs}ms`
    })
  }

  check(): void {
    for (const [number, { hasStartedInOrder, mayBeDeleted, runs, sent }] of this.messages.entries()) {
      if (sent !== "yes" && runs === 0) continue
      this.run.assert(hasStartedInOrder && mayBeDeleted, `message ${number} is gone, but no handler has finished it`)
    }
    for (const { fromMs, group, limit, takenAfterMs } of this.stretches) {
      const running = this.stretches.filter((one) => one.group === group && one.fromMs <= fromMs && fromMs < one.toMs)
      // Do not count handlers that a consumer with the higher limit may have started after this job was taken.
      const { length } = running.filter((one) => one.limit <= limit || one.fromMs < takenAfterMs)
      this.run.assert(
        length <= limit,
        `${length} handlers of the group ${group} ran at ${fromMs}, with a limit of ${limit}`
      )
      if (length === limit) this.run.count(limit === highLimit ? "atHighLimit" : "atLowLimit")
    }
  }

  private async work(db: Database, job: Job<number>, one: Sent): Promise<void> {
    const isFirst = ++one.runs === 1
    const step = isFirst ? oneOf(["returns", "done", "postpones", "rollsBack"] as const) : "returns"
    this.run.count(step)
    if (step === "returns" || step === "done") one.mayBeDeleted = true
    if (step !== "returns") {
      await outcomeOf(() =>
        db.transaction(async (tx) => {
          await (step === "done" ? job.done(tx) : job.postpone("50ms", tx))
          if (step === "rollsBack") throw rollBack
        })
      )
    }
    if (isFirst) await sleep(oneOf([100, 400, 2.5 * timeoutMs]))
  }

  private get(number: number): Sent {
    return this.messages[number] ?? this.run.fail(`the queue has the message ${number}, which was never sent`)
  }
}

export const jobGroups: Application = {
  name: "job-groups",
  what: "groups with concurrent senders, slow handlers and a limit that is lowered: the order of commits and the limit hold",
  plan: (run: ApplicationRun) => {
    const hasFaults = run.seed % 3 !== 1
    const history = new History(run, hasFaults)
    const { messages } = history
    const sender = async (db: Database): Promise<void> => {
      while (messages.length < sends) {
        await history.send(db)
        await sleep(between(0, 800))
      }
    }
    const drain = async (db: Database, consumers: ReadonlyArray<Consumer>): Promise<void> => {
      const endMs = (await nowOf(db)) + drainMsMax
      const isEmpty = async (jobs: typeof ordered): Promise<boolean> => {
        const counts = await outcomeOf(() => db.in(jobs).counts())
        return counts.happened === "yes" && Object.values(counts.value).every((count) => count === 0)
      }
      while (messages.length < sends || !(await isEmpty(limited)) || !(await isEmpty(ordered))) {
        run.assert((await nowOf(db)) < endMs, "the queues still have messages long after the faults")
        await sleep(1_000)
      }
      for (const consumer of consumers) await consumer.stop()
    }
    const worker = async (db: Database): Promise<void> => {
      const inOrder = history.consumeOrdered(db)
      const high = await history.consumeLimited(db, highLimit)
      while (messages.length < 0.7 * sends) await sleep(100)
      await high.stop()
      await drain(db, [inOrder, await history.consumeLimited(db, lowLimit)])
    }
    return {
      ...(!hasFaults && { faults: false }),
      processes: { ada: sender, bob: sender, eve: sender, "worker 1": worker, "worker 2": worker },
      check: async (db) => {
        await drain(db, [history.consumeOrdered(db), await history.consumeLimited(db, lowLimit)])
        history.check()
      }
    }
  }
}
