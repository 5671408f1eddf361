/** Calls each method that writes rows, with random arguments, and enters the calls and their outcomes in the ledger. */
import { msOf } from "@reefkv/database"
import { CollectionError, type Database, type PutOptions } from "reefkv"
import type { ApplicationRun } from "../Application.ts"
import { below, isFault, oneOf, rollBack } from "../calls.ts"
import { type Expiry, type Ledger, noExpiry, type Write } from "./Ledger.ts"
import { defaultPlan, type Item, itemOf, type Program, type Value, valueIn } from "./Program.ts"

const teams = ["red", "green", "blue"]
const tags = ["a", "b", "c", "d"]
const plans = [defaultPlan, "paid", "trial"]
export const ttlsMs = [300, 1_500, 6_000]
const batchRowsMax = 5

export class Writer {
  private readonly run: ApplicationRun
  private readonly ledger: Ledger
  private readonly db: Database
  private readonly program: Program

  constructor(run: ApplicationRun, ledger: Ledger, db: Database, program: Program) {
    this.run = run
    this.ledger = ledger
    this.db = db
    this.program = program
  }

  /** Makes one random write. Rejects only on a fault, or on an error that the manual does not allow. */
  writeSomething(): Promise<void> {
    const key = below(this.program.keys)
    const calls = [
      [6, () => this.put("put", [key])],
      [2, () => this.put("insert", [key])],
      [3, () => this.put("putMany", this.someKeys())],
      [1, () => this.put("insertMany", this.someKeys())],
      [6, () => this.update(key)],
      [2, () => this.transact(this.someKeys())],
      [1, () => this.delete([key])],
      [1, () => this.delete(this.someKeys())],
      [1, () => (below(2) === 0 ? this.clear(key, key + 3) : this.clear(1, this.program.keys - 1))]
    ] as const
    return oneOf(calls.flatMap(([weight, call]) => Array.from({ length: weight }, () => call)))()
  }

  async put(call: "put" | "insert" | "putMany" | "insertMany", keys: ReadonlyArray<number>): Promise<void> {
    const ttl = Math.random() < this.program.expiring ? oneOf(ttlsMs) : undefined
    const options: PutOptions = { ...this.replacing, ...(ttl !== undefined && { ttl: `${ttl}ms` }) }
    const expiry: Expiry = { ...noExpiry, ...(ttl !== undefined && { earliestMs: (await this.nowMs()) + ttl }) }
    const write = this.ledger.begin(call, this.newItems(keys), expiry)
    const rows = this.rowsOf(write)
    await this.record(call, [write], () => {
      // Sometimes insert inside an explicit transaction, which takes a different path: there an insert reads its keys
      // instead of presuming that they are absent.
      if (call === "insert" && below(2) === 0)
        return this.db.transaction((tx) => tx.in(this.program.definition).insert(...rows[0]!, options))
      return call === "put" || call === "insert"
        ? this.table[call](...rows[0]!, options)
        : this.table[call](rows, options)
    })
    if (ttl === undefined) return
    this.run.count("ttls")
    if (Number.isFinite(write.end)) expiry.latestMs = (await this.nowMs()) + ttl
  }

  delete(keys: ReadonlyArray<number>): Promise<void> {
    const call = keys.length === 1 ? "delete" : "deleteMany"
    const write = this.ledger.begin(
      call,
      keys.map((key) => [key, undefined])
    )
    return this.record(call, [write], () =>
      call === "delete" ? this.table.delete(keys[0]!) : this.table.deleteMany(keys.map((key) => [key]))
    )
  }

  /** `clear` is not atomic, so each of its rows is a write of its own. */
  private clear(from: number, to: number): Promise<void> {
    const writes = Array.from({ length: to - from }, (_, i) => this.ledger.begin("clear", [[from + i, undefined]]))
    return this.record("clear", writes, () => this.table.clear({ from: [from], to: [to] }))
  }

  /**
   * Updates a row. The update callback can run several times. Each run is recorded as a separate write, and only the
   * last run may commit.
   */
  private update(key: number): Promise<void> {
    const { ledger, program } = this
    const { email, plan, tags, team } = this.newItem(key)
    const changes = oneOf([{ team }, { tags }, { email }, program.older === undefined ? { plan } : {}])
    const writes: Array<Write> = []
    const forget = (): void => {
      for (const write of writes.splice(0)) ledger.refused(write)
    }
    return this.record("update", writes, async () => {
      const updated = await this.table.update([key], (value) => {
        forget()
        const item = itemOf(program, value)
        const base = ledger.writeOf(key, item)
        const write = ledger.begin(
          "update",
          [[key, { ...item, plan: base.rows.get(key)?.plan, ...changes }]],
          base.expiry,
          base
        )
        writes.push(write)
        // The older version does not return the field that it does not know, and ReefKV must keep it.
        return this.rowsOf(write)[0]![1]
      })
      if (updated === undefined) forget()
    })
  }

  /**
   * In one transaction, deletes the row of the first key and writes the rows of the remaining keys. Some transactions
   * throw at the end to roll back.
   */
  private transact([gone = 0, ...keys]: ReadonlyArray<number>): Promise<void> {
    const write = this.ledger.begin("transaction", [[gone, undefined], ...this.newItems(keys)])
    const isAbandoned = below(4) === 0
    return this.record("transaction", [write], () =>
      this.db.transaction(async (tx) => {
        const table = tx.in(this.program.definition)
        await Promise.all([table.delete(gone), ...this.rowsOf(write).map((row) => table.put(...row, this.replacing))])
        if (isAbandoned) throw rollBack
      })
    )
  }

  private async record(call: string, writes: ReadonlyArray<Write>, send: () => Promise<unknown>): Promise<void> {
    const { ledger, run } = this
    try {
      await send()
    } catch (error) {
      if (isFault(error) && error.reason === "undetermined") return run.count("undetermined")
      for (const write of writes) ledger.refused(write)
      if (error instanceof CollectionError && error.reason === "taken") return run.count("taken")
      const exists = error instanceof CollectionError && error.reason === "exists" && call.startsWith("insert")
      if (exists || error === rollBack) return run.count("refused")
      throw error
    }
    for (const write of writes) ledger.committed(write)
    run.count(call)
  }

  /** Without `fresh`, a put of the older version would keep the `plan` of the row that it replaces. */
  private get replacing(): PutOptions {
    return this.program.older === undefined ? {} : { fresh: true }
  }

  private get table() {
    return this.db.in(this.program.definition)
  }

  private async nowMs(): Promise<number> {
    return msOf(await this.db.snapshot().timestamp())
  }

  private someKeys(): ReadonlyArray<number> {
    return [...new Set(Array.from({ length: 2 + below(batchRowsMax - 1) }, () => below(this.program.keys)))]
  }

  private newItem(key: number): Omit<Item, "write"> {
    const { emailFor, older } = this.program
    return {
      email: emailFor(key),
      team: oneOf(teams),
      tags: Array.from({ length: below(3) }, () => oneOf(tags)),
      plan: older === undefined ? oneOf(plans) : defaultPlan
    }
  }

  private newItems(keys: ReadonlyArray<number>) {
    return keys.map((key) => [key, this.newItem(key)] as const)
  }

  private rowsOf(write: Write): Array<readonly [[number], Value]> {
    return [...write.rows].flatMap(([key, item]) => (item ? [[[key], valueIn(this.program, item)]] : []))
  }
}
