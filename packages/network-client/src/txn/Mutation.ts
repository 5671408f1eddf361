import type { KeyItem } from "../contract/keys.ts"

/** What a transaction will do to one key. */
export interface Mutation extends KeyItem {
  /** `lock`: the key stays as it is, and no other transaction may change it meanwhile. */
  readonly op: "put" | "insert" | "delete" | "lock"
  /**
   * The key was locked when the transaction wrote it first. After a lock that came later, the key may have changed between the
   * start of the transaction and the lock, so the store must still compare its version.
   */
  readonly isLocked: boolean
  /**
   * The key as requests have it, if that needs no copy. A client can write before it has found out the cluster's API version, and
   * the keys that it has buffered by then lack the prefix of their keyspace. So the caller says how long that prefix is now.
   */
  requestKey?(prefixBytes: number): Uint8Array | undefined
}
