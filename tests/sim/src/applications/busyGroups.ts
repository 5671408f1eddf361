/**
 * Tests fairness between the message groups of a queue. Slow transactions keep sending to one busy group, with and
 * without a delay, while two quiet groups get single messages. Every group must keep making progress. A delayed message
 * must start before the messages that were sent after it became due.
 */
import { type Consumer, type Database, type Job, queue, unchecked } from "reefkv"
import type { Application, ApplicationRun } from "./Application.ts"
import { between, type Happened, nowOf, oneOf, outcomeOf, sleep, timeOf } from "./calls.ts"

/** The value of a message is its position in `History.messages`. */
const work = queue("work", { value: unchecked<number>() })

const busySenders = 6
const transactionMs = 300
const quietSends = 24
/**
 * The longest that a message may wait in a run without faults. Both limits include the wait for a consumer. Messages of
 * the busy group also wait for that group's open transactions.
 */
const quietWaitMsMax = 1_000
const busyWaitMsMax = 4 * busySenders * transactionMs
const drainMsMax = 180_000

interface Sent {
  readonly group: string
  readonly isDelayed: boolean
  /** When the message becomes due, by the database's clock. */
  dueMs: number
  /** A time at which the message was known to be committed. */
  knownMs: number
  sent: Happened
  startedMs?: number
}

class History {
  readonly messages: Array<Sent> = []
  quietSent = 0
  /**
   * The number of senders that may still commit. A killed sender stays in the count, so the count is only used in runs
   * without faults.
   */
  busySenders = 0
  private readonly run: ApplicationRun

  constructor(run: ApplicationRun) {
    this.run = run
  }

  async send(db: Database, group: string, slowMs: number): Promise<void> {
    const delayMs = oneOf([0, 100, 700])
    const one: Sent = { group, isDelayed: delayMs > 0, dueMs: 0, knownMs: Number.POSITIVE_INFINITY, sent: "maybe" }
    const number = this.messages.push(one) - 1
    const { happened } = await outcomeOf(() =>
      db.transaction(async (tx) => {
        one.dueMs = (await timeOf(tx)) + delayMs
        await tx.in(work).send(number, { group, delay: `${delayMs}ms` })
        await sleep(slowMs)
      })
    )
    one.sent = happened
    if (happened === "yes") one.knownMs = await nowOf(db)
  }

  consume(db: Database): Consumer {
    const handle = async ({ attempt, value }: Job<number>): Promise<void> => {
      const one = this.messages[value] ?? this.run.fail(`the queue has the message ${value}, which was never sent`)
      // Check the order only on the first attempt. A later attempt means that a process took the message earlier and
      // then died.
      if (attempt === 1 && one.startedMs === undefined) this.checkOrder(one, value)
      one.startedMs ??= await nowOf(db)
    }
    return db.in(work).consume(handle, { concurrency: 4, groupConcurrency: 1, lease: "8s" })
  }

  check(hasFaults: boolean): void {
    for (const [number, { dueMs, group, knownMs, sent, startedMs }] of this.messages.entries()) {
      if (sent !== "yes") continue
      this.run.assert(startedMs !== undefined, `message ${number} is gone, but no handler has started it`)
      if (hasFaults) continue
      const waitMs = startedMs - Math.max(dueMs, knownMs)
      const isBusy = group === "busy"
      this.run.assert(
        waitMs <= (isBusy ? busyWaitMsMax : quietWaitMsMax),
        `message ${number} of the group ${group} has waited ${waitMs} ms`
      )
      this.run.count(isBusy ? "busyWaitsChecked" : "quietWaitsChecked")
    }
  }

  private checkOrder(one: Sent, number: number): void {
    const afterMs = Math.max(one.dueMs, one.knownMs)
    const ahead = this.messages.findIndex(
      (other) => other.group === one.group && !other.isDelayed && other.startedMs !== undefined && other.dueMs > afterMs
    )
    this.run.assert(ahead < 0, `message ${ahead} has started before ${number}, which was due when it was sent`)
    if (one.isDelayed) this.run.count("ordersChecked")
  }
}

export const busyGroups: Application = {
  name: "busy-groups",
  what: "delayed messages of a group that slow transactions keep sending to: every group makes progress, and keeps its order",
  plan: (run: ApplicationRun) => {
    const hasFaults = run.seed % 2 === 0
    const history = new History(run)
    const isSending = (): boolean => history.quietSent < quietSends
    const busy = async (db: Database): Promise<void> => {
      const sender = async (): Promise<void> => {
        history.busySenders++
        while (isSending()) await history.send(db, "busy", transactionMs)
        history.busySenders--
      }
      await Promise.all(Array.from({ length: busySenders / 2 }, sender))
    }
    const quiet = async (db: Database): Promise<void> => {
      for (; isSending(); history.quietSent++) {
        await history.send(db, oneOf(["a", "b"]), 0)
        await sleep(between(200, 800))
      }
    }
    const worker = async (db: Database): Promise<void> => {
      const consumer = history.consume(db)
      while (isSending() || (!hasFaults && history.busySenders > 0)) await sleep(500)
      const endMs = (await nowOf(db)) + drainMsMax
      for (;;) {
        await sleep(1_000)
        const counts = await outcomeOf(() => db.in(work).counts())
        if (counts.happened === "yes" && Object.values(counts.value).every((count) => count === 0)) break
        run.assert((await nowOf(db)) < endMs, "the queue still has messages long after the faults")
      }
      await consumer.stop()
    }
    return {
      ...(!hasFaults && { faults: false }),
      processes: { "busy 1": busy, "busy 2": busy, quiet, "worker 1": worker, "worker 2": worker },
      check: async (db) => {
        await worker(db)
        history.check(hasFaults)
      }
    }
  }
}
