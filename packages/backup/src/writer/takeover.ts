/**
 * When a restored database may continue the archive that it came from. The restore records what the archive had, and the writer
 * compares that with what it has now. An embedded database with `restoreIfEmpty` follows handover/README.md first.
 *
 * | since the restore | the restored database |
 * | --- | --- |
 * | nothing was added, and it has the newest state | continues the log without a gap |
 * | the same, but other clients may have written during the restore | continues after a gap, because the log would lack those writes |
 * | nothing was added, and it has an earlier time | continues after a gap, because its user has chosen that time |
 * | changes were added during or just after a cluster's `restoreIfEmpty` | continues after a gap, because it has replaced the old database |
 * | any other changes were added | is refused, because the old database is still in use |
 *
 * A durable holder is never replaced in the third way, and before its release only by a standby that has asked whether it lives.
 */

import { physicalMsOf } from "@reefkv/wire"
import { Effect, Option, Schema } from "effect"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import { dateOf } from "../log/calendar.ts"
import { holdsDurably } from "../log/Holder.ts"
import { readLogObject } from "../log/readLog.ts"
import { currentBaseOf, endOf, type Timeline, timeText } from "../log/Timeline.ts"
import type { WriterParts } from "./LogAppender.ts"
import { type Marks, restoredName } from "./marks.ts"
import type { Takeover } from "./TenureHooks.ts"
import type { WriterError } from "./WriterError.ts"

/** For how long after `restoreIfEmpty` the old database may have written. */
const overlapMsMax = 5 * 60_000

const Restored = Schema.fromJsonString(
  Schema.Struct({
    /** What the archive had: see `contentOf`. It is empty if the restore has missed changes that its user did not leave out. */
    content: Schema.String,
    /** The restored moment. */
    target: Schema.BigIntFromString,
    /** The number of the last object that the restore has seen. */
    number: Schema.optionalKey(Schema.Int),
    hasNewest: Schema.Boolean,
    isAutomatic: Schema.Boolean,
    /** The database may have had writes of other clients at `endTs`. Releases up to 0.10 did not check. */
    mayHaveOtherWrites: Schema.optionalKey(Schema.Boolean),
    /** A timestamp of the restored database after the last write of the restore, or 0: see `markRestored`. */
    endTs: Schema.BigIntFromString
  })
)

export const decodeRestored = (text: string | undefined) =>
  Option.getOrUndefined(Schema.decodeUnknownOption(Restored)(text))

/** A timestamp at which the database had exactly the restored transactions, if one is known. */
export const cleanTsOf = ({ endTs, isAutomatic, mayHaveOtherWrites = !isAutomatic }: typeof Restored.Type) =>
  mayHaveOtherWrites ? undefined : endTs

/** It stays the same if objects without changes are added, as by a `close` or by retention. */
export const contentOf = ({ bases, last }: Timeline): string =>
  `${last.logBytes}/${bases.at(-1)?.raw?.at(-1) ?? bases.at(-1)?.timestamp}`

interface RestoreFacts {
  readonly target: bigint
  /** The user has chosen the time. */
  readonly hasTime: boolean
  readonly isAutomatic: boolean
  /** True if no other client has written so far. Without it, other writes are assumed. */
  readonly isOnlyWriter?: (() => boolean) | undefined
}

/** Call it after the last write of a restore, with the timeline that the restore has read. */
export const markRestored = Effect.fnUntraced(function* (
  { data, records }: BackupEndpoint,
  timeline: Timeline,
  { hasTime, isAutomatic, isOnlyWriter, target }: RestoreFacts
) {
  const hasNewest = timeline.bases.every((base) => endOf(timeline, base) <= target)
  // A restore that is continued keeps its moment, although the archive may have gone on.
  const content = hasNewest || hasTime ? contentOf(timeline) : ""
  // The timestamp comes first: a write that is admitted after the question commits above it, and reaches the log.
  const nowTs = yield* data.timestamp
  const mayHaveOtherWrites = isOnlyWriter?.() !== true
  // With 0, earlier releases too write a new base or compare all keys. `overlapMsMax` needs the real time.
  const endTs = mayHaveOtherWrites && !isAutomatic ? 0n : nowTs
  const mark = { content, target, number: timeline.last.number, hasNewest, isAutomatic, mayHaveOtherWrites, endTs }
  yield* records.set(restoredName(timeline.last.log), Schema.encodeSync(Restored)(mark))
})

/** Undefined if the database was not restored from this archive. */
export const planTakeover = Effect.fnUntraced(function* (
  { archive, endpoint: { noun }, state }: WriterParts,
  marks: Marks,
  timeline: Timeline
): Effect.fn.Return<Takeover | undefined, WriterError> {
  const { last } = timeline
  const planned = state.options.tenure?.takeover?.(timeline)
  if (planned !== undefined) return planned
  const mark = decodeRestored(marks.restoredText(last.log))
  if (mark === undefined) return undefined
  if (state.options.tenure === undefined && holdsDurably(last.holder)) {
    return {
      type: "refuse",
      message: `a durable database holds ${archive.name}, and has not closed. Name another archive for this ${noun}. To replace that database, close it and restore again. If it was killed, first open one with durable, write to it, and close it`
    }
  }
  const reason = `a restored ${noun} has taken over the archive`
  if (mark.content !== contentOf(timeline)) {
    const mayDrop = mark.isAutomatic && last.holder?.isDurable !== true
    if (mayDrop && physicalMsOf(last.to) - physicalMsOf(mark.endTs) <= overlapMsMax) {
      const lacking = `without the changes that the old one has sent after ${timeText(dateOf(last, mark.target))}`
      return { type: "gap", reason: `${reason}, ${lacking}` }
    }
    return {
      type: "refuse",
      message: `${archive.name} has received changes since this ${noun} was restored from it, and a takeover would lose them. Name another archive for this copy. To replace the original, stop it first and restore again`
    }
  }
  if (!mark.hasNewest || currentBaseOf(timeline) === undefined) return { type: "gap", reason }
  const cleanTs = cleanTsOf(mark)
  if (cleanTs === undefined)
    return { type: "gap", reason: `${reason}, and may have been written to during its restore` }
  if (cleanTs <= last.to) return { type: "gap", reason }
  // The log can end inside a large transaction. Only a gap keeps its first part out of later restores.
  const { changes, from, to } = yield* readLogObject(archive, last.number)
  const isTorn = from === to || changes.some(({ commitTs }) => commitTs > to)
  return isTorn ? { type: "gap", reason } : { type: "continue", untilTs: cleanTs }
})
