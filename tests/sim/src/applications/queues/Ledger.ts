/**
 * What the workload `queues` knows about each message. This record is kept outside the database and survives the kill
 * of any process.
 */
import { collection, type DeadLetter, type QueueCounts, queue, unchecked } from "reefkv"
import type { ApplicationRun } from "../Application.ts"
import type { Happened } from "../calls.ts"

/** The value of a message is its position in the ledger. */
export const work = queue("work", { value: unchecked<number>() })
/** A transaction that sends a message also writes its row here. */
export const outbox = collection("outbox", { key: [Number], value: unchecked<true>() })
/** How many transactions with `job.done` have committed for a message. */
export const commits = collection("commits", { key: [Number], value: unchecked<number>() })

export const attemptsMax = 3
export const groupConcurrency = 1

export type Behaviour =
  "returns" | "commits" | "fails once" | "hangs once" | "works long" | "always fails" | "gives up" | "postpones"

export interface Entry {
  readonly number: number
  behaviour: Behaviour
  /** The message's id: either chosen by the sender, or returned by `send`. */
  id: string | undefined
  /** Messages that were sent with the same id and `keepId`, including this one. */
  twins: ReadonlyArray<Entry>
  /** The message is not due before this time of the database. */
  dueMs: number
  /** True if the message is only due long after the end of the run. */
  isParked: boolean
  isInOutbox: boolean
  sent: Happened
  cancelled: Happened
  discarded: Happened
  runs: number
  postponements: number
  /** The next run must have at least this attempt number. */
  nextAttempt: number
  hasFailed: boolean
  hasReturned: boolean
  /** A transaction with `job.done` is known to have committed. */
  isCommitted: boolean
}

export interface FinalState {
  readonly counts: QueueCounts
  readonly letters: ReadonlyArray<DeadLetter<number>>
  readonly commits: ReadonlyMap<number, number>
}

export const nameOf = ({ behaviour, id, number }: Entry): string => `message ${number} (${behaviour}, id ${id})`

export class Ledger {
  readonly entries: Array<Entry> = []
  private readonly run: ApplicationRun

  constructor(run: ApplicationRun) {
    this.run = run
  }

  add(behaviour: Behaviour, known: Partial<Entry> = {}): Entry {
    const entry: Entry = {
      number: this.entries.length,
      behaviour,
      id: undefined,
      twins: [],
      dueMs: 0,
      isParked: false,
      isInOutbox: false,
      sent: "maybe",
      cancelled: "no",
      discarded: "no",
      runs: 0,
      postponements: 0,
      nextAttempt: 1,
      hasFailed: false,
      hasReturned: false,
      isCommitted: false,
      ...known
    }
    this.entries.push(entry)
    return entry
  }

  get(number: number): Entry {
    return this.entries[number] ?? this.run.fail(`the queue has the message ${number}, which was never sent`)
  }

  /** The messages that are certainly in the queue. */
  get stored(): ReadonlyArray<Entry> {
    const isUntouched = ({ cancelled, discarded, runs }: Entry) =>
      runs === 0 && cancelled === "no" && discarded === "no"
    return this.entries.filter((entry) => entry.sent === "yes" && isUntouched(entry))
  }

  /** The messages that are certainly not in the queue. */
  get gone(): ReadonlyArray<Entry> {
    return this.entries.filter(
      ({ cancelled, discarded, isCommitted, sent }) =>
        sent === "no" || cancelled === "yes" || discarded === "yes" || isCommitted
    )
  }

  /** Checks the final state of the queue against the ledger. Call this after all due messages have been processed. */
  check(state: FinalState): void {
    const { entries } = this
    const { counts, letters } = state
    const commitsOf = ({ number }: Entry): number => state.commits.get(number) ?? 0
    const hasEnded = (entry: Entry): boolean =>
      entry.hasReturned ||
      commitsOf(entry) > 0 ||
      entry.discarded !== "no" ||
      letters.some(({ value }) => value === entry.number)
    for (const entry of entries) {
      const { cancelled, isParked, runs, sent, twins } = entry
      const name = nameOf(entry)
      this.run.assert(commitsOf(entry) <= 1, `the transaction of ${name} has committed ${commitsOf(entry)} times`)
      this.run.assert(!entry.isCommitted || commitsOf(entry) === 1, `the transaction of ${name} is lost`)
      this.run.assert(sent !== "no" || runs === 0, `${name} has run, although it was not sent`)
      this.run.assert(cancelled !== "yes" || commitsOf(entry) === 0, `${name} was both cancelled and committed`)
      if ((sent === "yes" || runs > 0) && cancelled === "no" && !isParked) {
        this.run.assert(hasEnded(entry), `${name} is lost`)
      }
      if (twins.length > 0) {
        this.run.assert(twins.some(hasEnded), `all messages with the id of ${name} are lost`)
        this.run.assert(twins.filter(commitsOf).length <= 1, `two messages with the kept id of ${name} have committed`)
      }
      this.run.count("jobTransactions", commitsOf(entry))
    }
    for (const letter of letters) this.checkLetter(letter, commitsOf(this.get(letter.value)))
    this.run.assert(
      new Set(letters.map(({ value }) => value)).size === letters.length,
      "a message has two dead letters"
    )
    const expected = { waiting: 0, delayed: this.parked, running: 0, dead: letters.length }
    this.run.assert(
      JSON.stringify(counts) === JSON.stringify(expected),
      `the counts are ${JSON.stringify(counts)} instead of ${JSON.stringify(expected)}`
    )
    this.run.count("messagesChecked", entries.length)
    this.run.count("deadLetters", letters.length)
  }

  get parked(): number {
    return this.entries.filter(({ isParked, sent }) => isParked && sent === "yes").length
  }

  private checkLetter(letter: DeadLetter<number>, commits: number): void {
    const { attempts, causes, error, failedAt, id, stack, value } = letter
    const entry = this.get(value)
    const name = `the dead letter of ${nameOf(entry)}`
    this.run.assert(id === (entry.id ?? id), `${name} has the id ${id}`)
    // A dead letter stores its error only as text, in the format of release 0.2.
    const hasGivenUp = error.startsWith("UnrecoverableError")
    this.run.assert(failedAt !== undefined, `${name} has no time`)
    this.run.assert(!hasGivenUp || (stack !== undefined && causes.length === 1), `${name} has no stack or no cause`)
    if (hasGivenUp) this.run.count("givenUp")
    this.run.assert(
      attempts >= Math.max(hasGivenUp ? 1 : attemptsMax, entry.nextAttempt - 1),
      `${name} has only ${attempts} attempts`
    )
    this.run.assert(
      entry.hasFailed || error.includes("lease has ended"),
      `${name} has never failed, but says: ${error}`
    )
    const isGone = commits > 0 || entry.cancelled === "yes" || entry.discarded === "yes"
    this.run.assert(!isGone, `${name} exists, although the message was done, cancelled or discarded`)
  }
}
