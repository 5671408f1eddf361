/**
 * The load that the workloads `rows`, `indexes` and `migrations` share: processes write and audit the collection until
 * the run is over.
 */
import { indexOf, join, packKey, rowsOf, shapeKey } from "@reefkv/database"
import { CollectionError, type Database } from "reefkv"
import type { ApplicationRun } from "../Application.ts"
import { below, isFault, sleep } from "../calls.ts"
import { type Audited, audit } from "./audit.ts"
import { Ledger } from "./Ledger.ts"
import { collectionName, type Program } from "./Program.ts"
import { Writer } from "./Writer.ts"

const repeatAfterMs = 200
/** The minimum number of calls in a run, summed over all processes. */
const callsMin = 100

/**
 * The keys at which regions are split, so that a row, its index entries and the collection's shape (schema) lie in
 * different regions.
 */
const splitKeys = [
  ...[2, 5].map((key) => join(rowsOf(collectionName), packKey([key]))),
  ...["email", "tags[]", "team"].map((field) => indexOf(collectionName, field)),
  rowsOf(collectionName),
  shapeKey(collectionName)
]

export class Traffic {
  /**
   * The keys at which this run splits regions. Empty in some runs, because a transaction within one region uses a
   * different commit path.
   */
  readonly splitKeys: ReadonlyArray<Uint8Array>
  private calls = 0
  private readonly run: ApplicationRun
  private readonly ledger: Ledger
  private readonly verify: (audited: Audited) => void

  /** `verify` is called after each audit, to check the workload's own invariant. */
  constructor(run: ApplicationRun, verify: (audited: Audited) => void = () => {}) {
    this.run = run
    this.ledger = new Ledger(run)
    this.verify = verify
    this.splitKeys = run.rng.chance(0.6) ? splitKeys : []
  }

  get hasEnoughCalls(): boolean {
    return this.calls >= callsMin
  }

  writer(db: Database, program: Program): Writer {
    return new Writer(this.run, this.ledger, db, program)
  }

  /** Writes the initial rows, which also stores the collection's shape. */
  async seed(db: Database, program: Program): Promise<void> {
    const writer = this.writer(db, program)
    await db.indexed(program.definition)
    await Promise.all(Array.from({ length: program.keys }, (_, key) => writer.put("put", [key])))
  }

  async audit(db: Database, program: Program): Promise<Audited> {
    const audited = await audit(this.run, this.ledger, db, program)
    this.verify(audited)
    return audited
  }

  /** Makes calls until `isOver`, with pauses of up to `pauseMsMax` between them. */
  async work(db: Database, program: Program, pauseMsMax: number, isOver: () => boolean): Promise<void> {
    const writer = this.writer(db, program)
    while (!isOver()) {
      this.calls++
      try {
        await (below(4) === 0 ? this.audit(db, program) : writer.writeSomething())
      } catch (error) {
        const isLockedOut = error instanceof CollectionError && error.reason === "other-shape"
        if (isLockedOut && program.mayBeLockedOut?.() === true) this.run.count("lockedOut")
        else this.tolerate(error)
      }
      await sleep(below(pauseMsMax))
    }
  }

  /** Retries a call after each fault, as the manual recommends for calls that change a schema. */
  async repeat<A>(call: () => Promise<A>): Promise<A> {
    for (;;) {
      try {
        return await call()
      } catch (error) {
        this.tolerate(error)
      }
      await sleep(repeatAfterMs)
    }
  }

  private tolerate(error: unknown): void {
    if (!isFault(error)) throw error
    this.run.count("failedCalls")
  }
}
