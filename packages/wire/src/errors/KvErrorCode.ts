// To add a code, list it here and pass it to `new KvError`. The compiler then asks for its row in reefkv's `errorReasons.ts`.

/** The specific cause of a `KvError`, if its `reason` can have several causes. Later releases may add codes. */
export type KvErrorCode =
  | "history-collected"
  | "history-restored"
  | "half-restored"
  | "behind-archive"
  | "range-deleted"
  | "too-large"
  | "too-many-calls"
  | "contention"
  | "missing-right"
  | "in-use"
  | "archive-in-use"
  | "damaged"
  | "wrong-key"
