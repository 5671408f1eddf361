/** The methods of `tx`, for one run of a transaction's function. `DatabaseTransaction` documents them. */
import type { Replays, StoreTransaction } from "@reefkv/client"
import { type CallScope, wrapMethods, wrapperOfClass } from "../calls/publicCalls.ts"
import { sharedGetter } from "../calls/sharedGetter.ts"
import type { Table } from "../collections/contract/Table.ts"
import type { Collection } from "../collections/definitions/Collection.ts"
import type { IndexFields } from "../collections/definitions/indexEntries.ts"
import { isQueueRows } from "../collections/definitions/queueRows.ts"
import { type CounterList, type CounterListOptions, listCounters } from "../collections/lists/counterList.ts"
import { readInView } from "../collections/rows/ReadAccess.ts"
import { publicTable } from "../collections/tables/publicTables.ts"
import { TableCalls } from "../collections/tables/TableCalls.ts"
import { forQueueRows } from "../collections/tables/transactionAccess.ts"
import type { TransactionAccess } from "../collections/writes/WriteAccess.ts"
import { type AddOptions, add, deleteCounter, expiresIn, total } from "../counters/counters.ts"
import type { Key, KeyPart } from "../format/key.ts"
import { isQueue, type Queue, queueTransaction } from "../queues/definitions/queue.ts"
import type { Queues } from "../queues/Queues.ts"
import type { QueueWriter } from "../queues/sending/send.ts"
import type { DatabaseTransaction } from "./Database.ts"
import type { Services } from "./services.ts"

/** The parts of a database that its transactions use. */
export interface TransactionHost extends Services {
  readonly queues: Queues
}

class TransactionCalls {
  readonly #host: TransactionHost
  readonly #txn: StoreTransaction
  readonly #access: TransactionAccess
  readonly #scope: CallScope
  /** Programs call `tx.in` for each statement, and creating a table takes longer than most statements. */
  readonly #tables = new WeakMap<object, object>()
  /** The object that the program receives. */
  readonly tx: DatabaseTransaction

  constructor(host: TransactionHost, txn: StoreTransaction, access: TransactionAccess, replays: Replays | undefined) {
    this.#host = host
    this.#txn = txn
    this.#access = access
    this.#scope = { isInRun: true, awaited: access.calls.awaited, replays }
    this.tx = withSignal(wrapCalls(this, this.#scope), () => txn.signal)
  }

  in<K extends Key, I, O, F extends IndexFields>(definition: Collection<K, I, O, F> | Queue<I, O>) {
    this.#host.startExpiry()
    let table = this.#tables.get(definition)
    if (table === undefined) {
      table = this.#newTable(definition)
      this.#access.meter?.onCollection(definition.name)
      this.#tables.set(definition, table)
    }
    // Return a copy, so that a program which replaces a method changes only its own table.
    return { ...table } as Table<K, I, O, F> & QueueWriter<I>
  }

  add(key: Key | KeyPart, amount: bigint, options?: AddOptions): Promise<bigint> {
    if (options !== undefined) this.#host.startExpiry()
    return this.#write(() => add(this.#txn, key, amount, options))
  }

  deleteCounter(key: Key | KeyPart): Promise<boolean> {
    return this.#write(() => deleteCounter(this.#txn, key))
  }

  total(key: Key | KeyPart): Promise<bigint> {
    return readInView(this.#access, (view) => total(() => view, key))
  }

  expiresIn(key: Key | KeyPart): Promise<number | undefined> {
    return readInView(this.#access, (view) => expiresIn(view, key))
  }

  counters(options?: CounterListOptions): CounterList {
    return listCounters(this.#access, options)
  }

  timestamp(): Promise<bigint> {
    return this.#txn.timestamp()
  }

  #write<A>(change: () => Promise<A>): Promise<A> {
    const { calls, write } = this.#access
    return calls.run(() => write(change))
  }

  #newTable<K extends Key, I, O, F extends IndexFields>(definition: Collection<K, I, O, F> | Queue<I, O>): object {
    const access = this.#access
    if (isQueue(definition)) {
      const tx = queueTransaction(this.tx, this.#txn)
      return wrapMethods(this.#host.queues.writer(definition, tx, access), this.#scope)
    }
    if (!isQueueRows(definition)) return publicTable(new TableCalls(access, definition), this.#scope)
    // The calls on a queue's rows are steps of a queue call, so the program does not have to await them.
    return publicTable(new TableCalls(forQueueRows(this.#txn, access), definition), { isInRun: true })
  }
}

const withSignal = sharedGetter("signal")
const wrapCalls = wrapperOfClass(TransactionCalls, ["timestamp"])

export const makeTransaction = (
  host: TransactionHost,
  txn: StoreTransaction,
  access: TransactionAccess,
  replays: Replays | undefined
): DatabaseTransaction => new TransactionCalls(host, txn, access, replays).tx
