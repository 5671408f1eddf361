/** A database: collections and counters, in transactions or without, and the bytes below them. */
import { hold } from "@reefkv/client"
import type { ByteStore, KvTransaction, SnapshotOptions, TransactionOptions } from "@reefkv/client/facade"
import { isInsideTransaction } from "@reefkv/client/internal"
import { describeKey, type KeyPart } from "@reefkv/format"
import type { Backups } from "./BackupCalls.ts"
import type { BackupStatus } from "./backup/BackupOptions.ts"
import type { Collection } from "./collections/Collection.ts"
import { deleteAtIntervals } from "./collections/deleteExpired.ts"
import { Indexer } from "./collections/Indexer.ts"
import type { IndexFields } from "./collections/indexEntries.ts"
import { makeTable } from "./collections/makeTable.ts"
import { type GetNow, makeTableReader } from "./collections/makeTableReader.ts"
import { Shapes } from "./collections/shapes.ts"
import type { LiveTable, Table } from "./collections/Table.ts"
import { watchRows } from "./collections/watchRows.ts"
import { Background } from "./common/Background.ts"
import { type Clock, type PeekTime, realClock } from "./common/Clock.ts"
import { KvError } from "./common/errors.ts"
import type { OnEvent } from "./common/events.ts"
import { withNamedKeys } from "./common/namedKeys.ts"
import { makeSequence } from "./common/sequence.ts"
import { withSnapshotIsolation } from "./common/snapshotIsolation.ts"
import { storedKey } from "./common/storedKey.ts"
import { Turns } from "./common/Turns.ts"
import { Adder, type AddOptions, add, expiresIn, total } from "./counters.ts"
import type { DatabaseSnapshot } from "./DatabaseSnapshot.ts"
import type { LiveOptions } from "./live/LiveOptions.ts"
import { makeLive } from "./live/makeLive.ts"
import { QueryContext } from "./live/QueryContext.ts"
import { type Lease, type LockOptions, withLock } from "./lock.ts"
import { callingJobSignal } from "./queues/jobContext.ts"
import { type QueueAccess, Queues } from "./queues/Queues.ts"
import { isQueue, type Queue } from "./queues/queue.ts"
import type { QueueWriter } from "./queues/send.ts"
import { makeSchemaChanges, type SchemaChanges } from "./SchemaChanges.ts"

type Key = ReadonlyArray<KeyPart>

interface Counters {
  /**
   * Adds `amount` to the counter and returns the new total. A counter begins at 0. Other transactions that add to the
   * same counter wait until this transaction ends.
   */
  add(key: Key, amount: bigint, options?: AddOptions): Promise<bigint>
  /** Returns the value of the counter, or 0 if it does not exist or has expired. */
  total(key: Key): Promise<bigint>
  /**
   * Returns the milliseconds until the counter expires, by the database's clock. Returns undefined if the counter has
   * no TTL or does not exist.
   */
  expiresIn(key: Key): Promise<number | undefined>
}

/** A running transaction. Its reads see the data as of its start, and its own writes. */
export interface DatabaseTransaction extends Counters {
  /**
   * This signal is aborted if the transaction times out or the database closes. Pass it to `fetch` and other slow
   * calls.
   */
  readonly signal: AbortSignal
  in<K extends Key, I, O, F extends IndexFields, U extends F = F>(
    collection: Collection<K, I, O, F, U>
  ): Table<K, I, O, F, U>
  in<I, O>(queue: Queue<I, O>): QueueWriter<I>
  /** Returns the start timestamp of the transaction. */
  timestamp(): Promise<bigint>
}

