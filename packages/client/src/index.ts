export { type Bytes, toBytes, toText } from "./Bytes.ts"
export type { Block, BlockSince } from "./backup/blocks.ts"
export type { ClientStats } from "./ClientStats.ts"
export type { EmbeddedEngine, EmbeddedOptions } from "./embedded/index.ts"
export type { ByteStore, KvSnapshot, KvTransaction, Scan, Watch } from "./facade/ByteStore.ts"
export { type ConnectOptions, connect } from "./facade/connect.ts"
export { checkSignal, endedBy, type SignalOptions } from "./facade/endedBy.ts"
export { hold } from "./facade/idle.ts"
export type { Kv } from "./facade/Kv.ts"
export { open } from "./facade/open.ts"
export { KvError, type KvErrorReason } from "./KvError.ts"
export type { Clients, ClientsAndRaw } from "./makeClients.ts"
export {
  layerClient,
  layerRawClient,
  makeNetworkClient,
  type NetworkClientOptions,
  readApiVersion,
  type TlsOptions
} from "./networkClient.ts"
export type {
  CallOptions,
  Change,
  Entry,
  GarbageOptions,
  KeyRangeOptions,
  PutOptions,
  RangeChecksum,
  ScanBatchOptions,
  ScanOptions,
  SnapshotOptions,
  Swapped,
  TransactionOptions,
  TxnScanOptions,
  WatchOptions,
  WriteOptions
} from "./options.ts"
export { partlyWritten } from "./partlyWritten.ts"
export { makePdClient } from "./pd/makePdClient.ts"
export { RawClient, type RawClientService, type RegionDescription } from "./raw/RawClient.ts"
export type { Retried } from "./routing/Retries.ts"
export { isInsideTransaction, ownTransaction } from "./txn/runBody.ts"
export { type Snapshot, type Transaction, TxnClient, type TxnClientService } from "./txn/TxnClient.ts"
