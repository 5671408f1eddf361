/** From what a user writes to an archive. */
import { Effect } from "effect"
import { type Archive, ArchiveError } from "./Archive.ts"
import { makeFolderArchive } from "./folder/folderArchive.ts"

export interface S3Options {
  readonly endpoint?: string | undefined
  readonly region?: string | undefined
  readonly accessKeyId?: string | undefined
  readonly secretAccessKey?: string | undefined
  readonly sessionToken?: string | undefined
}

export interface ArchiveOptions {
  /** A folder, or `s3://bucket/prefix`. */
  readonly location: string
  readonly key?: string | Uint8Array | undefined
  readonly oldKeys?: ReadonlyArray<string | Uint8Array> | undefined
  readonly s3?: S3Options | undefined
}

export type Environment = Readonly<Record<string, string | undefined>>

/** Checks the options, and sends no request. */
export const openArchive = (options: ArchiveOptions, environment: Environment): Effect.Effect<Archive, ArchiveError> =>
  options.location.includes("://") || (options.key ?? environment["REEFKV_BACKUP_KEY"]) !== undefined
    ? Effect.fail(new ArchiveError({ reason: "unsupported", message: "An archive must be a folder without a key" }))
    : Effect.sync(() => makeFolderArchive(options.location))
