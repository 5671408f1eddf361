/** The calls of a process that sends, cancels and counts messages, and handles dead letters. */
import type { Database, QueueAccess, SendOptions } from "reefkv"
import type { ApplicationRun } from "../Application.ts"
import { between, chance, nowOf, oneOf, outcomeOf, rollBack, sleep, timeOf } from "../calls.ts"
import { queueRows } from "../queueRows.ts"
import { type Behaviour, type Entry, groupConcurrency, type Ledger, nameOf, outbox, work } from "./Ledger.ts"

const anyBehaviour = (): Behaviour =>
  oneOf([
    "returns",
    "returns",
    "commits",
    "commits",
    "fails once",
    "hangs once",
    "works long",
    "always fails",
    "gives up",
    "postpones"
  ])

/**
 * Picks a random priority or group for a message. Either option stores a due message under a different key, where each
 * call must also find it.
 */
const anyLane = (): SendOptions =>
  oneOf<SendOptions>([
    {},
    {},
    { priority: 1 },
    { group: "a" },
    { group: "a" },
    { group: "a", priority: -1 },
    { group: "b" }
  ])

export class Sender {
  private readonly run: ApplicationRun
  private readonly ledger: Ledger
  private readonly db: Database
  private readonly jobs: QueueAccess<number, number>

  constructor(run: ApplicationRun, ledger: Ledger, db: Database) {
    this.run = run
    this.ledger = ledger
    this.db = db
    this.jobs = db.in(work)
  }

  step(): Promise<unknown> {
    return oneOf<() => Promise<unknown>>([
      () => this.send(this.ledger.add(anyBehaviour())),
      () => this.send(this.ledger.add(anyBehaviour())),
      () => this.sendInTransaction(),
      () => this.sendAndCancel(),
      () => this.sendAndCancel(),
      () => this.sendDuplicate(),
      () => this.sendUntilAcknowledged(),
      () => this.useIdAgain(),
      () => this.count()
    ])()
  }

  /**
   * Resends or discards each dead letter. Only one process may do this, so that the ledger knows which call succeeded.
   */
  async handleDeadLetters(): Promise<void> {
    const { jobs, ledger } = this
    const listed = await outcomeOf(() => Array.fromAsync(jobs.dead()))
    for (const { id, value } of listed.happened === "yes" ? listed.value : []) {
      const entry = ledger.get(value)
      if (ledger.entries.some((other) => other !== entry && other.id === id)) continue
      if (chance(0.5)) {
        entry.behaviour = "commits"
        entry.nextAttempt = 1
        const resent = await outcomeOf(() => jobs.resend(id))
        if (resent.happened === "yes" && resent.value) this.run.count("resent")
      } else if (entry.discarded === "no") {
        entry.discarded = "maybe"
        const discarded = await outcomeOf(() => jobs.discard(id))
        entry.discarded = discarded.happened === "yes" && !discarded.value ? "no" : discarded.happened
        if (entry.discarded === "yes") this.run.count("discarded")
      }
    }
  }

  private async send(entry: Entry, options: SendOptions = {}): Promise<void> {
    const { id } = entry
    const outcome = await outcomeOf(() => this.jobs.send(entry.number, { ...anyLane(), ...options, ...(id && { id }) }))
    entry.sent = outcome.happened
    if (outcome.happened !== "yes") return
    this.run.assert(
      outcome.value === (entry.id ?? outcome.value),
      `send returned ${outcome.value} for ${nameOf(entry)}`
    )
    entry.id = outcome.value
  }

  private newId(): string {
    return `own ${this.ledger.entries.length}`
  }

  private async sendInTransaction(): Promise<void> {
    const entry = this.ledger.add(anyBehaviour(), { isInOutbox: true, isParked: chance(0.3) })
    if (entry.isParked) entry.dueMs = Number.POSITIVE_INFINITY
    const outcome = await outcomeOf(() =>
      this.db.transaction(async (tx) => {
        await tx.in(work).send(entry.number, { ...anyLane(), ...(entry.isParked && { delay: "1d" }) })
        await tx.in(outbox).put([entry.number], true)
        if (chance(0.2)) throw rollBack
      })
    )
    entry.sent = outcome.happened
  }

