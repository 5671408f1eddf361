/** Records the close of a database that cannot record it, because it is lost. It needs only the archive. */
import { Effect } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { withArchiveRetries } from "../base/BaseError.ts"
import { BackupError } from "../common/BackupError.ts"
import { dateOf } from "../log/calendar.ts"
import { findLastNumber } from "../log/readLog.ts"
import { timeText } from "../log/Timeline.ts"
import { recordClose } from "../ownership/closeRecord.ts"
import { databaseIdOf, readState } from "../ownership/states.ts"
import { requireLog } from "../replay/chooseSource.ts"
import { toBackupError } from "../replay/Source.ts"

/**
 * `id` comes from the refusal of a newcomer. Fails unless it still names the end of the log. No error names the present
 * id, because a log that has grown shows that a database is alive.
 */
export const declareDead = Effect.fnUntraced(function* (archive: Archive, id: string) {
  const refuse = (why: string) => new BackupError({ message: `no database was declared dead, because ${why}` })
  const [, cluster, number] = /^(\d+)-(\d+)$/.exec(id) ?? []
  if (cluster === undefined) {
    return yield* refuse(`${JSON.stringify(id)} is not the id of a database. Copy the command from the refusal`)
  }
  const { damage, timeline } = yield* requireLog(archive)
  if (damage !== undefined) return yield* refuse(`${damage}. Restore an earlier time with \`reefkv ctl restore\``)
  const { last } = timeline
  const dateMs = dateOf(last, last.to)
  const isAlive = (when: string) =>
    refuse(`that database has written to ${archive.name} ${when}, so it may be running. Find it, and close it`)
  if (last.cluster === cluster && last.number > Number(number)) return yield* isAlive(`again at ${timeText(dateMs)}`)
  if (databaseIdOf(last) !== id) return yield* refuse(`${id} is not the last writer of ${archive.name}`)
  const state = yield* withArchiveRetries(readState(archive, timeline))
  const wasClosed = state === "closed" || state === "released"
  if (!wasClosed) yield* withArchiveRetries(recordClose(archive, last))
  if ((yield* withArchiveRetries(findLastNumber(archive, last.number))) !== undefined) {
    return yield* refuse(`a database has just written to ${archive.name}`)
  }
  return { dateMs, wasClosed }
}, Effect.mapError(toBackupError))
