// `packages/database/src/errors/errorReasons.ts` explains each reason.

/**
 * Why a call failed. A failed write may have been applied only if the reason is `undetermined`. The exceptions are the
 * calls that are not atomic: `clear`, `raw.putMany`, `raw.deleteMany` and `raw.deleteRange`. They can be `refused` or
 * `denied` after a part of their writes, and the message then says so.
 */
export type KvErrorReason =
  | "invalid-argument"
  | "refused"
  | "denied"
  | "unavailable"
  | "deadline"
  | "undetermined"
  | "closed"
  | "conflict"
  | "exists"
  | "too-old"
