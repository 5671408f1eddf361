/**
 * Keeps a program from writing a duplicate into a field that it declares unique, while no index can enforce the field.
 * A write that gives the field a new value aborts its transaction, waits for the backfill, and is retried. It holds no
 * lock while it waits.
 *
 * If the stored rows do not fit the index, such a write is refused, unless it corrects one of those rows. A correction
 * is checked against all rows, as the definition reads them.
 */

import { defaultTimeoutMs, hold, outsideTransaction, type StoreTransaction } from "@reefkv/client"
import { CollectionError, KvError } from "../../errors/errors.ts"
import { plainNameOf } from "../../format/indexPaths.ts"
import { join, type Row } from "../../format/layout.ts"
import { hasExpired } from "../../store/storedRows.ts"
import type { Clock } from "../../time/Clock.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { type Entries, entriesNotIn, type Index } from "../definitions/indexEntries.ts"
import type { Shape } from "../shapes/shapes.ts"
import { shared } from "../shapes/shared.ts"
import { isDroppedIn } from "../shapes/storedShape.ts"
import { RowsAsRead } from "./RowsAsRead.ts"

/** For this long, writes report the duplicates that a backfill has found, and start no other backfill. */
const refusalMs = 10_000
/** How long `close` lets writes wait. That is enough for a small collection of an embedded database. */
const closeMsMax = 1_000

/** Aborts the transaction of a write that must wait. The program gets this error if the wait times out. */
export class NotFilled extends KvError {
  readonly #definition: AnyCollection
  readonly #leases: number

  constructor(definition: AnyCollection, index: Index, { unfilled = [] }: Shape) {
    const problem = `${plainNameOf(index.field)} cannot get a new value until its unique index is filled. Try again, or await db.indexed(collection) at startup`
    super({ reason: "deadline", message: `${definition.name}: ${problem}` })
    this.#definition = definition
    this.#leases = 1 + 2 * unfilled.length
  }

  /** `leases` is the time that the backfill needs without any row: one lease for migrations, and two for each index. */
  awaited(): { readonly definition: AnyCollection; readonly leases: number } {
    return { definition: this.#definition, leases: this.#leases }
  }
}

/** What this class needs of `Indexer`. */
interface UniqueWork {
  fillUnique(definition: AnyCollection): Promise<void>
  keepUnique(definition: AnyCollection): Promise<void>
}

export class UnfilledUnique {
  private readonly clock: Clock
  private readonly leaseMs: number
  private readonly timeoutMs: number | undefined
  private readonly indexer: () => UniqueWork
  private readonly filling = new Map<AnyCollection, Promise<void>>()
  private readonly refusals = new WeakMap<AnyCollection, { readonly error: CollectionError; untilMs: number }>()
  private readonly failedDryRuns = new WeakMap<AnyCollection, { readonly error: CollectionError; untilMs: number }>()
  private readonly aborted = new WeakMap<StoreTransaction, NotFilled>()
  private readonly waiters = new Set<AbortController>()
  private isClosed = false

  constructor(clock: Clock, leaseMs: number, indexer: () => UniqueWork, timeoutMs?: number) {
    this.clock = clock
    this.leaseMs = leaseMs
    this.timeoutMs = timeoutMs
    this.indexer = indexer
  }

  /** Returns the shape for one call of the program. The backfill's own writes must use the original. */
  guarded(definition: AnyCollection, shape: Shape, txn: StoreTransaction): Shape {
    const { stored, target, unfilled = [] } = shape
    const rows = new RowsAsRead(definition, target, txn)
    const checkUnfilled = async (packed: Uint8Array, previous?: Row, next?: Row): Promise<Entries> => {
      const isLive = previous !== undefined && !(await hasExpired(join(rows.prefix, packed), previous, txn))
      const refusal = this.refusals.get(definition)
      const touched: Array<Uint8Array> = []
      for (const index of unfilled) {
        const before = isLive ? await rows.entriesIfFit(index, packed, previous) : []
        if (isLive && previous.encoded === next?.encoded) continue
        const after = next === undefined ? [] : await rows.entries(index, packed, next)
        const fresh = entriesNotIn(after, before ?? [])
        const gone = before && entriesNotIn(before, after)
        if (fresh.length > 0) {
          if (isDroppedIn(stored, { field: index.field, unique: true }))
            throw refused(definition, index, "its unique index was dropped. Remove it from unique, or call db.indexed")
          // Only a stopped conversion checks a definition without unique fields, whose writes never wait.
          if (definition.unique.length === 0)
            throw refused(definition, index, "a conversion has stopped. Declare the field unique to correct the rows")
          if (refusal === undefined || !(await rows.isCorrection(index, packed, gone, fresh))) {
            if (refusal !== undefined && this.clock.nowMs() < refusal.untilMs) {
              const cause = `the stored rows do not fit the declared indexes (${refusal.error.message}). Correct or delete those rows, and call db.indexed`
              throw refused(definition, index, cause, refusal.error)
            }
            const error = new NotFilled(definition, index, shape)
            this.aborted.set(txn, error)
            throw error
          }
          // Let two corrections to the same value conflict.
          touched.push(...fresh)
        }
        // This can have been the last duplicate, so let the next write try the backfill again.
        if (refusal !== undefined && gone?.length !== 0) refusal.untilMs = 0
      }
      return touched
    }
    return { ...shape, target: { ...target, checkUnfilled } }
  }

