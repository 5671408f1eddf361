/**
 * `manifest.json` in the folder of a backup: what was backed up, and a checksum of each file and of itself. It is written last, so a
 * folder without it holds no complete backup.
 */
import { createHash } from "node:crypto"
import { type Archive, createOrRecognize, readWhole } from "@reefkv/archive/internal"
import { apiVersions, physicalMsOf, textOfFile } from "@reefkv/wire"
import { Effect, Schema } from "effect"
import { BackupError } from "../common/BackupError.ts"
import { DataKind, Kind } from "../common/Kind.ts"
import { pathOf } from "./dataFile.ts"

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
  kind: DataKind,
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
  /** The folder of the backup before, relative to this one, or its whole location if there is no relative path. */
  folder: Schema.String,
  /** The checksum of its manifest. */
  sha256: Schema.String
})
export type Since = typeof Since.Type

export const Manifest = Schema.Struct({
  /** With 3 the files are compressed. A release that cannot read them then refuses the manifest, and reports no damage. */
  format: Schema.Literals([2, 3]),
  cluster: Schema.String,
  apiVersion: Schema.Literals(apiVersions),
  keyspace: Schema.optionalKey(Schema.String),
  /** All transactional data is as of this timestamp. */
  timestamp: Schema.String,
  /** How far that timestamp was ahead of the clock. Absent means 0. */
  leadMs: Schema.optionalKey(Schema.Int),
  /** An incremental backup has only what has changed since this one. */
  since: Schema.optionalKey(Since),
  /** What the source had and the backup does not. Each is a text that continues "Left out: ". */
  leftOut: Schema.optionalKey(Schema.Array(Schema.String)),
  /** In the order of `DataKind`, and then of their keys. */
  files: Schema.Array(FileEntry)
})
export type Manifest = typeof Manifest.Type

/** The date of a backup, in Unix milliseconds. */
export const dateOfBackup = ({ leadMs = 0, timestamp }: Manifest): number => physicalMsOf(BigInt(timestamp)) - leadMs

/** Earlier releases know only two kinds in `files`. The other files have a list of their own, which those releases ignore. */
const Stored = Schema.Struct({ ...Manifest.fields, moreFiles: Schema.optionalKey(Schema.Array(FileEntry)) })
const Sealed = Schema.Struct({ sha256: Schema.String, backup: Schema.Unknown })

export const manifestName = "manifest.json"

export const sha256Of = (text: string): string => createHash("sha256").update(text).digest("hex")

export interface Layer {
  readonly archive: Archive
  readonly manifest: Manifest
  readonly sha256: string
}

/** Undefined if the archive has no manifest. */
export const readManifest = Effect.fnUntraced(function* (archive: Archive) {
  const bytes = yield* readWhole(archive, manifestName)
  if (bytes === undefined) return undefined
  const path = pathOf(archive, manifestName)
  const damaged = (why: string) =>
    new BackupError({ code: "damaged", message: `${path} is damaged; nothing was written. ${why}` })
  const { backup, sha256 } = yield* Effect.try(() => textOfFile(bytes)).pipe(
    Effect.flatMap(Schema.decodeUnknownEffect(Schema.fromJsonString(Sealed))),
    Effect.mapError(() => damaged("It is not JSON with the fields sha256 and backup"))
  )
  if (sha256Of(JSON.stringify(backup)) !== sha256)
    return yield* damaged("It does not match its checksum: a value or the order of its fields was changed")
  const { moreFiles = [], ...manifest } = yield* Schema.decodeUnknownEffect(Stored)(backup).pipe(
    Effect.mapError(
      (error) => new BackupError({ code: "unusable", message: `${path} has an unsupported version: ${error.message}` })
    )
  )
  const layer: Layer = { archive, manifest: { ...manifest, files: [...manifest.files, ...moreFiles] }, sha256 }
  return layer
})

export const writeManifest = Effect.fnUntraced(function* (archive: Archive, manifest: Manifest) {
  const isUsual = ({ kind }: FileEntry) => Schema.is(Kind)(kind)
  const moreFiles = manifest.files.filter((file) => !isUsual(file))
  const backup = { ...manifest, files: manifest.files.filter(isUsual), ...(moreFiles.length > 0 && { moreFiles }) }
  const layer: Layer = { archive, manifest, sha256: sha256Of(JSON.stringify(backup)) }
  const text = `${JSON.stringify({ sha256: layer.sha256, backup }, null, 1)}\n`
  if ((yield* createOrRecognize(archive, manifestName, Buffer.from(text))) === "own") return layer
  // A second writer may have finished the same plan.
  const present = yield* readManifest(archive)
  if (present?.manifest.timestamp === manifest.timestamp) return present
  return yield* new BackupError({ message: `another backup has written ${pathOf(archive, manifestName)}` })
})
