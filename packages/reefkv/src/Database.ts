/** A database: collections and counters, in transactions or without, and the bytes below them. */
import { hold, isInsideTransaction } from "@reefkv/client"
import type { ByteStore, KvTransaction, SnapshotOptions, TransactionOptions } from "@reefkv/client/facade"
import { describeKey, type KeyPart } from "@reefkv/format"
import type { Collection } from "./collections/Collection.ts"
import { deleteAtIntervals } from "./collections/deleteExpired.ts"
import { Indexer } from "./collections/Indexer.ts"
import type { IndexFields } from "./collections/indexEntries.ts"
import { makeTable } from "./collections/makeTable.ts"
import { type GetNow, makeTableReader } from "./collections/makeTableReader.ts"
import { Shapes } from "./collections/shapes.ts"
import type { LiveTable, Table, TableReader } from "./collections/Table.ts"
import { watchRows } from "./collections/watchRows.ts"
import { Background } from "./common/Background.ts"
import { type Clock, realClock } from "./common/Clock.ts"
import { KvError } from "./common/errors.ts"
import type { OnEvent } from "./common/events.ts"
import { withNamedKeys } from "./common/namedKeys.ts"
import { makeSequence } from "./common/sequence.ts"
import { storedKey } from "./common/storedKey.ts"
import { Adder, type AddOptions, add, expiresIn, total } from "./counters.ts"
import { type Lease, type LockOptions, withLock } from "./lock.ts"
import { callingJobSignal } from "./queues/jobContext.ts"
import { type QueueAccess, Queues } from "./queues/Queues.ts"
import { isQueue, type Queue } from "./queues/queue.ts"
import type { QueueWriter } from "./queues/send.ts"
import { makeSchemaChanges, type SchemaChanges } from "./SchemaChanges.ts"

type Key = ReadonlyArray<KeyPart>

interface Counters {
  /** Adds to the counter, which begins at 0, and returns the sum. Other transactions that add to it wait for this one. */
  add(key: Key, amount: bigint, options?: AddOptions): Promise<bigint>
  total(key: Key): Promise<bigint>
  /** The milliseconds until the counter expires, by the clock of the store. Undefined if it has no ttl or does not exist. */
  expiresIn(key: Key): Promise<number | undefined>
}

/** All reads see the data at the start of the transaction, and its own writes. */
export interface DatabaseTransaction extends Counters {
  /** Aborted if the time is over or the database is closed while the function runs. Pass it to `fetch` and other slow calls. */
  readonly signal: AbortSignal
  in<K extends Key, I, O, F extends IndexFields, U extends F = F>(
    collection: Collection<K, I, O, F, U>
  ): Table<K, I, O, F, U>
  in<I, O>(queue: Queue<I, O>): QueueWriter<I>
  /** The start of the transaction, by the clock of the cluster. */
  timestamp(): Promise<bigint>
}

export interface DatabaseSnapshot {
  in<K extends Key, I, O, F extends IndexFields, U extends F = F>(
    collection: Collection<K, I, O, F, U>
  ): TableReader<K, O, F, U>
  total(key: Key): Promise<bigint>
  expiresIn(key: Key): Promise<number | undefined>
  /** For `snapshot({ timestamp })`, in this or another process. */
  timestamp(): Promise<bigint>
}

export interface Backups {
  /**
   * Writes all data to a new folder while the database is in use: collections as of one moment, raw keys as each is read. With `since`,
   * the folder of an earlier backup, only what has changed. After an interruption, call it again. For a cluster use `ctl backup`.
   */
  backup(
    folder: string,
    options?: { readonly since?: string }
  ): Promise<{ readonly keys: number; readonly bytes: number; readonly timestamp: bigint }>
  /**
   * Fills an empty database from a backup of a database or a cluster. It notes its progress in `progressDir`, by default the folder
   * itself; after an interruption, call it again. For a cluster use `ctl restore`.
   */
  restore(folder: string, options?: { readonly progressDir?: string }): Promise<{ readonly keys: number }>
}

export interface Database extends Counters, Backups, SchemaChanges, AsyncDisposable {
  /** Each write is a transaction of its own, each read sees the newest data. */
  in<K extends Key, I, O, F extends IndexFields, U extends F = F>(
    collection: Collection<K, I, O, F, U>
  ): LiveTable<K, I, O, F, U>
  in<I, O>(queue: Queue<I, O>): QueueAccess<I, O>
  /**
   * Runs `body` and writes what it has changed, all or nothing. After a conflict with another transaction it runs `body`
   * again, so `body` should have no other effects. If `body` throws, nothing is written.
   */
  transaction<A>(body: (tx: DatabaseTransaction) => A | Promise<A>, options?: TransactionOptions): Promise<A>
  /** The data of this moment, or of an earlier timestamp. */
  snapshot(options?: SnapshotOptions): DatabaseSnapshot
  /**
   * Runs `body` while no other process or call has the lock with this key. If this process stops, the lock is free after `ttl`.
   * Returns what `body` returns. For work that lasts longer than a transaction; counters and changes of rows need no lock.
   */
  lock<A>(key: Key, options: LockOptions, body: (lease: Lease) => A | Promise<A>): Promise<A>
  /** Keys and values as bytes. Its keys are apart from the collections, except in its `transaction` and `snapshot`. */
  readonly raw: ByteStore
  close(): Promise<void>
}

