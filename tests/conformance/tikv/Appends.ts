/** Serializable transactions that read rows and append unique words to them, recorded for `findAnomaly`. */
import { collection, type Database, KvError, type Transaction } from "reefkv"
import { z } from "zod"
import type { Rng } from "../../../packages/sim/src/index.ts"
import type { Step, TransactionRecord } from "../../sim/src/checkers/isolation.ts"

export const lists = collection("lists", { key: [Number], value: z.object({ words: z.string() }) })

/** The rows in use move on as transactions commit, so that lists stay short and new rows keep appearing in read ranges. */
const rowsInUse = 400
const commitsPerRow = 6

export const wordsOf = (row: { readonly words: string } | undefined): Array<string> => row?.words.split(" ") ?? []

/** A kill explains no other error. */
const outcomeOf = (error: unknown): TransactionRecord["outcome"] => {
  if (error instanceof KvError && error.reason === "undetermined") return "unknown"
  if (error instanceof KvError && error.reason === "conflict") return "failed"
  throw error
}

export class Appends {
  readonly history: Array<TransactionRecord> = []
  /** Of attempts. */
  readonly counts = { committed: 0, failed: 0, unknown: 0 }
  private readonly rng: Rng
  private clock = 0
  private lastWord = 0

  constructor(rng: Rng) {
    this.rng = rng
  }

  runOne(db: Database): Promise<void> {
    const { rng } = this
    const anyId = () => this.firstId + rng.below(rowsInUse)
    const from = anyId()
    const how = rng.pick(["keys", "keys", "forward", "reverse"] as const)
    // A write near the reads makes write skew likely, and a far one often lies in another region.
    const written = new Set([
      ...(rng.chance(0.75) ? [from + rng.below(2)] : []),
      ...(rng.chance(0.15) ? [anyId()] : [])
    ])
    return this.record(db, async (tx, steps) => {
      const rows = await this.read(tx, steps, from, 2, how)
      for (const id of written) {
        const row = id - from in rows ? rows[id - from] : await tx.in(lists).get(id)
        const [key, values, value] = [`${id}`, wordsOf(row), `${++this.lastWord}`]
        steps.push({ type: "read", key, values }, { type: "append", key, value })
        await tx.in(lists).put(id, { words: [...values, value].join(" ") })
      }
    })
  }

  /** Without this last read, the history would not show the loss of a row's last commit. */
  readAll(db: Database): Promise<void> {
    return this.record(db, (tx, steps) => this.read(tx, steps, 0, this.firstId + rowsInUse + 1, "forward"))
  }

  private get firstId(): number {
    return Math.floor(this.counts.committed / commitsPerRow)
  }

  private async read(
    tx: Transaction,
    steps: Array<Step>,
    from: number,
    length: number,
    how: "keys" | "forward" | "reverse"
  ) {
    const ids = Array.from({ length }, (_, i) => from + i)
    const list = async () => {
      const entries = await tx
        .in(lists)
        .list({ from: [from], to: [from + length], reverse: how === "reverse" })
        .toArray()
      return ids.map((id) => entries.find(([[found]]) => found === id)?.[1])
    }
    const rows = how === "keys" ? await tx.in(lists).getMany(ids) : await list()
    for (const [i, id] of ids.entries()) steps.push({ type: "read", key: `${id}`, values: wordsOf(rows[i]) })
    return rows
  }

  /** An attempt that the client has repeated counts as failed, so none of its words may ever be read. */
  private async record(db: Database, body: (tx: Transaction, steps: Array<Step>) => Promise<unknown>): Promise<void> {
    const called = this.clock++
    const attempts: Array<Array<Step>> = []
    const attempt = (tx: Transaction) => {
      const steps: Array<Step> = []
      attempts.push(steps)
      return body(tx, steps)
    }
    const last = await db
      .transaction(attempt, { isolation: "serializable" })
      .then(() => "committed" as const, outcomeOf)
    const returned = this.clock++
    for (const [i, steps] of attempts.entries()) {
      const outcome = i === attempts.length - 1 ? last : "failed"
      this.counts[outcome]++
      this.history.push({ name: `#${called}.${i}`, called, returned, outcome, steps })
    }
  }
}
