/**
 * Everything that a database does differently while it is a standby. A database is a standby while another database,
 * the holder, owns the backup archive of `restoreIfEmpty`.
 *
 * A standby can lack the newest rows. A transaction that commits is safe, because it passes the store's commit gate.
 * The gate takes over the archive, applies the missing writes, and makes the transaction retry. But a transaction that
 * decides from stale data to write nothing, or to throw, never reaches the gate. For example, a `delete` that finds no
 * row would be acknowledged although the holder has that row. There are two remedies:
 *
 * - Forcing a commit adds a no-op mutation, so that the transaction reaches the gate and takes over the archive.
 * - Catching up waits for the holder's writes, and leaves the archive with the holder. Only a durable standby can do
 *   that.
 */
import type { Store, StoreTransaction } from "@reefkv/client"
import { terminalLine } from "@reefkv/wire"
import { Background } from "../background/Background.ts"
import { CollectionError, KvError } from "../errors/errors.ts"
import { fillerKey } from "../format/layout.ts"
import type { Clock } from "../time/Clock.ts"

export interface StandbyOptions {
  /**
   * Returns true if a write would have to ask another database to hand over the archive. Set only with
   * `restoreIfEmpty`.
   */
  readonly isStandby?: (() => boolean) | undefined
  /**
   * Works like `isStandby`, and also records that background work is waiting, so that this database takes over an
   * archive that has no holder.
   */
  readonly defersWork?: (() => boolean) | undefined
  /** Set if the directory can be a standby of a durable database. */
  readonly catchUp?: CatchUp | undefined
}

export interface CatchUp {
  /** Returns false if this database holds the archive itself, and therefore has all writes. */
  readonly isNeeded: () => boolean
  /**
   * Resolves when this database has all writes that were acknowledged before the call, without taking over the archive.
   * After a failure, calls `onProblem` and retries until the signal is aborted.
   */
  readonly run: (signal: AbortSignal, onProblem: (why: string) => void) => Promise<void>
  /** Names the archive in errors. */
  readonly archive: string
}

export type Standby = ReturnType<typeof withStandby>

/**
 * Returns a variant of the store for each kind of operation. Without standby options, every variant is `given` itself.
 */
export const withStandby = (given: Store, { catchUp, defersWork, isStandby }: StandbyOptions, clock: Clock) => {
  const mayBeStale = isStandby ?? (() => false)
  const raw = catchingUp(given, catchUp, ({ isolation }) => isolation === "serializable")
  const store = isStandby === undefined ? raw : recheckingViolations(raw, isStandby)
  const forDecisions = isStandby === undefined ? store : catchingUp(store, catchUp, isStandby)
  return {
    /** The store for transactions on raw keys. A serializable transaction sees all acknowledged writes. */
    raw,
    /**
     * Like `raw`, but for transactions on rows. A constraint violation is reported only if it also occurs on current
     * data.
     */
    store,
    /**
     * The store for operations that often end without a write, such as an attempt to take a lock. It catches up first,
     * and takes over the archive only if the operation writes.
     */
    forDecisions,
    /** The store for writes that must be decided on current data, even if they end up changing nothing. */
    forWrites: isStandby === undefined ? store : forcingCommits(forDecisions, isStandby),
    /**
     * Must be called at the start of a transaction attempt. On a standby, returns a function that forces the attempt to
     * commit, as `forWrites` does.
     */
    intendWriteIn: (txn: StoreTransaction) => (mayBeStale() ? () => forceCommit(txn) : undefined),
    /**
     * Makes reads outside a transaction see all rows. A standby takes over the archive by a write to `through`, which
     * must be a store built on `store`.
     */
    makeCurrent: (through: Store) => (mayBeStale() ? takeArchive(through) : undefined),
    /** A standby leaves background work to the holder, because a background write would take over the archive. */
    background: new Background(clock, defersWork, mayBeStale)
  }
}

/** No collection has an empty name, so this key never has a value. */
const unusedKey = fillerKey("")

const forceCommit = (txn: StoreTransaction): void => txn.delete(unusedKey)

/**
 * Takes over the archive with a no-op write. Afterwards this database has all rows of the former holder. Can reject
 * like any other write of a standby.
 */
const takeArchive = (store: Store, signal?: AbortSignal): Promise<void> =>
  store.transaction(async (txn) => forceCommit(txn), { isolation: "snapshot", ...(signal && { signal }) })

const forcingCommits = (store: Store, isStandby: () => boolean): Store => ({
  ...store,
  transaction: (body, options) =>
    store.transaction((txn) => {
      if (isStandby()) forceCommit(txn)
      return body(txn)
    }, options)
})

const dependsOnRows = new Set(["exists", "taken", "missing-parent", "has-children"])

/**
 * Wraps a store so that a standby retries a write once on current data after a constraint violation. The holder may
 * have changed the rows that caused the violation.
 */
const recheckingViolations = (store: Store, isStandby: () => boolean): Store => ({
  ...store,
  transaction: (body, options) => {
    if (!isStandby()) return store.transaction(body, options)
    return store.transaction(body, options).catch(async (error: unknown) => {
      const isViolation = error instanceof CollectionError && dependsOnRows.has(error.reason)
      if (!isViolation || options?.attempts === 1) throw error
      await takeArchive(store, options?.signal)
      return store.transaction(body, options)
    })
  }
})

const timedOut = ({ archive }: CatchUp, lastProblem: string | undefined): KvError => {
  const cause = lastProblem === undefined ? "" : `: ${lastProblem}`
  const message = `transaction: timed out while this standby was catching up with ${archive}${cause}; nothing was written. A transaction that only reads and may see older data needs no archive: use db.snapshot(), or pass isolation: "snapshot"`
  return new KvError({ reason: "unavailable", message: terminalLine(message) })
}

/**
 * Wraps a store so that the transactions selected by `isChosen` first catch up with the holder. The wait is a part of
 * the first attempt, so the transaction's timeout and signal apply to the wait. The transaction still sees the new
 * writes, because its snapshot begins only with its first read.
 */
export const catchingUp = (
  store: Store,
  catchUp: CatchUp | undefined,
  isChosen: (txn: StoreTransaction) => boolean
): Store => {
  if (catchUp === undefined) return store
  const transaction: Store["transaction"] = (body, options) => {
    if (typeof body !== "function" || !catchUp.isNeeded()) return store.transaction(body, options)
    let state: "due" | "waiting" | "done" = "due"
    let problem: string | undefined
    const afterCatchUp = async (txn: StoreTransaction) => {
      if (state !== "done" && isChosen(txn)) {
        state = "waiting"
        await catchUp.run(txn.signal, (why) => {
          problem = why
        })
        txn.signal.throwIfAborted()
      }
      state = "done"
      return body(txn)
    }
    return store.transaction(afterCatchUp, options).catch((error: unknown) => {
      const isLate = state === "waiting" && error instanceof KvError && error.reason === "deadline"
      throw isLate ? timedOut(catchUp, problem) : error
    })
  }
  return { ...store, transaction }
}