export interface Database extends Counters, Backups, SchemaChanges, AsyncDisposable {
  /** Gives access to a collection. Each write is its own transaction, and each read sees the newest data. */
  in<K extends Key, I, O, F extends IndexFields, U extends F = F>(
    collection: Collection<K, I, O, F, U>
  ): LiveTable<K, I, O, F, U>
  /** Gives access to a queue. */
  in<I, O>(queue: Queue<I, O>): QueueAccess<I, O>
  /**
   * Runs `body` and commits all of its writes, or none. After a conflict with another transaction, `body` runs again,
   * so it should have no side effects. If `body` throws, nothing is written. Pass `isolation: "serializable"` if what
   * `body` writes depends on rows that it only reads.
   */
  transaction<A>(body: (tx: DatabaseTransaction) => A | Promise<A>, options?: TransactionOptions): Promise<A>
  /** Returns a read-only view of the data as of this moment, or as of an earlier timestamp. */
  snapshot(options?: SnapshotOptions): DatabaseSnapshot
  /**
   * Yields the result of `query`, and then a new result whenever the data that it has read changes. Each result is
   * computed on one snapshot. A slow reader skips states, and a result that equals the last one is not repeated.
   *
   * `query` runs many times. It must read through its argument, and must not write.
   */
  live<A>(query: (q: DatabaseSnapshot) => A | Promise<A>, options?: LiveOptions): AsyncIterable<A>
  /**
   * Takes the lock with this key, runs `body`, and returns its result. Only one call in all processes holds the lock at
   * a time. If this process dies, the lock is released after `ttl`.
   *
   * Use a lock for work that takes longer than a transaction. Counters and updates of rows need no lock.
   */
  lock<A>(key: Key, options: LockOptions, body: (lease: Lease) => A | Promise<A>): Promise<A>
  /**
   * Reads and writes keys and values as bytes. Raw keys are separate from collections, but `raw.transaction` and
   * `raw.snapshot` use the same key space as collections.
   */
  readonly raw: ByteStore
  /**
   * Returns the state and the lag of the continuous backup, and the times that can be restored. Returns undefined if the
   * database has no continuous backup.
   */
  backupStatus(): Promise<BackupStatus | undefined>
  /** Stops the consumers and background work, and closes the files or connections. Later calls fail with `closed`. */
  close(): Promise<void>
}

export interface DatabaseOptions {
  readonly backupStatus?: Database["backupStatus"] | undefined
  /** How long writes may rely on what they know of the indexes; see shapes.ts. */
  readonly leaseMs: number
  readonly onEvent: OnEvent
  /** `getNow` of new snapshots, if the store is in this process. */
  readonly newestNow?: GetNow
  /** Must run at the speed of the timestamps of the store. Default: the real one. */
  readonly clock?: Clock
  /** No other program may come to clean the store, so closing does a little of that. */
  readonly isEmbedded?: boolean
  readonly peekTime?: PeekTime | undefined
  /** A simulated database has none. The signal aborts when the database is closed. */
  readonly backups?: (closing: AbortSignal) => Promise<Backups>
}

