/**
 * The only module that parses the error texts of a store. kvproto has no field for these causes. The texts must not
 * change, because the stores of releases 0.1 to 0.4 send them, and their clients search for them.
 */
import type { KvErrorCode } from "./KvErrorCode.ts"
import { PERMISSION_DENIED } from "./permissionDenied.ts"
import { REPLY_TOO_LARGE } from "./replyTooLarge.ts"

/**
 * True if a key, a value or a request exceeds a size limit. `KeyTooLarge` is TiKV's text for a transactional request.
 */
export const isOverLimit = (text: string): boolean =>
  /^(max (key|value) size exceeded|a request of \d+ bytes exceeds the limit|Error\(KeyTooLarge)/.test(text)

/**
 * The error text for a read after the database was reset to its archive. Only an embedded store with `backup.durable`
 * sends it.
 */
export const droppedText =
  "the database has returned to the state of its archive since this read began. Read the data again with a new snapshot"

/** The prefix of the error text when a request hits corruption in a region that has no other replica. */
export const DATA_DAMAGED = "the data is damaged: "

/** The prefix of the error text when a database may not replace the writer of its backup's archive. */
export const ARCHIVE_IN_USE = "the archive is in use: "

/**
 * Returns the `KvErrorCode` for a store's error text. Only the start of the text is matched, because the rest can quote
 * a user's key.
 */
export const codeOfText = (text: string): KvErrorCode | undefined => {
  if (text.startsWith(PERMISSION_DENIED)) return "missing-right"
  if (text === droppedText) return "history-restored"
  if (text.startsWith(DATA_DAMAGED)) return "damaged"
  if (text.startsWith(ARCHIVE_IN_USE)) return "archive-in-use"
  if (isOverLimit(text) || text.startsWith(REPLY_TOO_LARGE)) return "too-large"
  return /^the data at timestamp \d+ was garbage collected/.test(text) ? "history-collected" : undefined
}

/** True if TiKV has dropped a request that waited too long. */
export const isDeadlineExceeded = (text: string): boolean => text.includes("Deadline is exceeded")

/**
 * Extracts TiKV's API version (V1, V1ttl or V2) from the text with which TiKV refuses a request of the wrong version.
 * Source: tikv `storage/errors.rs`.
 */
export const tikvVersionIn = (text: string): string | undefined =>
  /^(?:Api version|Key mode|Error\().*?storage(?:_api_version)?: (V\w+)/.exec(text)?.[1]

/** Extracts a ReefKV store's API version from the text with which it refuses a request of the wrong version. */
export const servedVersionIn = (text: string): string | undefined =>
  /this store serves (\w+(?: \(dual\))?)/.exec(text)?.[1]
