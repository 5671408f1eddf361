/** Finds the `code` for a `KvError` that replaces the error of a lower package. */
import { Predicate } from "effect"
import { KvError, type KvErrorCode } from "./errors.ts"

/**
 * Maps the tag and the code or reason of an error to a `KvErrorCode`. Tags are used instead of the error classes,
 * because the packages that define those classes are loaded on first use.
 */
const codes: Readonly<Record<string, KvErrorCode>> = {
  "ArchiveError damaged": "damaged",
  "ArchiveError wrong-key": "wrong-key",
  "BackupError archive-in-use": "archive-in-use",
  "BackupError behind-archive": "behind-archive",
  "BackupError damaged": "damaged",
  "BackupError wrong-key": "wrong-key",
  "EngineError corrupt": "damaged",
  "EngineError locked": "in-use",
  "ListenError in-use": "in-use"
}

export const codeOf = (error: unknown): KvErrorCode | undefined => {
  if (error instanceof KvError) return error.code
  const field = (name: string) => (Predicate.hasProperty(error, name) ? error[name] : undefined)
  return codes[`${field("_tag")} ${field("code") ?? field("reason")}`]
}
