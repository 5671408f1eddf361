/** The options of storage commands: the API version, the limits, and the clocks. The code that starts a store provides them. */
import type { ApiVersion } from "@reefkv/wire"
import type { SummarizedScan } from "./mvcc/ScanWalk.ts"
import type { BlockLimits } from "./mvcc/summary/Block.ts"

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
  /** Most pairs in the reply to one scan range. A larger limit is accepted only if the range contains no more pairs. */
  readonly scanPairsMax: number
  /** Most bytes of keys and values in one reply. A server gives TiKV's clients a `ReplyLimit` of their own. */
  readonly replyMaxBytes: number
  /** Entries that a scan reads in one event-loop tick. A longer scan continues in later ticks, from a snapshot. */
  readonly scanSliceEntries: number
  /** Most long scans and checksums at the same time. More are rejected with ServerIsBusy. */
  readonly slicedReadsMax: number
  /** Most atomic commands that wait for one key. More are rejected with ServerIsBusy. */
  readonly latchWaitersMax: number
  /** Most requests that wait for locks of transactions. More are answered at once, as if they had waited. */
  readonly lockWaitersMax: number
  /** How often a PD is asked for the safe point of garbage collection. The same for all stores of a cluster. */
  readonly gcAskMs: number
  /** How often resolved timestamps are reported. ReefKV's scheduler answers with the safe points. */
  readonly resolveEveryMs: number
  /**
   * For a store that may run only for a moment: it cleans at its start, keeps its progress on disk, and goes on for at most this long
   * when it closes. 0 for a server.
   */
  readonly cleanAtCloseMs: number
  /** How often expired raw values are searched, to delete them; 0 for never. */
  readonly ttlCheckPollIntervalMs: number
  /** Values are deleted so long after their expiry. The clocks of stores must differ by less. */
  readonly expiryMarginSeconds: number
  /**
   * True if no client reads at a timestamp of the future, as in an embedded store. A new leader can then use its cheap check for
   * conflicts at once, and not only after two minutes. Default false.
   */
  readonly trustsTimestamps?: boolean
  /** No commit from before the store's start has a later time. Only a store without replicas can know that. */
  readonly startLimitMs?: number
  /** The longest wait for a lock, for tests on the real clock in which no wait may expire. Default `lockWaitMsMax`. */
  readonly lockWaitMs?: number
  /** For the simulator, whose few keys need small blocks, and which compares each answer from them with a plain scan. */
  readonly blockLimits?: BlockLimits
  readonly onSummarized?: (scan: SummarizedScan) => void
}

const mib = 1024 * 1024

export const defaultStorageConfig: StorageConfig = {
  apiVersion: "V1TTL",
  keyMaxBytes: 4 * 1024,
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
