/** The names of the options that each kind of call accepts. */

import type { NetworkClientOptions } from "../clients/overNetwork.ts"
import type {
  CallOptions,
  GarbageOptions,
  KeyRangeOptions,
  PutOptions,
  ScanOptions,
  SnapshotOptions,
  TransactionOptions,
  TxnScanOptions,
  WatchOptions,
  WriteOptions
} from "../contract/options.ts"
import type { ClientOptions } from "../routing/makeRouting.ts"
import type { SignalOptions } from "./endedBy.ts"

/** A record with one entry per option. The compiler checks that it has exactly the keys of `Options`. */
type Names<Options> = Record<keyof Options, true>
export const namesOf = <Options>(names: Names<Options>): ReadonlyArray<string> => Object.keys(names)

const call: Names<CallOptions> = { timeoutMs: true, columnFamily: true }
const write: Names<WriteOptions> = { ...call, atomic: true }
const range: Names<KeyRangeOptions> = { prefix: true, start: true, end: true }
const txnScan: Names<TxnScanOptions> = { ...range, limit: true, reverse: true, keysOnly: true }
export const clientOptionNames: Names<ClientOptions> = {
  timeoutMs: true,
  attemptTimeoutMs: true,
  regionsMax: true,
  openCallsMax: true,
  watchBytesMax: true,
  isolation: true,
  onWatchWarning: true
}

export const optionNames = {
  call: namesOf<CallOptions>(call),
  write: namesOf<WriteOptions>(write),
  range: namesOf<KeyRangeOptions>(range),
  txnScan: namesOf<TxnScanOptions>(txnScan),
  put: namesOf<PutOptions>({ ttlSeconds: true, ...write }),
  scan: namesOf<ScanOptions>({ ...txnScan, ...call, pageSize: true }),
  transaction: namesOf<TransactionOptions>({ timeoutMs: true, attempts: true, signal: true, isolation: true }),
  snapshot: namesOf<SnapshotOptions>({ timestamp: true, fromReplicas: true, timeoutMs: true }),
  watch: namesOf<WatchOptions & SignalOptions>({ ...range, since: true, signal: true }),
  garbage: namesOf<GarbageOptions>({ historyMs: true, timeoutMs: true }),
  connect: namesOf<Omit<NetworkClientOptions, "endpoints">>({
    connectTimeoutMs: true,
    apiVersion: true,
    keyspace: true,
    tikvHistoryMs: true,
    tls: true,
    token: true,
    onCertificateWarning: true,
    connectionsPerStore: true,
    batchMax: true,
    tracing: true,
    ...clientOptionNames
  })
}
