/** The result of a restore from a continuous archive. */

import type { Base } from "../base/readBase.ts"
import { isRaw } from "../common/Kind.ts"
import { plural } from "../common/units.ts"
import { dateOf } from "../log/calendar.ts"
import { timeText } from "../log/Timeline.ts"
import { hasRawChanges } from "./replayRawChanges.ts"
import { rawAtOf, type Source } from "./Source.ts"

export interface Restored {
  /** The name of the archive. */
  readonly from: string
  /** The number of keys that the target has received and still has. */
  readonly keys: number
  /** The target has exactly the transactions that had committed at this timestamp. */
  readonly timestamp: bigint
  /** The archive is known to have all transactions from `timestamp` up to this timestamp. */
  readonly completeUntil: bigint
  /** Each text names a missing or damaged object that the restore bypassed. */
  readonly damaged: ReadonlyArray<string>
  /** The timestamp of the base, and the number of changes that were applied to it. */
  readonly baseTimestamp: bigint
  readonly changes: number
  /** The timestamp of the base or raw copy from which the raw keys and etcd's keys were taken. */
  readonly rawTimestamp: bigint
  /** The dates of `timestamp`, of the raw keys and of `completeUntil`, in Unix milliseconds. */
  readonly dates: { readonly at: number; readonly rawKeysAt: number; readonly completeUntil: number }
  /** Each text names data that is not restored. */
  readonly leftOut: ReadonlyArray<string>
  /** Notes for the user about the data that was left out, and about data that is not as of `timestamp`. */
  readonly notes: ReadonlyArray<string>
}

interface Outcome extends Pick<Restored, "completeUntil" | "keys" | "changes" | "leftOut"> {
  /** True if a log object after `completeUntil` is missing. */
  readonly lacksLaterObject: boolean
}

export const restoredOf = (
  source: Source,
  [{ manifest }]: Base,
  { changes, completeUntil, keys, lacksLaterObject, leftOut }: Outcome
): Restored => {
  const { archive, avoided: damaged = [], base, target, timeline } = source
  const rawTimestamp = rawAtOf(source)
  const { last } = timeline
  const dates = {
    at: dateOf(last, target),
    rawKeysAt: dateOf(last, hasRawChanges(source) ? target : rawTimestamp),
    completeUntil: dateOf(last, completeUntil)
  }
  const { files } = manifest
  const { end, timestamp: baseTimestamp } = base
  const hasEtcdKeys = files.some(({ kind }) => kind === "etcd")
  // A log without changes of raw keys may be from a release that did not log them.
  const rawKeys = files.reduce((sum, { items, kind }) => sum + (isRaw(kind) ? items : 0), 0)
  const copied = timeText(dateOf(last, rawAtOf(source)))
  const asOfBase = [
    ...(last.rawTs === undefined && rawKeys > 0 ? [`The raw keys are from the copy of ${copied}.`] : []),
    ...(hasEtcdKeys ? [`The keys of etcd's API are as of ${copied}, because the log does not have them.`] : [])
  ]
  const isBeforeGap = end?.timestamp === target && timeline.bases.every(({ timestamp }) => timestamp <= target)
  const gap = `Later changes are missing: the archive ends in a gap, because ${end?.reason}, and no base was completed afterwards.`
  const afterwards = lacksLaterObject
    ? "A later object of the log is missing: `ctl backup verify` shows which times can be restored."
    : end === undefined
      ? "After that, the database was idle or its backup had stopped."
      : "A gap follows."
  const complete = `The archive is known to be complete until ${timeText(dates.completeUntil)}. ${afterwards}`
  const detours = damaged.map(
    (problem) => `The restore bypassed damaged files, and includes all transactions up to its time: ${problem}.`
  )
  const notes = [
    ...(isBeforeGap ? [gap] : []),
    ...detours,
    complete,
    ...asOfBase,
    ...leftOut.map((text) => `Left out: ${text}`)
  ]
  return {
    from: archive.name,
    keys,
    timestamp: target,
    rawTimestamp,
    completeUntil,
    dates,
    damaged,
    baseTimestamp,
    changes,
    leftOut,
    notes
  }
}

/** Describes the result in one line, followed by a line for each note. */
export const describeRestored = ({
  dates,
  from,
  keys,
  notes
}: Omit<Restored, "keys"> & { readonly keys: number | undefined }): string =>
  [
    `${keys === undefined ? "all keys" : plural(keys, "key")} restored from ${from}, as of ${timeText(dates.at)}`,
    ...notes
  ].join("\n")
