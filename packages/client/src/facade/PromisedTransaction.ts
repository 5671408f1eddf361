/** One attempt of a transaction, with promises instead of Effects. */
import type { KvError, Transaction } from "@reefkv/network-client/internal"
import type { Bytes, FoundNow, Isolation, Presumption, TxnScanOptions } from "@reefkv/network-client/internal/types"
import type { AwaitedCalls } from "./AwaitedCalls.ts"
import type { CommitLimit, Scan } from "./ByteStore.ts"
import { hold, run } from "./idle.ts"
import type { FrozenView, StoreTransaction } from "./Store.ts"
import { getIn, getStringIn, scanIn, snapshotOf } from "./snapshotOf.ts"

export class PromisedTransaction implements StoreTransaction {
  private readonly txn: Transaction

  constructor(txn: Transaction) {
    this.txn = txn
  }

  get inner(): StoreTransaction {
    return this
  }
  get get(): StoreTransaction["get"] {
    return (key) => getIn(this.txn, key)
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
  getString(key: Bytes): Promise<string | undefined> {
    return getStringIn(this.txn, key)
  }
  getMany(keys: Iterable<Bytes>): Promise<Array<Uint8Array | undefined>> {
    return run(this.txn.batchGet(keys))
  }
  scan(options?: TxnScanOptions, awaited?: AwaitedCalls): Scan {
    return scanIn(this.txn, options, awaited)
  }
  lock(keys: Iterable<Bytes>): Promise<void> {
    return run(this.txn.lock(keys))
  }

  frozenView(): ReturnType<StoreTransaction["frozenView"]> {
    return Object.assign(this.viewWith(undefined), { inner: this, isolation: this.isolation })
  }
  unrecordedView(): FrozenView {
    return this.viewWith("snapshot")
  }
  recordedView(): FrozenView {
    return this.viewWith("serializable")
  }
  private viewWith(isolation: Isolation | undefined): FrozenView {
    const reads = this.txn.frozen(isolation)
    return Object.assign(snapshotOf(reads), { release: reads.release })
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
  getNow(key: Bytes): FoundNow | undefined {
    return this.txn.getNow(key)
  }
  viewNow(key: Uint8Array): FoundNow | undefined {
    return this.txn.viewNow(key)
  }
  put(key: Bytes, value: Bytes): void {
    this.txn.put(key, value)
  }
  insert(key: Bytes, value: Bytes): void {
    this.txn.insert(key, value)
  }
  delete(key: Bytes): void {
    this.txn.delete(key)
  }
  allowTimeFor(keys: number, bytes: number): void {
    this.txn.allowTimeFor(keys, bytes)
  }
  limitCommit(limit: CommitLimit): void {
    this.txn.limitCommit(limit)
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
  presumeAbsence(): Presumption | undefined {
    return this.txn.presumeAbsence()
  }
  abandon(error: KvError): void {
    this.txn.abandon(error)
  }
}
