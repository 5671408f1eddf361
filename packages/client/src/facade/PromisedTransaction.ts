/** One attempt of a transaction, with promises instead of Effects. */
import type { KvError } from "../contract/KvError.ts"
import type { Isolation } from "../contract/options.ts"
import type { Presumption } from "../contract/TransactionOperations.ts"
import type { Transaction } from "../txn/attempt/Transaction.ts"
import { hold, run } from "./idle.ts"
import { getIn, getManyIn, getStringIn, scanIn, viewOf } from "./promiseReads.ts"
import type { FrozenView, StoreTransaction } from "./Store.ts"

export class PromisedTransaction implements StoreTransaction {
  private readonly txn: Transaction

  constructor(txn: Transaction) {
    this.txn = txn
  }

  get inner(): StoreTransaction {
    return this
  }
  get get(): StoreTransaction["get"] {
    return (key) => getIn(this.txn.reader, key)
  }
  get getForUpdate(): StoreTransaction["getForUpdate"] {
    return (key) => run(this.txn.getForUpdate(key))
  }
  get timestamp(): StoreTransaction["timestamp"] {
    return () => {
      const known = this.txn.knownTimestamp
      return known === undefined ? run(this.txn.timestamp) : hold(Promise.resolve(known))
    }
  }
  get getString(): StoreTransaction["getString"] {
    return (key) => getStringIn(this.txn.reader, key)
  }
  get getMany(): StoreTransaction["getMany"] {
    return (keys) => getManyIn(this.txn.reader, keys)
  }
  get scan(): StoreTransaction["scan"] {
    return (options, awaited) => scanIn(this.txn.reader, options, awaited)
  }
  get lock(): StoreTransaction["lock"] {
    return (keys) => run(this.txn.lock(keys))
  }

  frozenView(): ReturnType<StoreTransaction["frozenView"]> {
    const unrecordedView = () => this.unrecordedView()
    return Object.assign(this.viewWith(undefined), { inner: this, isolation: this.isolation, unrecordedView })
  }
  unrecordedView(): FrozenView {
    return this.viewWith("snapshot")
  }
  recordedView(): FrozenView {
    return this.viewWith("serializable")
  }
  private viewWith(isolation: Isolation | undefined): FrozenView {
    const reader = this.txn.frozen(isolation)
    return Object.assign(viewOf(reader, this.timestamp), { release: () => reader.release() })
  }

  // ---- the members that never wait, and so are the same in both interfaces

  get isolation(): Isolation {
    return this.txn.isolation ?? "snapshot"
  }
  get signal(): AbortSignal {
    return this.txn.signal
  }
  get isRemote(): boolean {
    return this.txn.isRemote
  }
  get knownTimestamp(): bigint | undefined {
    return this.txn.knownTimestamp
  }
  get conflictingRead(): Uint8Array | undefined {
    return this.txn.conflictingRead
  }
  get winnerCommitTs(): bigint | undefined {
    return this.txn.winnerCommitTs
  }
  get writtenKeyCount(): number {
    return this.txn.writtenKeyCount
  }
  get reader(): StoreTransaction["reader"] {
    return this.txn.reader
  }
  get put(): StoreTransaction["put"] {
    return this.txn.put
  }
  get insert(): StoreTransaction["insert"] {
    return this.txn.insert
  }
  get delete(): StoreTransaction["delete"] {
    return this.txn.delete
  }
  get allowTimeFor(): StoreTransaction["allowTimeFor"] {
    return this.txn.allowTimeFor
  }
  get limitCommit(): StoreTransaction["limitCommit"] {
    return this.txn.limitCommit
  }
  relyOnPresence(key: Uint8Array): void {
    this.txn.relyOnPresence(key)
  }
  relyOnAbsence(key: Uint8Array): void {
    this.txn.relyOnAbsence(key)
  }
  recordRead(key: Uint8Array, value: Uint8Array | undefined): void {
    this.txn.recordRead(key, value)
  }
  retryAtOnce(): void {
    this.txn.retryAtOnce()
  }
  announceWrite(): void {
    this.txn.announceWrite()
  }
  presumeAbsence(): Presumption | undefined {
    return this.txn.presumeAbsence()
  }
  abandon(error: KvError): void {
    this.txn.abandon(error)
  }
}
