/**
 * The command `restore` for a manual backup:
 *
 *   checksums of all files ─▶ the target is empty ─▶ mark it as unfinished ─▶ write and compare ─▶ remove the mark
 *
 * Nothing is written before all checksums are right.
 */
import { join } from "node:path"
import { Effect } from "effect"
import { checkBase } from "../base/readBase.ts"
import { checkTarget, firstKeyOf, refuseUnlessEmpty, restoreBase } from "../base/restoreBase.ts"
import { BackupError } from "../common/BackupError.ts"
import { isFolder } from "../common/location.ts"
import type { BackupEndpoint, ShownProgress } from "../endpoint/BackupEndpoint.ts"
import { halfRestored, readRestoreMark, setRestoreMark } from "../endpoint/restoreMark.ts"
import { type Access, manualLocation, readBackup, withErrorsAt } from "./locations.ts"
import { journalInMark, openJournalFile, readJournalFile } from "./restoreJournal.ts"

export interface RestoreOptions {
  /** A folder, or `s3://bucket/prefix`. */
  readonly folder: string
  readonly access?: Access | undefined
  readonly jobs: number
  /** The folder for the journal. The default is the backup's folder. For a backup in S3 the target keeps the journal. */
  readonly progressDir?: string | undefined
  readonly progressOf: (label: string) => ShownProgress
}

const run = Effect.fnUntraced(function* <E, R>(
  openEndpoint: Effect.Effect<BackupEndpoint, E, R>,
  { access, folder, jobs, progressDir = isFolder(folder) ? folder : undefined, progressOf }: RestoreOptions
) {
  const base = yield* readBackup(folder, access)
  const [{ archive, manifest, sha256 }] = base
  yield* checkBase(base, progressOf("check  "))

  const endpoint = yield* openEndpoint
  const path = progressDir && join(progressDir, `restore-${endpoint.clusterId}.jsonl`)
  const plan = { backup: sha256, keyspace: endpoint.data.form.keyspace?.name ?? "" }
  // A user may have emptied the target after an interruption, and the finished parts are then gone.
  const hasKeys = (yield* firstKeyOf(endpoint)) !== undefined
  const inFile = path !== undefined && hasKeys ? yield* readJournalFile(path, plan) : undefined
  const found = yield* readRestoreMark(endpoint)
  const inMark = hasKeys && found?.manual?.sha256 === sha256 ? found.manual : undefined
  if (inMark === undefined && (inFile === undefined || found !== undefined)) {
    // Another restore that has written nothing can be replaced.
    yield* Effect.catchTag(refuseUnlessEmpty(endpoint), "BackupError", (error) =>
      found === undefined ? error : halfRestored(endpoint, found)
    )
  }
  yield* checkTarget(base, endpoint)
  yield* endpoint.raiseTimestamps(BigInt(manifest.timestamp))

  const mark = { from: archive.name, manual: inMark ?? { sha256, files: 0, items: 0 } }
  const file = path === undefined ? undefined : yield* openJournalFile(path, plan, inFile)
  const isMarked = yield* setRestoreMark(endpoint, mark)
  if (file === undefined && !isMarked) {
    return yield* new BackupError({
      message: `this ${endpoint.noun} cannot note the progress of a restore: name a folder for it with --progress-dir, or in a program with progressDir`
    })
  }
  const journal = file ?? journalInMark(endpoint, mark, manifest.files)
  const { keys, leftOut } = yield* restoreBase(base, endpoint, { journal, jobs, progress: progressOf("restore") })
  if (file !== undefined) yield* file.remove
  if (isMarked) yield* setRestoreMark(endpoint, undefined)
  return { folder, keys, left_out: leftOut }
})

/** `openEndpoint` runs after the files have been checked. */
export const restore = <E, R>(openEndpoint: Effect.Effect<BackupEndpoint, E, R>, options: RestoreOptions) =>
  Effect.flatMap(manualLocation(options.folder), (folder) =>
    withErrorsAt(folder, run(openEndpoint, { ...options, folder }))
  )