export const makeDatabase = (
  raw: ByteStore,
  {
    backups = notInSimulation,
    backupStatus = async () => undefined,
    clock = realClock,
    isEmbedded = false,
    peekTime,
    leaseMs,
    newestNow = () => undefined,
    onEvent
  }: DatabaseOptions
): Database => {
  const forApplication = withNamedKeys(raw)
  const store = withSnapshotIsolation(forApplication)
  const background = new Background(clock)
  const shapes = new Shapes(store, clock, leaseMs, (definition) => indexer.fillInBackground(definition), onEvent)
  const work = { store, shapes, leaseMs, clock, signal: background.signal }
  const indexer: Indexer = new Indexer(work, background, onEvent)
  const expiry = once(() =>
    background.run(() => deleteAtIntervals(store, shapes, background, onEvent, isEmbedded, peekTime))
  )
  const adder = new Adder(store)
  const queries = new QueryContext()
  const reader = queries.outside("a read of db", () => store.snapshot())
  const getNow = queries.outside("a read of db", newestNow)
  const tables = { shapes, reader, getNow, write: queries.outside("a write of db", store.transaction) }
  const close = async (): Promise<void> => {
    await hold(queues.close())
    await hold(background.close())
    await store.close()
  }

  const transactionOf = (txn: KvTransaction): DatabaseTransaction => {
    // A write reads the row and its index entries first, so a write that starts meanwhile would not see it.
    const inOrder = makeSequence()
    const turns = new Turns()
    const write = <A>(change: (txn: KvTransaction) => Promise<A>) =>
      inOrder(() => turns.before(1)?.then(() => change(txn)) ?? change(txn))
    const access = { shapes, reader: () => txn, getNow: txn.getNow, write, isAtomic: true }
    const tx: DatabaseTransaction = {
      in: <K extends Key, I, O, F extends IndexFields>(definition: Collection<K, I, O, F> | Queue<I, O>) => {
        expiry()
        return (isQueue(definition) ? queues.writer(definition, tx) : makeTable(access, definition)) as Table<
          K,
          I,
          O,
          F
        > &
          QueueWriter<I>
      },
      add: (key, amount, options) => {
        if (options !== undefined) expiry()
        return write(() => add(txn, key, amount, options))
      },
      expiresIn: (key) => expiresIn(txn, key),
      total: (key) => total(() => txn, txn.getNow, key),
      timestamp: txn.timestamp,
      get signal() {
        return txn.signal
      }
    }
    return tx
  }
  const transactionIn =
    (given: ByteStore): Database["transaction"] =>
    async (body, options) => {
      if (typeof body !== "function") {
        const message = `transaction needs a function, this is ${typeof body}`
        throw new KvError({ reason: "invalid-argument", message })
      }
      queries.checkOutside("a transaction of db")
      return given.transaction((txn) => body(transactionOf(txn)), options)
    }
  const transaction = transactionIn(store)
  const applicationTransaction = transactionIn(forApplication)

  const snapshotOf: Database["snapshot"] = (options) => {
    const snapshot = store.snapshot(options)
    return {
      in: (collection) => makeTableReader({ shapes, reader: () => snapshot, getNow: snapshot.getNow }, collection),
      total: (key) => total(() => snapshot, snapshot.getNow, key),
      expiresIn: (key) => expiresIn(snapshot, key),
      timestamp: snapshot.timestamp
    }
  }
  const queues: Queues = new Queues({ store, shapes, background, onEvent, transaction, snapshot: snapshotOf })

  const liveTableOf = <K extends Key, I, O, F extends IndexFields>(
    definition: Collection<K, I, O, F>
  ): LiveTable<K, I, O, F> => ({
    ...makeTable(tables, definition),
    watch: (options) => watchRows({ shapes, store }, definition, options)
  })

  return {
    in: <K extends Key, I, O, F extends IndexFields>(definition: Collection<K, I, O, F> | Queue<I, O>) => {
      queries.checkOutside("db.in")
      expiry()
      return (isQueue(definition) ? queues.access(definition) : liveTableOf(definition)) as LiveTable<K, I, O, F> &
        QueueAccess<I, O>
    },
    add: (key, amount, options) => {
      queries.checkOutside("db.add")
      if (options !== undefined) expiry()
      // Inside a transaction the call may wait for that transaction's lock. It must not share this fate with other callers.
      return isInsideTransaction() ? transaction((tx) => tx.add(key, amount, options)) : adder.add(key, amount, options)
    },
    total: (key) => total(reader, getNow, key),
    expiresIn: (key) => expiresIn(reader(), key),
    // With options it does not count as one of the package's own transactions.
    transaction: (body, options = {}) => {
      const signal = options?.signal === undefined ? callingJobSignal() : undefined
      return applicationTransaction(body, signal === undefined ? options : { ...options, signal })
    },
    snapshot: snapshotOf,
    live: makeLive({ store, shapes, clock, context: queries }, background.signal),
    ...makeSchemaChanges(work, indexer),
    lock: async (key, options, body) => {
      queries.checkOutside("db.lock")
      const packed = storedKey(key, "lock")
      const locking = withLock(store, packed, describeKey(key), options, background, body)
      // Closing waits a moment for the release. Otherwise the next process would wait until the lease has ended.
      background.run(async () => {
        await Promise.allSettled([locking])
      })
      return hold(locking)
    },
    backup: async (folder, options) => (await hold(backups(background.signal))).backup(folder, options),
    restore: async (folder, options) => (await hold(backups(background.signal))).restore(folder, options),
    backupStatus: () => hold(backupStatus()),
    raw,
    close,
    [Symbol.asyncDispose]: close
  }
}

const notInSimulation = (): Promise<Backups> => {
  const message = "a simulated database cannot be backed up or restored"
  return Promise.reject(new KvError({ reason: "refused", message }))
}

const once = (start: () => void): (() => void) => {
  let isStarted = false
  return () => {
    if (!isStarted) start()
    isStarted = true
  }
}
