/** Finds a backup and the earlier backups that it builds on, and checks their files. */

import { Effect } from "effect"
import type { Archive, ArchiveError } from "../archive/Archive.ts"
import { BackupError } from "../common/BackupError.ts"
import { plural } from "../common/units.ts"
import type { ShownProgress } from "../endpoint/BackupEndpoint.ts"
import { withArchiveRetries } from "./BaseError.ts"
import { checkDataFile, missingText, pathOf } from "./dataFile.ts"
import { type FileEntry, type Layer, manifestName, readManifest } from "./Manifest.ts"

/** A backup and the earlier backups that it builds on, the newest first. */
export type Base = readonly [Layer, ...Array<Layer>]

/** Opens the archive that a manifest of `from` names in its field `since`. */
export type OpenEarlier = (from: Archive, folder: string) => Effect.Effect<Archive, ArchiveError | BackupError>

/** The maximum length of a chain of incremental backups. */
const layersMax = 1_000
/** The maximum number of files that are checked concurrently. */
const checksMax = 4

const noEarlier: OpenEarlier = ({ name }) =>
  new BackupError({ code: "unusable", message: `${name} is not a full backup` })

const readLayer = Effect.fnUntraced(function* (archive: Archive) {
  const layer = yield* withArchiveRetries(readManifest(archive))
  if (layer !== undefined) return layer
  return yield* new BackupError({
    code: "unusable",
    message: `${archive.name} has no ${manifestName}: it holds no backup, or one that is not complete`
  })
})

export const readBase = Effect.fnUntraced(function* (
  archive: Archive,
  openEarlier: OpenEarlier = noEarlier
): Effect.fn.Return<Base, ArchiveError | BackupError> {
  let last = yield* readLayer(archive)
  const layers: [Layer, ...Array<Layer>] = [last]
  for (let { since } = last.manifest; since !== undefined; { since } = last.manifest) {
    const layer: Layer = yield* readLayer(yield* openEarlier(last.archive, since.folder))
    if (layer.sha256 !== since.sha256) {
      return yield* new BackupError({
        code: "unusable",
        message: `${last.archive.name} is based on a different backup from the one that is now in ${layer.archive.name}`
      })
    }
    if (layers.length === layersMax) {
      return yield* new BackupError({ code: "unusable", message: `more than ${layersMax} backups in a row` })
    }
    layers.push(layer)
    last = layer
  }
  return layers
})

/** The same backup with only some of its files. */
export const withFiles = ([layer, ...earlier]: Base, isWanted: (file: FileEntry) => boolean): Base => [
  { ...layer, manifest: { ...layer.manifest, files: layer.manifest.files.filter(isWanted) } },
  ...earlier
]

/**
 * Leaves out the newest backup's files that have no keys. A restore need not read them, because the manifest already
 * says that they are empty.
 */
export const neededFiles = (base: Base): Base => withFiles(base, ({ items }) => items > 0)

/** Reads all files, and returns a message for each one that is damaged or absent. */
export const findDamagedFiles = Effect.fnUntraced(function* (base: Base, progress?: ShownProgress) {
  const files = base.flatMap(({ archive, manifest }) => manifest.files.map((file) => ({ archive, file })))
  let done = 0
  const problemsOf = Effect.fnUntraced(function* ({ archive, file }: (typeof files)[number]) {
    const problems = yield* withArchiveRetries(checkDataFile(archive, file.name, file)).pipe(
      Effect.map((found) => {
        if (found === "intact") return []
        return [found === "missing" ? missingText(archive, file.name) : `${pathOf(archive, file.name)} is damaged`]
      }),
      Effect.catchIf(
        ({ reason }) => reason === "damaged",
        ({ message }) => Effect.succeed([message])
      )
    )
    progress?.show(++done, files.length, `${done} of ${plural(files.length, "file")}`)
    return problems
  })
  return yield* Effect.forEach(files, problemsOf, { concurrency: checksMax }).pipe(
    Effect.map((all) => all.flat()),
    Effect.ensuring(Effect.sync(() => progress?.end()))
  )
})

/**
 * Makes one error from several messages. Each line after the first is indented to align with the text after "error: ".
 */
export const damageError = (lines: ReadonlyArray<string>): BackupError =>
  new BackupError({ code: "damaged", message: lines.join("\n       ") })

/**
 * Verifies all files before a restore writes anything. Fails with the names of the files that are damaged or missing.
 */
export const checkBase = Effect.fnUntraced(function* (base: Base, progress?: ShownProgress) {
  const problems = yield* findDamagedFiles(base, progress)
  if (problems.length > 0) return yield* damageError([...problems, "Nothing was written."])
})
