/**
 * The record that marks a database as half restored. A restore sets it before its first write, and removes it after its
 * last check. It is JSON with at least the field `from`, the location of the backup. replay/RestoreJournal.ts writes
 * it.
 */
import type { KvError } from "@reefkv/client"
import { restoreRecordName } from "@reefkv/wire"
import { Effect, Option, Schema } from "effect"
import { BackupError } from "../common/BackupError.ts"
import type { BackupEndpoint } from "./BackupEndpoint.ts"

const RestoreMark = Schema.Struct({
  from: Schema.String,
  /** True if the restore was started by `restoreIfEmpty`. */
  isAutomatic: Schema.optionalKey(Schema.Boolean)
})
export type RestoreMark = typeof RestoreMark.Type

export const restoreMarkName = ({ data }: BackupEndpoint): string => restoreRecordName(data.form.keyspace?.id)

export const readRestoreMark = (endpoint: BackupEndpoint): Effect.Effect<RestoreMark | undefined, KvError> =>
  endpoint.records.get(restoreMarkName(endpoint)).pipe(
    Effect.map((text) =>
      text === undefined
        ? undefined
        : Option.getOrElse(Schema.decodeUnknownOption(Schema.fromJsonString(RestoreMark))(text), () => ({
            from: "a backup"
          }))
    )
  )

export const halfRestored = ({ noun }: BackupEndpoint, { from }: RestoreMark): BackupError =>
  new BackupError({
    message: `the ${noun} is incomplete: its restore from ${from} is not finished. Run that restore again, or give it up with \`reefkv ctl restore --abandon\``
  })
