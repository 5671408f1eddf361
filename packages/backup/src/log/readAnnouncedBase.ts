import { Effect } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { within } from "../archive/within.ts"
import { readBase } from "../base/readBase.ts"
import { BackupError } from "../common/BackupError.ts"
import type { BaseEntry } from "./LogObject.ts"
import { basePrefix } from "./Timeline.ts"

/** Reads the manifest of a base. Fails unless its checksum matches the base's entry in the log's catalog. */
export const readAnnouncedBase = Effect.fnUntraced(function* (archive: Archive, entry: BaseEntry) {
  const base = yield* readBase(within(archive, basePrefix(entry.timestamp)))
  if (base[0].sha256 === entry.sha256) return base
  return yield* new BackupError({
    code: "damaged",
    message: `${base[0].archive.name} is not the base that the log names: it was replaced, perhaps by that of another database`
  })
})
