/** The types of the promise interface, for packages whose declarations are published. */
export type {
  Bytes,
  Change,
  Entry,
  FoundNow,
  Isolation,
  Presumption,
  RangeChecksum,
  SnapshotOptions,
  Swapped,
  TransactionOptions
} from "@reefkv/network-client/internal/types"
export type { ByteStore, CommitLimit, KvSnapshot, KvTransaction, Scan, Watch } from "./ByteStore.ts"
export type { SignalOptions } from "./endedBy.ts"
export type { Store, StoreTransaction } from "./Store.ts"
