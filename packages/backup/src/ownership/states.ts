/**
 * The states of an archive, and the states in which a newcomer may not replace the archive's last writer. Decision 42
 * has the whole table.
 *
 * The rule: silence lets a newcomer displace only a writer that has promised to stop. A holder has promised that to
 * standbys, which ask whether it is alive. A plain backup and a cluster keep acknowledging writes without their archive,
 * so only their close record frees it.
 *
 * A state is only a reason to refuse. Of the databases that it admits, the one that creates the next log object wins.
 */
import { ARCHIVE_IN_USE } from "@reefkv/wire"
import { Effect } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { withArchiveRetries } from "../base/BaseError.ts"
import { BackupError } from "../common/BackupError.ts"
import { dateOf } from "../log/calendar.ts"
import type { LogHead } from "../log/LogObject.ts"
import { readTimeline, type Timeline, timeText } from "../log/Timeline.ts"
import { hasCloseRecord } from "./closeRecord.ts"

export type ArchiveState =
  /** The archive has no log. */
  | "empty"
  /** The last writer is a holder, and may be running. */
  | "held"
  /** A holder has released the archive. */
  | "released"
  /** The last writer is not a holder, and may be running. */
  | "open"
  /** The last writer has recorded its close, or a user has declared it dead. */
  | "closed"

export type Newcomer =
  /** An embedded database with `restoreIfEmpty`, at its automatic restore or as a standby. */
  | "container"
  /** Any other database that was restored automatically. It cannot ask a holder whether that is alive. */
  | "cluster"
  /** A database that a user has restored. takeover.ts also demands that the archive is unchanged. */
  | "restored"

const refusedIn: Readonly<Record<Newcomer, ReadonlyArray<ArchiveState>>> = {
  container: ["open"],
  cluster: ["open", "held"],
  restored: ["held"]
}

/** The state as far as the last log object shows it. */
const loggedState = ({ holder }: LogHead): ArchiveState =>
  holder === undefined ? "open" : holder.isReleased === true ? "released" : "held"

/** Returns the state of the archive while its log ends as in `timeline`. */
export const readState = Effect.fnUntraced(function* (archive: Archive, timeline: Timeline | undefined) {
  const is = (state: ArchiveState): ArchiveState => state
  if (timeline === undefined) return is("empty")
  const logged = loggedState(timeline.last)
  if (logged === "released") return logged
  return (yield* hasCloseRecord(archive, timeline.last)) ? is("closed") : logged
})

/** True if the newcomer may not replace the writer of `timeline.last`. It sends a request only if that is in doubt. */
export const isRefused = (archive: Archive, timeline: Timeline, newcomer: Newcomer) => {
  const refuses = (state: ArchiveState): boolean => refusedIn[newcomer].includes(state)
  return refuses(loggedState(timeline.last)) ? Effect.map(readState(archive, timeline), refuses) : Effect.succeed(false)
}

/** Names a database and its last log object, so that the name is void once that database has written or started again. */
export const databaseIdOf = ({ cluster, number }: LogHead): string => `${cluster}-${number}`

export const shellWord = (text: string): string => (/^[\w./:@+=,-]+$/.test(text) ? text : `"${text}"`)

export const declareDeadAdvice = ({ name }: Archive, last: LogHead): string =>
  `If that database is lost for good, run \`reefkv ctl backup declare-dead ${shellWord(name)} --database ${databaseIdOf(last)}\``

export const inUseText = (archive: Archive, last: LogHead): string => {
  const writer =
    last.holder === undefined ? "the database that writes to" : "a database with restoreIfEmpty or durable holds"
  return `${ARCHIVE_IN_USE}${writer} ${archive.name}${last.holder === undefined ? "" : ", and"} has not closed, so it may be running. Its last upload was at ${timeText(dateOf(last, last.to))}. Close that database, or name another archive for this one. ${declareDeadAdvice(archive, last)}`
}

/** How often the log is read again before a refusal. The log of a busy writer has grown each time. */
const rereadsMax = 2

/**
 * Fails with the code `archive-in-use` if the newcomer is refused. A missing close record proves nothing if the log has
 * grown since `timeline` was read, because the next writer deletes the record. The newer end decides then.
 */
export const checkNewcomer = Effect.fnUntraced(function* (archive: Archive, timeline: Timeline, newcomer: Newcomer) {
  let known = timeline
  for (let rereads = 0; yield* withArchiveRetries(isRefused(archive, known, newcomer)); rereads++) {
    const newest = rereads < rereadsMax ? yield* withArchiveRetries(readTimeline(archive)) : undefined
    if (newest === undefined || newest.last.sha256 === known.last.sha256) {
      return yield* new BackupError({ code: "archive-in-use", message: inUseText(archive, known.last) })
    }
    known = newest
  }
})
