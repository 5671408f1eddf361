/**
 * The record by which a half-restored database differs from a whole one. A restore sets it before its first write, and removes it
 * after its last check. It is JSON with at least the field `from`, the location of the backup.
 */
import type { KvError } from "@reefkv/client"
import { isUnimplemented } from "@reefkv/client/internal"
import { Effect, Option, Schema } from "effect"
import { BackupError } from "../common/BackupError.ts"
import type { BackupEndpoint } from "./BackupEndpoint.ts"
import { isWholeCluster } from "./leftOut.ts"

const RestoreMark = Schema.Struct({
  from: Schema.String,
  /** The restore was started by `restoreIfEmpty`. */
  isAutomatic: Schema.optionalKey(Schema.Boolean),
  /** Only the restore of a manual backup has it: the checksum of the manifest, and the first files, which are restored. */
  manual: Schema.optionalKey(Schema.Struct({ sha256: Schema.String, files: Schema.Int, items: Schema.Int }))
})
export type RestoreMark = typeof RestoreMark.Type

/** Each keyspace is restored on its own. */
export const restoreMarkName = ({ data: { form } }: BackupEndpoint): string =>
  isWholeCluster(form) ? "restore" : `keyspace/${form.keyspace?.id}/restore`

export const readRestoreMark = (endpoint: BackupEndpoint): Effect.Effect<RestoreMark | undefined, KvError> =>
  endpoint.records.get(restoreMarkName(endpoint)).pipe(
    Effect.catchIf(isUnimplemented, () => Effect.undefined),
    Effect.map((text) =>
      text === undefined
        ? undefined
        : Option.getOrElse(Schema.decodeUnknownOption(Schema.fromJsonString(RestoreMark))(text), () => ({
            from: "a backup"
          }))
    )
  )

/** Undefined removes the mark. False if the target keeps no records: TiKV's PD, and earlier releases. */
export const setRestoreMark = (endpoint: BackupEndpoint, mark: RestoreMark | undefined) =>
  endpoint.records.set(restoreMarkName(endpoint), mark && JSON.stringify(mark)).pipe(
    Effect.as(true),
    Effect.catchIf(
      (error) => isUnimplemented(error) || (endpoint.noun === "database" && error.reason === "refused"),
      () => Effect.succeed(false)
    )
  )

export const halfRestored = ({ noun }: BackupEndpoint, { from }: RestoreMark): BackupError =>
  new BackupError({
    message: `the ${noun} is not whole: its restore from ${from} is not finished. Run that restore again, or use a new ${noun}`
  })
