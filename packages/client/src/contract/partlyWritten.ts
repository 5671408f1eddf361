/** Builds the error for a non-atomic call that failed after it wrote, or may have written, part of its data. */
import { KvError, type KvErrorReason, nothingWritten } from "./KvError.ts"

/**
 * The reasons that imply that nothing was changed and a retry is safe. After a partial write they are replaced by
 * `undetermined`.
 */
const passing: ReadonlyArray<KvErrorReason> = ["deadline", "unavailable", "closed", "conflict"]

/**
 * Wraps the error of a partial write. `written` describes what was written, and `rowsChanged` counts the confirmed
 * writes. A refusal keeps its reason, because a retry would fail in the same way.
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
