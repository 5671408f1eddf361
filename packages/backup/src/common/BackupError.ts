/** A backup or a restore has failed. The message is for the user, and names the cause. */
import type { ArchiveError } from "@reefkv/archive/internal"
import { Schema } from "effect"

export class BackupError extends Schema.TaggedError<BackupError>()("BackupError", {
  message: Schema.String,
  /** The cluster or the archive did not answer, so another attempt may succeed. */
  reason: Schema.optionalKey(Schema.Literal("unavailable"))
}) {}

/** True if the error concerns one object, so that others may still be readable. */
export const isDamage = (error: ArchiveError | BackupError): boolean =>
  error._tag === "BackupError" ? error.reason === undefined : error.reason === "damaged"

export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error))
