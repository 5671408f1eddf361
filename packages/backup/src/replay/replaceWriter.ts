/**
 * The steps by which an automatic restore replaces the archive's last writer (ownership/states.ts).
 *
 * The last step runs before the restore's journal is removed. A target that is refused late therefore stays half
 * restored, and serves no call. Each later start checks again, and continues to the archive's newest state.
 */
import { Clock, Effect } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { BackupError } from "../common/BackupError.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import type { Timeline } from "../log/Timeline.ts"
import { checkNewcomer } from "../ownership/states.ts"
import { randomId } from "../writer/joinArchive.ts"
import { LogAppender } from "../writer/LogAppender.ts"
import { claimOf, readMarks } from "../writer/marks.ts"
import { contentOf, planContinuation } from "../writer/takeover.ts"
import { WriterState } from "../writer/WriterState.ts"
import { requireLog } from "./chooseSource.ts"
import type { Source } from "./Source.ts"

/** Another database has written to the archive during the restore. The restore must check and continue again. */
export class OutdatedSource extends BackupError {}

/** Fails with the code `archive-in-use` unless the target may replace the writer of `timeline.last`. */
export const checkMayReplace = Effect.fnUntraced(function* (
  archive: Archive,
  timeline: Timeline,
  endpoint: BackupEndpoint
) {
  if (endpoint.noun === "database") return yield* checkNewcomer(archive, timeline, "container")
  // An interrupted attempt of this cluster may have created the last object.
  if (!(yield* readMarks(endpoint)).hasClaimed(timeline.last)) yield* checkNewcomer(archive, timeline, "cluster")
})

/**
 * Call it after the last write of an automatic restore. A cluster accepts writes without asking its archive, so it
 * creates the next log object here, which only one database can do. A container does that later, as a standby.
 */
export const replaceWriter = Effect.fnUntraced(function* (source: Source, endpoint: BackupEndpoint) {
  const { archive } = source
  if (endpoint.noun === "database" && source.timeline.last.holder !== undefined) return
  const { damage, timeline } = yield* requireLog(archive)
  yield* checkMayReplace(archive, timeline, endpoint)
  if (endpoint.noun === "database") return
  const { last } = timeline
  const outdated = new OutdatedSource({ message: `another database has written to ${archive.name} during the restore` })
  const isUnchanged = last.log === source.timeline.last.log && contentOf(timeline) === contentOf(source.timeline)
  if (damage !== undefined || !isUnchanged) return yield* outdated

  yield* endpoint.raiseTimestamps(last.to)
  const cleanTs = yield* endpoint.data.timestamp
  const start = yield* planContinuation(archive, timeline, endpoint.noun, cleanTs)
  const run = yield* randomId
  const state = new WriterState(archive.name, yield* Clock.Clock, { keepMs: 0 })
  const log = new LogAppender({ archive, endpoint, state }, run, timeline, last.to)
  const ts = yield* log.readTime()
  const created = start.type === "gap" ? log.skipTo(ts, start.reason) : log.append({ to: ts })
  // Remove a claim that has lost. The cluster would otherwise count as one that has written to this archive.
  const lose = Effect.andThen(endpoint.records.set(claimOf({ ...last, run }).name, undefined), outdated)
  yield* Effect.catchTag(created, "Fenced", () => lose)
})
