/**
 * The store and the transaction on which ReefKV's own packages are built. A program gets the narrower `ByteStore` and
 * `KvTransaction` instead, from `throughQueue` in orderedWrites.ts.
 */
import type { Change, Isolation, TransactionOptions, TxnScanOptions, WatchOptions } from "../contract/options.ts"
import type { TransactionOperations } from "../contract/TransactionOperations.ts"
import type { AwaitedCalls } from "./AwaitedCalls.ts"
import type { ByteStore, KvSnapshot, KvTransaction, Scan, Watch } from "./ByteStore.ts"
import type { SignalOptions } from "./endedBy.ts"

export interface Store extends ByteStore {
  transaction<A>(body: (txn: StoreTransaction) => A | Promise<A>, options?: TransactionOptions): Promise<A>
  watch(options?: WatchOptions & SignalOptions): StoreWatch
}

/** The methods of `KvTransaction` can be passed on as functions. The others need their `this`. */
export interface StoreTransaction extends KvTransaction, TransactionOperations {
  /** The transaction itself. A view of it and a buffer in front of it have this property too. */
  readonly inner: StoreTransaction
  /** `awaited` counts the reads of the scan, if a program makes it. */
  scan(options?: TxnScanOptions, awaited?: AwaitedCalls): Scan
  /** Returns a view that sees the writes which the transaction has made so far, but no later writes. */
  frozenView(): FrozenView & Pick<StoreTransaction, "inner" | "unrecordedView"> & { readonly isolation: Isolation }
  /**
   * Works like `frozenView`, but a serializable transaction does not check these reads at its commit. Use it to validate
   * arguments. If a result or a write depends on such a read, pass the read to `recordRead`.
   */
  unrecordedView(): FrozenView
  /** Works like `frozenView`, but the commit checks these reads for conflicts at either isolation level. */
  recordedView(): FrozenView
}

export interface FrozenView extends KvSnapshot {
  /** Releases the view. Must be called once, after the last read. */
  release(): void
}

export interface StoreWatch extends Watch {
  /**
   * The changes in pages of whole commits. Unlike a loop over the watch itself, a loop over these pages does not keep the
   * process alive.
   */
  readonly pagesInBackground: AsyncIterable<ReadonlyArray<Change>>
}