export interface DatabaseOptions {
  /** How long writes may rely on what they know of the indexes; see shapes.ts. */
  readonly leaseMs: number
  readonly onEvent: OnEvent
  /** `getNow` of new snapshots, if the store is in this process. */
  readonly newestNow?: GetNow
  /** Must run at the speed of the timestamps of the store. Default: the real one. */
  readonly clock?: Clock
  /** No other program may come to clean the store, so closing does a little of that. */
  readonly isEmbedded?: boolean
  /** Only an embedded store has them. */
  readonly backups?: () => Promise<Backups>
}

export const makeDatabase = (
  raw: ByteStore,
  {
    backups = notOfCluster,
    clock = realClock,
    isEmbedded = false,
    leaseMs,
    newestNow = () => undefined,
    onEvent
  }: DatabaseOptions
): Database => {
  const store = withNamedKeys(raw)
  const background = new Background(clock)
  const shapes = new Shapes(store, clock, leaseMs, (definition) => indexer.fillInBackground(definition), onEvent)
  const work = { store, shapes, leaseMs, clock, signal: background.signal }
  const indexer: Indexer = new Indexer(work, background, onEvent)
  const expiry = once(() => background.run(() => deleteAtIntervals(store, shapes, background, onEvent, isEmbedded)))
  const adder = new Adder(store)
  const tables = { shapes, reader: () => store.snapshot(), getNow: newestNow, write: store.transaction }
  const close = async (): Promise<void> => {
    await hold(queues.close())
    await hold(background.close())
    await store.close()
  }

  const transactionOf = (txn: KvTransaction): DatabaseTransaction => {
    // A write reads the row and its index entries first, so a write that starts meanwhile would not see it.
    const inOrder = makeSequence()
    const write = <A>(change: (txn: KvTransaction) => Promise<A>) => inOrder(() => change(txn))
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
  const transaction: Database["transaction"] = async (body, options) => {
    if (typeof body !== "function") {
      const message = `transaction needs a function, this is ${typeof body}`
      throw new KvError({ reason: "invalid-argument", message })
    }
    return store.transaction((txn) => body(transactionOf(txn)), options)
  }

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
      expiry()
      return (isQueue(definition) ? queues.access(definition) : liveTableOf(definition)) as LiveTable<K, I, O, F> &
        QueueAccess<I, O>
    },
    add: (key, amount, options) => {
      if (options !== undefined) expiry()
      // Inside a transaction the call may wait for that transaction's lock. It must not share this fate with other callers.
      return isInsideTransaction() ? transaction((tx) => tx.add(key, amount, options)) : adder.add(key, amount, options)
    },
    total: (key) => total(() => store.snapshot(), newestNow, key),
    expiresIn: (key) => expiresIn(store.snapshot(), key),
    // With options it does not count as one of the package's own transactions.
    transaction: (body, options = {}) => {
      const signal = options?.signal === undefined ? callingJobSignal() : undefined
      return transaction(body, signal === undefined ? options : { ...options, signal })
    },
    snapshot: snapshotOf,
    ...makeSchemaChanges(work, indexer),
    lock: async (key, options, body) => {
      const packed = storedKey(key, "lock")
      const locking = withLock(store, packed, describeKey(key), options, background, body)
      // Closing waits a moment for the release. Otherwise the next process would wait until the lease has ended.
      background.run(async () => {
        await Promise.allSettled([locking])
      })
      return hold(locking)
    },
    backup: async (folder, options) => (await hold(backups())).backup(folder, options),
    restore: async (folder, options) => (await hold(backups())).restore(folder, options),
    raw,
    close,
    [Symbol.asyncDispose]: close
  }
}

const notOfCluster = (): Promise<Backups> => {
  const message = "a cluster is backed up and restored with `reefkv ctl backup` and `reefkv ctl restore`"
  return Promise.reject(new KvError({ reason: "refused", message }))
}

const once = (start: () => void): (() => void) => {
  let isStarted = false
  return () => {
    if (!isStarted) start()
    isStarted = true
  }
}
