/** The options of storage commands: the API version, the limits, and the clocks. The code that starts a store provides them. */
import type { ApiVersion } from "@reefkv/wire"
import type { SummarizedScan } from "../mvcc/ScanWalk.ts"
import type { BlockLimits } from "../mvcc/summary/Block.ts"

export interface StorageConfig {
  /**
   * - `V1`: plain keys and values.
   * - `V1TTL`: the same for clients, but an expiry is stored behind each value, so TTLs are supported.
   * - `V2`: keys contain a mode byte and a keyspace, values contain flags.
   * - `DUAL`: the raw keys of `V1TTL` and the transactions of `V1`, in different column families.
   *
   * It decides the format of stored data, so it can never change for a data directory.
   */
  readonly apiVersion: ApiVersion
  readonly keyMaxBytes: number
  readonly valueMaxBytes: number
  /**
   * The maximum number of pairs in the reply for one scan range. A request with a higher limit is accepted only if the
   * range has at most this many pairs.
   */
  readonly scanPairsMax: number
  /**
   * The maximum size of the keys and values in one reply. A server applies a separate `ReplyLimit` to TiKV's clients.
   */
  readonly replyMaxBytes: number
  /** Entries that a scan reads in one event-loop tick. A longer scan continues in later ticks, from a snapshot. */
  readonly scanSliceEntries: number
  /** The maximum number of concurrent long scans and checksums. For further requests, see region/ScanSlots.ts. */
  readonly slicedReadsMax: number
  /** The maximum number of atomic commands that wait for one key. Further commands are rejected with ServerIsBusy. */
  readonly latchWaitersMax: number
  /**
   * The maximum number of requests that wait for transaction locks. Further requests are answered at once, as if their
   * wait had timed out. As many reads may wait for turns.
   */
  readonly lockWaitersMax: number
  /** How often the store asks PD for the GC safe point. All stores of a cluster must use the same interval. */
  readonly gcAskMs: number
  /** How often resolved timestamps are reported. ReefKV's scheduler answers with the safe points. */
  readonly resolveEveryMs: number
  /**
   * How long garbage collection may continue when the store closes. A server uses 0. A positive value is for stores
   * that may run only briefly: they also collect garbage at their start, and save their progress on disk.
   */
  readonly cleanAtCloseMs: number
  /** The memory in which GC lists the written keys. Default 32 MiB. */
  readonly dueKeysBytesMax?: number
  /** The memory in which the store lists written raw keys for a backup. See RawWrites.ts. */
  readonly rawWritesBytesMax?: number
  /** How often the store looks for expired raw values and deletes them. 0 disables this. */
  readonly ttlCheckPollIntervalMs: number
  /** How long after its expiry a value is deleted. The clocks of the stores must differ by less than this. */
  readonly expiryMarginSeconds: number
  /**
   * True if no client reads at a timestamp of the future, as in an embedded store. A new leader can then use its cheap check for
   * conflicts at once, and not only after two minutes. Default false.
   */
  readonly trustsTimestamps?: boolean
  /**
   * An upper bound for the time of all commits from before the store's start. Only a store without replicas can know
   * it.
   */
  readonly startLimitMs?: number
  /** The longest wait for a lock, for tests on the real clock in which no wait may expire. Default `lockWaitMsMax`. */
  readonly lockWaitMs?: number
  /**
   * The block sizes for the simulator, whose few keys need small blocks. Through `onSummarized`, the simulator compares
   * each answer that was computed from block summaries with a plain scan.
   */
  readonly blockLimits?: BlockLimits
  readonly onSummarized?: (scan: SummarizedScan) => void
}

const mib = 1024 * 1024

export const defaultStorageConfig: StorageConfig = {
  apiVersion: "V1TTL",
  keyMaxBytes: 8 * 1024,
  valueMaxBytes: 6 * mib,
  scanPairsMax: 10_240,
  replyMaxBytes: 64 * mib,
  scanSliceEntries: 2_048,
  slicedReadsMax: 64,
  latchWaitersMax: 1_024,
  lockWaitersMax: 16_384,
  gcAskMs: 10_000,
  resolveEveryMs: 1_000,
  cleanAtCloseMs: 0,
  ttlCheckPollIntervalMs: 600_000,
  expiryMarginSeconds: 60
}

export interface StorageClocks {
  /** The store's time in whole seconds since the epoch. Expiries are compared with it. */
  readonly nowSeconds: () => number
  /** Milliseconds on the monotonic clock of `RequestHeader.deadlineMs`. */
  readonly monotonicMs: () => number
}
