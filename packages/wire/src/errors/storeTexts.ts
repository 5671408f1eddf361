/**
 * The border to the stores' protocol: the only module that reads the error texts of a store. kvproto has no field for these causes.
 * Stores of releases 0.1 to 0.4 send these words and their clients search for them, so they must not change.
 */
import type { KvErrorCode } from "./KvErrorCode.ts"
import { PERMISSION_DENIED } from "./permissionDenied.ts"
import { REPLY_TOO_LARGE } from "./replyTooLarge.ts"

/** `KeyTooLarge` is how TiKV says it to a transaction. */
export const isOverLimit = (text: string): boolean =>
  /^(max (key|value) size exceeded|a request of \d+ bytes exceeds the limit|Error\(KeyTooLarge)/.test(text)

/** Only an embedded store with `backup.durable` says it. */
export const droppedText =
  "the database has returned to the state of its archive since this read began. Read the data again with a new snapshot"

/** Begins the answer to a request that has met damage in a region without another replica. */
export const DATA_DAMAGED = "the data is damaged: "

/** Only the start of a text counts, because the rest can quote a user's key. */
export const codeOfText = (text: string): KvErrorCode | undefined => {
  if (text.startsWith(PERMISSION_DENIED)) return "missing-right"
  if (text === droppedText) return "history-restored"
  if (text.startsWith(DATA_DAMAGED)) return "damaged"
  if (isOverLimit(text) || text.startsWith(REPLY_TOO_LARGE)) return "too-large"
  return /^the data at timestamp \d+ was garbage collected/.test(text) ? "history-collected" : undefined
}

/** TiKV has dropped a request that waited too long. */
export const isDeadlineExceeded = (text: string): boolean => text.includes("Deadline is exceeded")

/** TiKV names its API version when it refuses a request for it: V1, V1ttl or V2. Source: tikv `storage/errors.rs`. */
export const tikvVersionIn = (text: string): string | undefined =>
  /^(?:Api version|Key mode|Error\().*?storage(?:_api_version)?: (V\w+)/.exec(text)?.[1]

/** The API version that a store of ReefKV names in such a refusal. */
export const servedVersionIn = (text: string): string | undefined =>
  /this store serves (\w+(?: \(dual\))?)/.exec(text)?.[1]
