/**
 * Reads the *raw copies* in archives of releases up to 0.13, whose log has no raw writes. A raw copy is a backup of only
 * the raw keys and etcd's keys, in a subfolder of a base. A restore to a later time uses it instead of the base's own
 * files of these kinds.
 */

import { Effect } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { within } from "../archive/within.ts"
import { BackupError } from "../common/BackupError.ts"
import { type Base, readBase } from "./readBase.ts"

/** The timestamps of a base and of its raw copies, as the catalog has them. */
interface BaseTimes {
  readonly timestamp: bigint
  readonly raw?: ReadonlyArray<bigint>
}

/** Returns the folder of a raw copy, relative to the folder of the base. */
export const rawCopyPrefix = (timestamp: bigint): string => `raw/${timestamp}/`

/**
 * Returns the timestamp of the raw keys that a restore to `target` gets from this base: that of the newest raw copy up
 * to `target`, or else of the base itself. Without a target, all raw copies qualify.
 */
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

/**
 * Returns the base with its raw keys replaced by the raw copy of `timestamp`, which comes from `rawTimestampOf`. The
 * files of transactional keys keep their positions in the list.
 */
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
