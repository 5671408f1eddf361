/**
 * The log has neither raw keys nor etcd's keys. When raw keys change, the writer adds a *raw copy* to the current base: a backup of
 * only those kinds, in a folder below the base. For later times it replaces the base's own files of those kinds.
 */
import { type Archive, within } from "@reefkv/archive/internal"
import { Effect } from "effect"
import { BackupError } from "../common/BackupError.ts"
import { type Base, readBase } from "./readBase.ts"

/** The timestamps of a base and of its raw copies, as the catalog has them. */
interface BaseTimes {
  readonly timestamp: bigint
  readonly raw?: ReadonlyArray<bigint>
}

/** Relative to the folder of the base. */
export const rawCopyPrefix = (timestamp: bigint): string => `raw/${timestamp}/`

/** The timestamp of the raw keys that a restore of `target` gets from this base. Without a target, it is the newest one. */
export const rawTimestampOf = ({ raw, timestamp }: BaseTimes, target?: bigint): bigint =>
  raw?.findLast((copy) => target === undefined || copy <= target) ?? timestamp

/** The timestamps of all raw keys that the base has, oldest first. */
export const rawTimestampsOf = ({ raw = [], timestamp }: BaseTimes): ReadonlyArray<bigint> => [timestamp, ...raw]

export const readRawCopy = Effect.fnUntraced(function* (baseFolder: Archive, timestamp: bigint) {
  const copy = yield* readBase(within(baseFolder, rawCopyPrefix(timestamp)))
  if (copy[0].manifest.timestamp === String(timestamp)) return copy
  return yield* new BackupError({
    code: "damaged",
    message: `${copy[0].archive.name} is not the copy that the log names: it was replaced`
  })
})

/** The base with the raw keys of `timestamp`, which comes from `rawTimestampOf`. Its files of transactions keep their positions. */
export const withRawKeysOf = Effect.fnUntraced(function* (base: Base, timestamp: bigint) {
  const [layer] = base
  if (layer.manifest.timestamp === String(timestamp)) return base
  const [{ manifest }] = yield* readRawCopy(layer.archive, timestamp)
  const files = [
    ...layer.manifest.files.filter(({ kind }) => kind === "txn"),
    ...manifest.files.map((file) => ({ ...file, name: rawCopyPrefix(timestamp) + file.name }))
  ]
  const combined: Base = [{ ...layer, manifest: { ...layer.manifest, files } }]
  return combined
})
