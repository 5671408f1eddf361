/** The start of a run: it decides whether this database may continue the archive, and from where. marks.ts explains the rule. */
import { checkConditions } from "@reefkv/archive/internal"
import { Effect, Random } from "effect"
import { manifestName } from "../base/Manifest.ts"
import { BackupError } from "../common/BackupError.ts"
import { readRestoreMark } from "../endpoint/restoreMark.ts"
import type { LogHead } from "../log/LogObject.ts"
import { findLastNumber } from "../log/readLog.ts"
import { basesPrefix, readTimeline } from "../log/Timeline.ts"
import { LogAppender, type WriterParts } from "./LogAppender.ts"
import { forgetLog, readMarks } from "./marks.ts"
import { hasPrefix } from "./retention.ts"
import { Fenced, type WriterError } from "./WriterError.ts"

export interface Joined {
  readonly log: LogAppender
  /** Why the log cannot continue where it ends, if that is so. */
  readonly gap: string | undefined
  /** A restore has written data that the log does not have, such as raw keys. */
  readonly needsBase: boolean
}

const randomId = Effect.map(Effect.all([Random.next, Random.next]), (halves) =>
  halves.map((half) => `0000000${Math.floor(half * 2 ** 32).toString(16)}`.slice(-8)).join("")
)

const refuse = (message: string) => new Fenced({ reason: "refused", message })

/** Retention would delete bases that a new log does not know, and a restore could not tell which backup is meant. */
const refuseOtherBackups = Effect.fnUntraced(function* ({ archive }: WriterParts) {
  if (yield* hasPrefix(archive, manifestName))
    return yield* refuse(`${archive.name} holds a manual backup: name another archive`)
  if (yield* hasPrefix(archive, basesPrefix)) {
    return yield* refuse(`${archive.name} has bases of a backup, but its log is missing: name another archive`)
  }
})

/**
 * Another writer of this database can add objects after this one has read the log. It then removes the claim of the object that was
 * the last one, or writes a first base. Both would look like a reason to refuse the archive.
 */
const failIfOvertaken = Effect.fnUntraced(function* ({ archive }: WriterParts, last: LogHead) {
  if (((yield* findLastNumber(archive)) ?? 0) <= last.number) return
  return yield* new Fenced({
    reason: "overtaken",
    message: `another writer has continued the backup in ${archive.name}`
  })
})

const beforeFirst = (log: string): LogHead => ({
  ...{ number: 0, log, cluster: "", run: "", previous: "", sha256: "" },
  ...{ from: 0n, to: 0n, logBytes: 0, baseLogBytes: 0, catalogAt: 0 }
})

export const joinArchive = Effect.fnUntraced(function* (parts: WriterParts): Effect.fn.Return<Joined, WriterError> {
  const { archive, endpoint } = parts
  const { noun } = endpoint
  if ((yield* readRestoreMark(endpoint)) !== undefined) {
    return yield* new BackupError({ message: `the backup waits, because a restore into this ${noun} is not complete` })
  }
  const found = yield* Effect.catchTag(readTimeline(archive), "BackupError", ({ message }) =>
    Effect.fail(new BackupError({ message: `${message}. Put that object back, or name another archive` }))
  )
  // The marks are read after the log, so that they have the claim of its last object.
  const marks = yield* readMarks(endpoint)
  const timeline = found ?? { last: beforeFirst(yield* randomId), bases: [] }
  const { last } = timeline
  const isSameKeyspace = last.keyspace === endpoint.data.form.keyspace?.name
  const hasAll = isSameKeyspace && marks.hasClaimed(last)
  const isRestored = marks.wasRestoredFrom(last.log)
  if (found === undefined) {
    const refusal = yield* Effect.exit(refuseOtherBackups(parts))
    yield* Effect.andThen(failIfOvertaken(parts, last), refusal)
  } else if (!hasAll && !isRestored) {
    if (marks.hasClaimAfter(last)) yield* failIfOvertaken(parts, last)
    const isRelated = isSameKeyspace && (last.cluster === String(endpoint.clusterId) || marks.knows(last.log))
    const what = isRelated
      ? `has changes that this ${noun} lacks: the ${noun} is an older copy, or a restored one has taken over the archive`
      : `is the archive of another database`
    return yield* refuse(`${archive.name} ${what}. Restore from it into an empty ${noun}, or name another archive`)
  }
  yield* checkConditions(archive)
  // An archive that was emptied has a new log, and nothing needs the hold of the old one.
  const earlier = marks.positionsIn(archive).filter(({ log }) => log !== last.log)
  if (found === undefined && earlier.some(({ log }) => marks.knows(log))) {
    const causes = "It was emptied, it is not mounted, or it is not the same on all machines"
    parts.state.emit("gap", `${archive.name} has lost the backup of this ${noun}, so a new backup begins. ${causes}`)
  }
  for (const { log } of earlier) yield* forgetLog(endpoint, log)
  const log = new LogAppender(parts, yield* randomId, timeline, hasAll ? marks.untilTsAfter(last) : last.to)
  const gap = !hasAll
    ? `a restored ${noun} has taken over the archive`
    : log.currentBase === undefined
      ? "a base was interrupted"
      : undefined
  return { log, gap, needsBase: isRestored }
})
