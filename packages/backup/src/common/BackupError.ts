/** A backup or a restore has failed. The message is for the user, and names the cause. */

import { Schema } from "effect"
import type { ArchiveError } from "../archive/Archive.ts"

export class BackupError extends Schema.TaggedError<BackupError>()("BackupError", {
  message: Schema.String,
  /** Set if the cluster or the archive did not answer, so that a retry may succeed. */
  reason: Schema.optionalKey(Schema.Literal("unavailable")),
  /**
   * Why an object in the archive cannot be read. With `unusable`, the object may be intact: it has an unsupported
   * version, belongs to another backup, or was never written. The codes `archive-in-use` (ownership/states.ts) and
   * `behind-archive` (service/checkStart.ts) concern no object: they refuse the start of a database.
   */
  code: Schema.optional(
    Schema.Literals(["damaged", "wrong-key", "unusable", "archive-in-use", "behind-archive", "half-restored"])
  ),
  /** The code of a failed operation on a local file, such as `ENOENT`. */
  errno: Schema.optional(Schema.String)
}) {}

/** True if the error concerns a single object in the archive, so that other objects may still be readable. */
export const isDamage = (error: ArchiveError | BackupError): boolean =>
  error._tag === "BackupError"
    ? error.code === "damaged" || error.code === "wrong-key" || error.code === "unusable"
    : error.reason === "damaged"

/** The code for a BackupError that wraps this error. */
export const codeOf = (error: ArchiveError | BackupError): BackupError["code"] => {
  if (error._tag === "BackupError") return error.code
  return error.reason === "damaged" || error.reason === "wrong-key" ? error.reason : undefined
}