  /** Sends a message, and tries to cancel it at about the time when a consumer takes it. */
  private async sendAndCancel(): Promise<void> {
    const { db, jobs, ledger } = this
    const delayMs = oneOf([0, 200, 600])
    const dueMs = (await nowOf(db)) + delayMs
    const entry = ledger.add(anyBehaviour(), { dueMs, id: chance(0.5) ? this.newId() : undefined })
    await this.send(entry, chance(0.5) ? { delay: `${delayMs}ms` } : { at: new Date(dueMs) })
    const { id } = entry
    if (id === undefined || entry.sent !== "yes" || chance(0.3)) return
    await sleep(between(0, delayMs + 50))
    entry.cancelled = "maybe"
    const outcome = await outcomeOf(() => jobs.cancel(id))
    const isRefused = outcome.happened === "yes" && !outcome.value
    entry.cancelled = isRefused ? "no" : outcome.happened
    if (entry.cancelled === "yes") this.run.count("cancelled")
    if (isRefused) this.run.assert((await nowOf(db)) >= dueMs, `cancel has not found the delayed ${nameOf(entry)}`)
  }

  /** Sends two messages with the same id. The second message must be dropped if the first is still waiting. */
  private async sendDuplicate(): Promise<void> {
    const { db, ledger } = this
    const dueMs = (await nowOf(db)) + 500
    const first = ledger.add("returns", { dueMs, id: this.newId() })
    await this.send(first, { delay: "500ms" })
    if (first.sent !== "yes") return
    const second = ledger.add("returns", { id: first.id })
    await outcomeOf(() => this.jobs.send(second.number, { id: `${first.id}` }))
    if ((await nowOf(db)) >= dueMs) return
    second.sent = "no"
    this.run.count("duplicatesDropped")
  }

  /**
   * Imitates a webhook that is delivered several times: sends the same id twice concurrently, and again later when its
   * message may be done.
   */
  private async sendUntilAcknowledged(): Promise<void> {
    const id = this.newId()
    const twins: Array<Entry> = []
    const deliver = async (): Promise<void> => {
      const entry = this.ledger.add("commits", { id })
      twins.push(entry)
      const { happened } = await outcomeOf(() => this.jobs.send(entry.number, { id, keepId: "1h" }))
      if (happened === "yes") entry.twins = twins
    }
    await Promise.all([deliver(), deliver()])
    do {
      await sleep(between(0, 300))
      await deliver()
    } while (twins.every((entry) => entry.twins.length === 0))
    this.run.count("keptIds")
  }

  /**
   * Reuses the id of a finished message. An id without `keepId` is free as soon as its message is done or cancelled.
   */
  private async useIdAgain(): Promise<void> {
    const { ledger } = this
    const free = ledger.gone.find(
      (entry) =>
        entry.id === `own ${entry.number}` &&
        entry.cancelled !== "maybe" &&
        ledger.entries.every((other) => other === entry || other.id !== entry.id)
    )
    if (free === undefined) return
    await this.send(ledger.add("commits", { id: free.id }))
    this.run.count("idsUsedAgain")
  }

  /**
   * Checks that no group exceeds its concurrency limit. It counts stored leases rather than running handlers, because a
   * handler can keep running after its lease has ended and after `job.done`.
   */
  async checkGroups(): Promise<void> {
    const outcome = await outcomeOf(async () => {
      const snapshot = this.db.snapshot()
      const from = await timeOf(snapshot)
      return snapshot
        .in(queueRows(work))
        .list({ from: ["waiting", from + 1] })
        .toArray()
    })
    if (outcome.happened !== "yes") return
    const groups = outcome.value.flatMap(([, { group, lease }]) => (lease?.slot === undefined ? [] : (group ?? [])))
    for (const group of groups) {
      const count = groups.filter((other) => other === group).length
      this.run.assert(count <= groupConcurrency, `${count} jobs of the group ${group} have a lease`)
      this.run.count("groupsChecked")
    }
  }

  private async count(): Promise<void> {
    const { ledger } = this
    const goneBefore = ledger.gone.length
    const storedBefore = new Set(ledger.stored)
    const outcome = await outcomeOf(() => this.jobs.counts())
    if (outcome.happened !== "yes") return
    const { dead, delayed, running, waiting } = outcome.value
    const total = dead + delayed + running + waiting
    const least = ledger.stored.filter((entry) => storedBefore.has(entry)).length
    const most = ledger.entries.length - goneBefore
    this.run.assert(least <= total && total <= most, `counts has ${total} messages, but there are ${least} to ${most}`)
    this.run.count("countsChecked")
  }
}
