/**
 * `status` with `--data`: shows the damage and the continuous backups of a directory. It reads the report files and
 * does not open the store.
 */
import { existsSync } from "node:fs"
import { join } from "node:path"
import { mayBeFailedRead } from "@reefkv/base"
import { backupAsOf, findBackupProblem, messageOf } from "@reefkv/wire"
import { Clock, Effect } from "effect"
import { CtlError } from "../CtlError.ts"

export const directoryHealth = Effect.fnUntraced(function* (directory: string) {
  if (!existsSync(join(directory, "store"))) {
    return yield* new CtlError({ message: `${directory} is not the directory of an embedded database` })
  }
  const { readReports } = yield* Effect.promise(() => import("@reefkv/backup/reports"))
  const { readDamageNotes } = yield* Effect.promise(() => import("@reefkv/embedded"))
  const nowMs = yield* Clock.currentTimeMillis
  const { backups, notes } = yield* Effect.try({
    try: () => ({
      backups: readReports(directory).map((report) => backupAsOf(report, nowMs)),
      notes: readDamageNotes(directory)
    }),
    catch: (error) => new CtlError({ message: messageOf(error) })
  })
  const damage = notes.map(({ message, path }) => ({
    kind: "damaged-replica" as const,
    text: message,
    advice: `Check the disk. This report stays until ${mayBeFailedRead(message) ? "the database passes a check at its next start, or " : ""}you delete the file ${path}.`
  }))
  const problems = [...damage, ...backups.flatMap((report) => findBackupProblem(report, "directory") ?? [])].map(
    (problem) => ({ ...problem, severity: "warning" as const, store_ids: [], region_ids: [] })
  )
  return { is_well: damage.length === 0 && problems.every(({ kind }) => kind !== "backup-stands"), problems, backups }
})
