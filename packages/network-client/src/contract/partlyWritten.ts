/** The error of a call that is not atomic, and that has failed after it wrote, or may have written, a part. */
import { KvError, type KvErrorReason, nothingWritten } from "./KvError.ts"

/** These reasons tell the caller that it may simply try again, because nothing was changed. */
const passing: ReadonlyArray<KvErrorReason> = ["deadline", "unavailable", "closed", "conflict"]

/**
 * `written` says what has happened, and `rowsChanged` counts the writes that are confirmed. A refusal keeps its reason, because a
 * repetition would fail in the same way.
 */
export const partlyWritten = (error: KvError, written: string, rowsChanged = 0): KvError =>
  new KvError({
    reason: passing.includes(error.reason) ? "undetermined" : error.reason,
    code: error.code,
    message: `${error.message.replace(nothingWritten, "")}; ${written}`,
    keyHex: error.keyHex,
    ...(rowsChanged > 0 && { rowsChanged }),
    cause: error
  })