  /** Called when a backfill has found rows that do not fit. */
  onRefused(definition: AnyCollection, error: CollectionError): void {
    this.refusals.set(definition, { error, untilMs: this.clock.nowMs() + refusalMs })
  }

  /** Returns the error with which a write has aborted this transaction. */
  refusalIn(txn: StoreTransaction): NotFilled | undefined {
    return this.aborted.get(txn)
  }

  /** Runs a write that has its own transaction, and runs it again after each wait. */
  retried<A>(run: () => Promise<A>, firstMs?: number): Promise<A> {
    return run().catch((error: unknown) => {
      if (!(error instanceof NotFilled)) throw error
      const startMs = firstMs ?? this.clock.nowMs()
      return this.wait(error, startMs).then(() => this.retried(run, startMs))
    })
  }

  /**
   * Resolves when the backfill has ended or was refused. `startMs` is the time of the call's first wait. The default
   * timeout is extended by the leases, because on a cluster they would use it up.
   */
  async wait(error: NotFilled, startMs: number, timeoutMs = this.timeoutMs): Promise<void> {
    const { definition, leases } = error.awaited()
    const leftMs = startMs + (timeoutMs ?? defaultTimeoutMs + leases * this.leaseMs) - this.clock.nowMs()
    const fill = () =>
      outsideTransaction(() => this.indexer().fillUnique(definition)).catch((cause: unknown) => {
        if (!(cause instanceof CollectionError)) throw cause
        this.onRefused(definition, cause)
      })
    return this.waitFor(() => shared(this.filling, definition, fill), leftMs, error)
  }

  /**
   * Resolves when a dry run has shown that the new migrations change no unique value; see keepUnique.ts. It continues
   * after a timeout.
   */
  async awaitDryRun(definition: AnyCollection): Promise<void> {
    const failed = this.failedDryRuns.get(definition)
    if (failed !== undefined && this.clock.nowMs() < failed.untilMs) throw failed.error
    const check = () =>
      this.indexer()
        .keepUnique(definition)
        .catch((error: unknown) => {
          if (error instanceof CollectionError)
            this.failedDryRuns.set(definition, { error, untilMs: this.clock.nowMs() + refusalMs })
          throw error
        })
    const message = `${definition.name}: writes wait until all rows are checked for unique values that the new migrations change. Try again, or await db.indexed(collection) at startup`
    const timeoutMs = this.timeoutMs ?? defaultTimeoutMs + this.leaseMs
    return this.waitFor(check, timeoutMs, new KvError({ reason: "deadline", message }))
  }

  /** Resolves when `work` has ended. Rejects with `error` after `leftMs`. */
  private async waitFor(work: () => Promise<void>, leftMs: number, error: KvError): Promise<void> {
    if (leftMs > 0 && !this.isClosed) {
      const waiter = new AbortController()
      this.waiters.add(waiter)
      const filled = work().then(() => true)
      const isFilled = await hold(Promise.race([filled, this.clock.pause(leftMs, waiter.signal)])).finally(() => {
        this.waiters.delete(waiter)
        waiter.abort()
      })
      if (isFilled === true) return
    }
    throw this.isClosed
      ? new KvError({ reason: "closed", message: "the database is closed; nothing was written" })
      : error
  }

  /** Runs `closing`, which waits for the accepted writes, and ends the waits for a backfill that take too long. */
  async close(closing: Promise<void>): Promise<void> {
    const closed = new AbortController()
    const endWaits = this.clock.pause(closeMsMax, closed.signal).then(() => {
      this.isClosed = true
      for (const waiter of this.waiters) waiter.abort()
    })
    await closing.finally(() => closed.abort())
    await endWaits
  }
}

const refused = ({ name: collection }: AnyCollection, index: Index, reason: string, cause?: CollectionError) => {
  const field = plainNameOf(index.field)
  const details = { collection, field, ...(cause && { cause }) }
  return new CollectionError("other-shape", `${field} cannot get a new value, because ${reason}`, details)
}
