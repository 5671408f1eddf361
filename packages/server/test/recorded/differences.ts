/**
 * Every way in which our replies differ from the recorded ones. They stay, because programs may rely on them. Add one
 * that a client can notice to docs/tikv-deviations.md too.
 */
import { type Step, valueAt } from "./recordings.ts"

export interface Difference {
  readonly reason: string
  /** The exact number of matches in all recordings, so that the entry can neither hide a new one nor become outdated. */
  readonly count: number
  /** Matches `sequence:step command (note): change`, with a change as in compare.ts. The first matching entry counts. */
  readonly pattern: RegExp
  readonly when?: (step: Step) => boolean
  /** The two stores now have different data, so the rest of the sequence is skipped. */
  readonly diverges?: true
}

const atSteps = (...steps: ReadonlyArray<string>): RegExp => new RegExp(`^(${steps.join("|")}) `)

const repeatsKey = ({ req }: Step): boolean => {
  const keys = valueAt<Array<string>>(req, "keys")
  return new Set(keys).size < keys.length
}

export const differences: ReadonlyArray<Difference> = [
  // Transactions
  {
    reason: "TiKV's Flush has written its other keys although one was locked. Ours writes all keys or none.",
    count: 14,
    pattern: atSteps(
      "txn-11-10:13",
      "txn-11-26:16",
      "txn-11-29:20",
      "txn-11-80:23",
      "txn-11-82:13",
      "txn-11-112:26",
      "txn-12-0:17",
      "txn-12-1:19",
      "txn-12-9:14",
      "txn-12-12:10",
      "txn-12-34:11",
      "txn-12-38:8"
    ),
    diverges: true
  },
  {
    reason: "TiKV's ResolveLock without keys has missed a pessimistic lock in memory. Ours removes it.",
    count: 17,
    pattern: atSteps(
      "txn-11-11:14",
      "txn-11-15:26",
      "txn-11-27:16",
      "txn-11-28:26",
      "txn-11-40:12",
      "txn-11-47:2",
      "txn-11-57:9",
      "txn-11-64:8",
      "txn-11-98:5",
      "txn-11-99:10"
    ),
    diverges: true
  },
  {
    reason: "TiKV can fail a commit that names a key twice. We commit the key once.",
    count: 7,
    pattern: /KvCommit: retryable => ok$/,
    when: repeatsKey,
    diverges: true
  },
  {
    reason: "TiKV's rollback record is not protected after a rollback that names its key twice.",
    count: 1,
    pattern: /^txn-12-21:24 MvccGetByKey: \+info.writes.short_value$/
  },
  {
    reason: "We report a lost lock in txn_lock_not_found too, which TiKV 8.5 lacks.",
    count: 134,
    pattern: /: retryable => txn_lock_not_found$/
  },
  {
    reason: "With RCCheckTS, TiKV fails a whole scan, and conflicts on rollback records too.",
    count: 11,
    pattern: /KvScan: conflict => ok$|KvBatchGet: -pairs$/,
    when: ({ req }) => valueAt<string>(req, "context.isolation_level") === "RCCheckTS"
  },
  {
    reason: "Beside errors, only TiKV sets min_commit_ts, and we always list a forced lock as failed.",
    count: 42,
    pattern: /KvPrewrite: -min_commit_ts$|KvPessimisticLock: \+results$/,
    when: ({ resp }) => "errors" in resp
  },
  {
    reason: "TiKV forces a lock on a key that its transaction has committed. We refuse it, or it could commit twice.",
    count: 1,
    pattern: atSteps("txn-11-6:5"),
    diverges: true
  },
  { reason: "We also name the key of a deadlock.", count: 2, pattern: /: \+errors.deadlock.deadlock_key$/ },
  {
    reason: "Our MvccGetByKey shows more fields of locks and writes.",
    count: 348,
    pattern: /MvccGetByKey: \+info.(lock.\w+|writes.has_overlapped_rollback)$/
  },
  {
    reason: "We do not store the position of a key's last change, with which TiKV skips versions.",
    count: 105,
    pattern: /MvccGetByKey: -.*last_change/
  },

  // Regions
  {
    reason: "For a key outside the region we send KeyNotInRegion. TiKV aborts, or answers for each key.",
    count: 103,
    pattern: /\(key outside\): (abort|error|ok) => key_not_in_region$/
  },
  { reason: "We serve a context without a peer.", count: 22, pattern: /\(no peer\): store_not_match => / },
  {
    reason: "EpochNotMatch lists other siblings of the region.",
    count: 10,
    pattern: /: #region_error.epoch_not_match.current_regions$/
  },
  {
    reason: "TiKV's SplitRegion ignores conf_ver, term and store. We check them.",
    count: 6,
    pattern: /SplitRegion \((other conf_ver|old term|other store)\): ok => /,
    diverges: true
  },
  {
    reason: "An empty split key gets a plain region error.",
    count: 1,
    pattern: /SplitRegion \(empty key\): key_not_in_region => message$/
  },

  // Scans and raw keys
  {
    reason: "We begin a reverse scan without a start key at the region's end.",
    count: 18,
    pattern: /Scan.*: key_not_in_region => ok$/,
    when: ({ req }) => req["reverse"] === true && !("start_key" in req)
  },
  {
    reason: "We clip a scan at the region's bounds. TiKV refuses it.",
    count: 9,
    pattern: /KvScan.*: abort => ok$|RawScan \(key outside\): key_not_in_region => ok$/
  },
  {
    reason: "A reverse scan from the region's start key belongs to the previous region, even if its range is empty.",
    count: 1,
    pattern: /^split-11-9:5 KvScan: ok => key_not_in_region$/
  },
  {
    reason: "An inverted RawScan gets an error. TiKV returns nothing.",
    count: 2,
    pattern: /^raw-11-(4:9|11:5) RawScan: \+kvs$/
  },
  {
    reason: "We accept an empty range in RawBatchScan.",
    count: 2,
    pattern: /RawBatchScan: [-#]kvs$/,
    when: ({ resp }) => valueAt(resp, "kvs.0.error") !== undefined
  },
  {
    reason: "We accept an empty RawBatchPut.",
    count: 5,
    pattern: /RawBatchPut: error => ok$/,
    when: ({ req }) => !("pairs" in req)
  },

  // The change feed
  { reason: "TiKV sends old values unasked.", count: 12, pattern: /no old values asked\): -events.old_value$/ },
  {
    reason: "TiKV answers a deregistration with an error event.",
    count: 2,
    pattern: /FeedRead \(deregister\): #events$/
  },
  {
    reason: "TiKV refuses a feed with kv_api TxnKV.",
    count: 2,
    pattern: /\(kv_api TxnKV\): (\+events.type|-events.error)$/
  },
  {
    reason: "TiKV sends some rows without any field.",
    count: 2,
    pattern: /^feed-11-(0:17|10:12) FeedRead \(live\): #events$/
  },
  {
    reason: "TiKV sends the mark of a protected rollback as its value.",
    count: 1,
    pattern: /^feed-11-8:28 FeedRead \(live\): -events.value$/
  },

  // The scheduler
  {
    reason: "For an empty or inverted range, PD returns the region of its start key. We return none.",
    count: 14,
    pattern: /ScanRegions \((inverted|empty range)\): [-#]?(leaders|region)/
  },
  {
    reason: "We refuse ids for a split of an unknown region, or at no key.",
    count: 9,
    pattern: /AskBatchSplit \((unknown region|count 0)\): ok => /
  }
]

/** The replies in the recording `scheduler` are those of our release 0.10. */
export const schedulerDifferences: ReadonlyArray<Difference> = [
  {
    reason: "0.10 lacked IsSnapshotRecovering, so TiKV retried it at its start.",
    count: 3,
    pattern: /IsSnapshotRecovering: status 12 => ok$/
  },
  {
    reason: "0.10 had no controller config, so TiKV logged an error each second.",
    count: 2,
    pattern: /^scheduler:74 .*Get: \+(kvs|count)$/
  },
  {
    reason: "The recording has only the fields that TiKV 8.5 knows.",
    count: 8,
    pattern: /AllocID: \+count$|IsBootstrapped: \+serves_dual$/
  },
  {
    reason: "Timestamps and member ids depend on the run.",
    count: 12,
    pattern: /Tso: [-+]?timestamp\.|GetMembers: \w+.member_id$/
  }
]
