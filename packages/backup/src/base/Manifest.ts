/**
 * `manifest.json` in the folder of a backup: what was backed up, and a checksum of each file and of itself. It is written last, so a
 * folder without it holds no complete backup.
 */
import { createHash } from "node:crypto"
import { readFile } from "node:fs/promises"
import { join, resolve } from "node:path"
import { writeWholeFile } from "@reefkv/disk"
import { apiVersions, textOfFile } from "@reefkv/wire"
import { Effect, Schema } from "effect"
import { BackupError } from "../common/BackupError.ts"
import { Kind } from "../common/Kind.ts"
import { isIntact, onFile, syncFolder } from "./dataFile.ts"

/** How much of a region's log the file has: for the next incremental backup. */
const Mark = Schema.Struct({
  region: Schema.Int,
  version: Schema.Int,
  confVer: Schema.Int,
  index: Schema.Int,
  hasNewer: Schema.Boolean
})
export type Mark = typeof Mark.Type

export const FileEntry = Schema.Struct({
  name: Schema.String,
  kind: Kind,
  /** `[start, end)` in hex; an empty end is the end of all keys. */
  start: Schema.String,
  end: Schema.String,
  /** With those that are deleted, in an incremental backup. */
  items: Schema.Int,
  bytes: Schema.Int,
  crc32: Schema.Int,
  /** Absent if the range was in several regions. */
  mark: Schema.optionalKey(Mark)
})
export type FileEntry = typeof FileEntry.Type

const Since = Schema.Struct({
  /** The folder of the backup before, relative to this one. */
  folder: Schema.String,
  /** The checksum of its manifest. */
  sha256: Schema.String
})
export type Since = typeof Since.Type

export const Manifest = Schema.Struct({
  format: Schema.Literal(2),
  cluster: Schema.String,
  apiVersion: Schema.Literals(apiVersions),
  keyspace: Schema.optionalKey(Schema.String),
  /** All transactional data is as of this timestamp. */
  timestamp: Schema.String,
  /** An incremental backup has only what has changed since this one. */
  since: Schema.optionalKey(Since),
  /** In the order of `Kind`, and then of their keys. */
  files: Schema.Array(FileEntry)
})
export type Manifest = typeof Manifest.Type

const Sealed = Schema.Struct({ sha256: Schema.String, backup: Schema.Unknown })

const manifestName = "manifest.json"
/** The most backups that build on each other. */
const layersMax = 1_000

export const sha256Of = (text: string): string => createHash("sha256").update(text).digest("hex")

export const writeManifest = Effect.fnUntraced(function* (folder: string, manifest: Manifest) {
  const path = join(folder, manifestName)
  const sha256 = sha256Of(JSON.stringify(manifest))
  // A manifest must not outlive the names of its files.
  yield* syncFolder(folder)
  const text = `${JSON.stringify({ sha256, backup: manifest }, null, 1)}\n`
  yield* onFile(path, async () => writeWholeFile(path, text))
  return sha256
})

export interface Layer {
  readonly folder: string
  readonly manifest: Manifest
  readonly sha256: string
}

const readLayer = Effect.fnUntraced(function* (folder: string) {
  const path = join(folder, manifestName)
  const text = yield* onFile(path, async () => textOfFile(await readFile(path))).pipe(
    Effect.mapError(({ message }) =>
      message.includes("ENOENT")
        ? new BackupError({
            message: `${folder} has no ${manifestName}: it holds no backup, or one that is not complete`
          })
        : new BackupError({ message })
    )
  )
  const damaged = (why: string) => new BackupError({ message: `${path} is damaged; nothing was written. ${why}` })
  const { backup, sha256 } = yield* Schema.decodeUnknownEffect(Schema.fromJsonString(Sealed))(text).pipe(
    Effect.mapError(() => damaged("It is not JSON with the fields sha256 and backup"))
  )
  if (sha256Of(JSON.stringify(backup)) !== sha256)
    return yield* damaged("It does not fit its checksum: a value or the order of its fields was changed")
  const manifest = yield* Schema.decodeUnknownEffect(Manifest)(backup).pipe(
    Effect.mapError((error) => new BackupError({ message: `${path} is of another version: ${error.message}` }))
  )
  const layer: Layer = { folder, manifest, sha256 }
  return layer
})

/** The backup in the folder and those that it builds on, the newest first. */
export const readLayers = Effect.fnUntraced(function* (folder: string) {
  const layers: Array<Layer> = [yield* readLayer(folder)]
  for (let since = layers[0]?.manifest.since; since !== undefined; since = layers.at(-1)?.manifest.since) {
    const last = layers.at(-1)?.folder ?? folder
    const layer = yield* readLayer(resolve(last, since.folder))
    if (layer.sha256 !== since.sha256) {
      return yield* new BackupError({
        message: `${last} builds on another backup than the one that is now in ${layer.folder}`
      })
    }
    if (layers.length === layersMax)
      return yield* new BackupError({ message: `more than ${layersMax} backups in a row` })
    layers.push(layer)
  }
  return layers
})

/** Fails with the names of the files that are damaged or absent. */
export const checkFiles = Effect.fnUntraced(function* (
  layers: ReadonlyArray<Layer>,
  onFileDone: (done: number, total: number) => void
) {
  const files = layers.flatMap(({ folder, manifest }) =>
    manifest.files.map((file) => ({ path: join(folder, file.name), file }))
  )
  const damaged: Array<string> = []
  for (const [index, { file, path }] of files.entries()) {
    const found = yield* Effect.result(isIntact(path, file))
    if (found._tag === "Failure") damaged.push(found.failure.message)
    else if (!found.success) damaged.push(`${path} is damaged`)
    onFileDone(index + 1, files.length)
  }
  if (damaged.length > 0)
    return yield* new BackupError({ message: `${damaged.join("\n       ")}\n       Nothing was written.` })
})
