/** The interface of a measured system for the load generator. */
import type { DefaultCluster } from "./defaultNodes.ts"

export type OperationKind = "put" | "get" | "batchPut" | "batchGet"

/** Called when the operation is answered, with true if it succeeded. */
export type Done = (ok: boolean) => void

export interface Target {
  readonly name: string
  /** The processes of the system, for CPU time and memory. */
  readonly pids: ReadonlyArray<number>
  put(key: Uint8Array, value: Uint8Array, done: Done): void
  /** A linearizable read. */
  get(key: Uint8Array, done: Done): void
  /** Reads at most `limit` pairs (below 128) from this key on. Without one it fails. */
  scan(startKey: Uint8Array, limit: number, done: Done): void
  /** Writes all keys with the system's own batch request. */
  batchPut(keys: ReadonlyArray<Uint8Array>, values: ReadonlyArray<Uint8Array>, done: Done): void
  batchGet(keys: ReadonlyArray<Uint8Array>, done: Done): void
  /** The nodes of ReefKV, if `withTargets` has started them. */
  readonly cluster?: DefaultCluster
  close(): Promise<void>
}
