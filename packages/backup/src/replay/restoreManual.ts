/**
 * The command `restore` for a manual backup:
 *
 *   checksums of all files ─▶ the target is empty ─▶ journal ─▶ base ─▶ remove the journal
 *
 * Nothing is written before all checksums are right.
 */
import { existsSync } from "node:fs"
import { join, resolve } from "node:path"
import { makeToolClient } from "@reefkv/embedded"
import { hasDatabase, openStage } from "@reefkv/embedded/tools"
import { Effect } from "effect"
import { type Base, checkBase } from "../base/readBase.ts"
import { checkTarget, firstKeyOf, hasRawKeys, type RestoredPart, refuseUnlessEmpty } from "../base/restoreBase.ts"
import { isFolder } from "../common/location.ts"
import type { BackupEndpoint, ShownProgress } from "../endpoint/BackupEndpoint.ts"
import { embeddedEndpoint } from "../endpoint/embeddedEndpoint.ts"
import { markHistoryStart } from "../endpoint/historyStart.ts"
import { halfRestored } from "../endpoint/restoreMark.ts"
import { type Access, manualLocation, readBackup, withErrorsAt } from "../manual/locations.ts"
import { openDownloads } from "./Downloads.ts"
import { finishedFirst, inStage } from "./inStage.ts"
import { fenced, restoreRestOfBase, stillValid, withFencedRecords } from "./journaledBase.ts"
import { openJournalFile, readJournalFile } from "./progressFile.ts"
import { findJournal, type Journal, manualJournal, openJournal, withPosition } from "./RestoreJournal.ts"

export interface RestoreOptions {
  /** A folder, or `s3://bucket/prefix`. */
  readonly folder: string
  readonly access?: Access | undefined
  readonly jobs: number
  /** The folder of a progress file, which early releases have written instead of a record of the target. */
  readonly progressDir?: string | undefined
  readonly progressOf: (label: string, step: "check-base" | "base") => ShownProgress
}

const readChecked = Effect.fnUntraced(function* ({ access, folder, progressOf }: RestoreOptions) {
  const downloads = yield* openDownloads
  const [newest, ...earlier] = yield* readBackup(folder, access)
  const once = (layer: Base[number]) => ({ ...layer, archive: downloads.of(layer.archive) })
  const base: Base = [once(newest), ...earlier.map(once)]
  yield* checkBase(base, progressOf("check  ", "check-base"))
  return base
})

const withParts = (journal: Journal, [{ manifest }]: Base, parts: ReadonlyArray<RestoredPart>): Journal => {
  const itemsOf = new Map(parts.map(({ items, name }) => [name, items]))
  let { files, otherKeys } = journal
  for (const [position, { name }] of manifest.files.entries()) {
    const items = itemsOf.get(name)
    if (items === undefined || files.some(([first, end]) => first <= position && position < end)) continue
    files = withPosition(files, position)
    otherKeys += items
  }
  return { ...journal, files, otherKeys }
}

const fill = Effect.fnUntraced(function* (base: Base, target: BackupEndpoint, options: RestoreOptions) {
  const { folder, jobs, progressOf } = options
  const [{ archive, manifest, sha256 }] = base
  const found = yield* findJournal(target)
  const own = found.journal?.manual?.sha256 === sha256 ? found.journal : undefined
  const recorded = yield* stillValid(target, own)
  const progressDir = options.progressDir ?? (isFolder(folder) ? folder : undefined)
  const path = progressDir && join(progressDir, `restore-${target.clusterId}.jsonl`)
  const plan = { backup: sha256, keyspace: target.data.form.keyspace?.name ?? "" }
  const hasKeys = target.loader === undefined && (yield* firstKeyOf(target)) !== undefined
  const isOfOther = found.from !== undefined && own === undefined
  // Look for a progress file even without `progressDir`, because earlier releases wrote it for every restore from a
  // folder. The target's own record comes first, because the file is ahead of a target that was put back.
  const needsFile = hasKeys && !isOfOther && recorded === undefined
  const inFile = path !== undefined && needsFile ? yield* readJournalFile(path, plan) : undefined
  // A target with keys is accepted only to resume this restore. Without keys, another unfinished restore is simply
  // replaced.
  if (hasKeys && recorded === undefined && inFile === undefined) {
    yield* found.from === undefined ? refuseUnlessEmpty(target) : halfRestored(target, { from: found.from })
  }
  yield* checkTarget(base, target)
  yield* target.raiseTimestamps(BigInt(manifest.timestamp))

  const begun = recorded ?? manualJournal(archive.name, { sha256, files: 0, items: 0 })
  const first = withParts({ ...begun, from: archive.name }, base, inFile ?? [])
  const openFile = path === undefined ? Effect.undefined : openJournalFile(path, plan, inFile)
  // Also open a progress file that merely exists. If it is left from an attempt whose target was emptied, it must be
  // replaced, or the next attempt would trust it.
  const usesFile = options.progressDir !== undefined || (path !== undefined && existsSync(path))
  const file = usesFile ? yield* openFile : undefined
  const journal = yield* openJournal(target, found, first, hasRawKeys(base), hasKeys || found.from !== undefined)
  const steps = { jobs, progress: progressOf("restore", "base"), onPart: file?.add }
  const leftOut = yield* restoreRestOfBase(base, fenced(target, journal), journal, steps)
  yield* markHistoryStart(withFencedRecords(target, journal))
  if (file !== undefined) yield* file.remove
  yield* journal.remove
  return { folder, keys: journal.current().otherKeys, left_out: leftOut }
}, Effect.scoped)

const withChecked = Effect.fnUntraced(function* <A, E, R>(
  given: RestoreOptions,
  use: (base: Base, options: RestoreOptions) => Effect.Effect<A, E, R>
) {
  const options = { ...given, folder: yield* manualLocation(given.folder) }
  return yield* withErrorsAt(
    options.folder,
    Effect.flatMap(readChecked(options), (base) => use(base, options))
  )
})

/** Restores a manual backup. `openEndpoint` connects to the target, and runs only after the files have been checked. */
export const restore = <E, R>(openEndpoint: Effect.Effect<BackupEndpoint, E, R>, given: RestoreOptions) =>
  withChecked(given, (base, options) => Effect.flatMap(openEndpoint, (target) => fill(base, target, options)))

/**
 * Restores a manual backup into a directory. If the directory already has a database, that database must be empty, and
 * is restored in place.
 */
export const restoreManualDirectory = (path: string, given: RestoreOptions, onWait: () => void) =>
  withChecked(
    given,
    Effect.fnUntraced(function* (base, options) {
      const directory = resolve(path)
      if (yield* hasDatabase(directory)) {
        const clients = yield* makeToolClient(directory)
        return yield* fill(base, yield* embeddedEndpoint(clients, clients.embedded), options)
      }
      const stage = (yield* openStage(directory, onWait)) ?? (yield* finishedFirst(directory))
      return yield* inStage(stage, {
        begin: Effect.succeed(base),
        resume: (target, { from = "", journal }) =>
          journal?.manual?.sha256 === base[0].sha256 ? Effect.succeed(base) : halfRestored(target, { from }),
        run: (_, target) => fill(base, target, options)
      })
    })
  )
