/** What each reason of an error means for the caller. The reference of errors is made from these tables. */
import type { CollectionErrorReason, KvErrorCode, KvErrorReason } from "./errors.ts"

export interface ReasonFacts {
  readonly meaning: string
  /**
   * Whether the failed transaction may have changed data. Rows that earlier transactions of the same call have
   * committed are reported separately, in `rowsChanged`.
   */
  readonly mayBeWritten: boolean
  /** Whether to try again, and what to do first. */
  readonly retry: string
}

export const kvErrorReasons: Readonly<Record<KvErrorReason, ReasonFacts>> = {
  "invalid-argument": {
    meaning: "An argument or option is wrong, or a transaction's function writes through `db`.",
    mayBeWritten: false,
    retry: "No. Correct the call."
  },
  refused: {
    meaning: "A store or the scheduler rejected the request, and would reject it again.",
    mayBeWritten: false,
    retry: "No. The message says what to change."
  },
  denied: {
    meaning: "The cluster could not authenticate this client, or the client lacks the right for the request.",
    mayBeWritten: false,
    retry: "Only with another certificate or token, or with more rights."
  },
  unavailable: {
    meaning: "No endpoint could be reached, or too many calls are open.",
    mayBeWritten: false,
    retry: "Yes, after a pause."
  },
  deadline: {
    meaning: "The call has timed out.",
    mayBeWritten: false,
    retry: "Yes. A large call may need a larger `timeoutMs`."
  },
  undetermined: {
    meaning:
      "A write was sent, but its answer was lost. The write may have been applied or not. A later read gives the final answer, with [a few exceptions](transactions.md#reads-after-an-unknown-outcome) such as raw writes and a close. A call that is not atomic, such as `clear`, also has this reason if it times out, conflicts, or loses its connection after a part of its writes.",
    mayBeWritten: true,
    retry: "Only if writing twice does no harm. Otherwise read first."
  },
  closed: {
    meaning:
      "The client was closed, or the `signal` of a transaction or a lock was aborted. A write that was already sent fails as `undetermined` instead.",
    mayBeWritten: false,
    retry: "Only after a new `open` or `connect`, or with a new signal."
  },
  conflict: {
    meaning: "Other transactions kept changing or locking the same keys, until the call ran out of time or attempts.",
    mayBeWritten: false,
    retry: "Yes. If it is frequent, make the transactions shorter."
  },
  exists: {
    meaning: "The transaction inserts a key that already exists.",
    mayBeWritten: false,
    retry: "No. Use another key, or `put`."
  },
  "too-old": {
    meaning: "A watch or a snapshot needs history that the database does not have. The `code` says why.",
    mayBeWritten: false,
    retry: "Not from the same revision. Read a new snapshot, and watch from its timestamp."
  }
}

export const collectionErrorReasons: Readonly<Record<CollectionErrorReason, ReasonFacts>> = {
  "invalid-key": {
    meaning: "A part of the key has the wrong type, or cannot be sorted (NaN).",
    mayBeWritten: false,
    retry: "No. Correct the key."
  },
  "invalid-value": {
    meaning: "The schema rejects the value (see `issues`), the value cannot be stored, or a migration has failed.",
    mayBeWritten: false,
    retry: "No. Correct the value or the schema."
  },
  exists: {
    meaning: "`insert` found a row with this key.",
    mayBeWritten: false,
    retry: "No. Use another key, or `put`."
  },
  taken: {
    meaning: "Another row has the same value in a unique field (see `field`).",
    mayBeWritten: false,
    retry: "Only with another value."
  },
  "missing-parent": {
    meaning: "The row refers to a row that does not exist (see `field`).",
    mayBeWritten: false,
    retry: "Only after that row is written."
  },
  "has-children": {
    meaning: "Another row refers to the row that was to be deleted.",
    mayBeWritten: false,
    retry: "Only after those rows are deleted or changed."
  },
  "other-shape": {
    meaning:
      "The stored collection has different key types, more migrations than this definition, or the format of a later release.",
    mayBeWritten: false,
    retry:
      "No. Run the newer program, or call `downgrade` in it. To change key types, copy the rows to a new collection."
  }
}

export const kvErrorCodes: Readonly<Record<KvErrorCode, string>> = {
  "history-collected":
    "Garbage collection has deleted the versions that a watch (`too-old`), or a snapshot or transaction (`refused`) needs.",
  "history-restored":
    "The `since` of a watch or the `timestamp` of a snapshot is from before a restore, or from before a durable database dropped commits that it had not acknowledged. A running watch gets it if a store has gone back to an earlier state.",
  "half-restored": "A restore of this database or keyspace is unfinished. Calls work again when it has finished.",
  "behind-archive":
    "The database lacks data of the archive in its option `backup`: it is an older copy, or has never used that archive. Restore the archive into a new database, or keep this data and name a new archive.",
  "range-deleted": "A range deletion of another TiKV client has removed watched keys.",
  "too-large":
    "A key, a value, a request or its reply exceeds a size limit of the stores, or a sort or a grouping exceeds its bound.",
  "too-many-calls": "This client has too many open calls. Wait for some of them.",
  contention:
    "Other transactions have written or locked the same key, or rows that it reads have kept expiring, until this one had no time or attempt left (`conflict` or `deadline`).",
  "missing-right": "The cluster has authenticated this client, but the client lacks the right for the request.",
  "in-use": "Another store or process holds the directory or the port.",
  "archive-in-use": "The database that writes to the backup's archive has not closed, so this one may not replace it.",
  damaged: "Data without another replica, or a file of a backup, is corrupt or missing.",
  "wrong-key": "The backup's encryption does not fit the given keys."
}
