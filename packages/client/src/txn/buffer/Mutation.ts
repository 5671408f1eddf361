import type { KeyItem } from "../../contract/keys.ts"

/** What a transaction will do to one key. */
export interface Mutation extends KeyItem {
  /** `lock`: the key stays as it is, and no other transaction may change it meanwhile. */
  readonly op: "put" | "insert" | "delete" | "lock"
  /**
   * True if the transaction had already locked the key when it first wrote it. A lock that was taken after the first
   * write does not count: the key may have changed between the start of the transaction and that lock, so the store
   * must still check for a conflict.
   */
  readonly isLocked: boolean
  /** Set for a delete that has replaced an insert. The store must still check that the key does not exist. */
  readonly mustBeAbsent?: true
  /**
   * Returns the key with its keyspace prefix, as requests need it, or undefined if that would require a copy.
   * `prefixBytes` is the current length of the prefix. It is needed because keys that were buffered before the client
   * detected the cluster's API version have no prefix.
   */
  requestKey?(prefixBytes: number): Uint8Array | undefined
}
