/**
 * Handles the location of a manual backup, which is a folder or `s3://bucket/prefix`, and the reference from an
 * incremental backup to its predecessor.
 */
import { isAbsolute, posix, relative, resolve } from "node:path"
import { Effect } from "effect"
import { type Archive, ArchiveError } from "../archive/Archive.ts"
import { openArchive } from "../archive/openArchive.ts"
import type { ArchiveOptions } from "../archive/options.ts"
import { readBase } from "../base/readBase.ts"
import { BackupError, codeOf } from "../common/BackupError.ts"
import { basePrefix } from "../common/folders.ts"
import { absoluteLocation, isFolder, parseLocation } from "../common/location.ts"

/**
 * The encryption keys and the settings for S3. They apply to all backups of a chain. Omitted values are taken from the
 * environment.
 */
export type Access = Omit<ArchiveOptions, "location" | "outerPrefix">

/**
 * Parses a location by the rules for manual backups, which accept more than the rules for continuous backups. Restores
 * and verifications use it too, because they do not know yet which kind of backup they will find.
 */
export const manualLocation = (text: string) => Effect.fromResult(parseLocation(text, "manual"))

const bucketAndPath = (location: string) => {
  const [, bucket = "", path = ""] = /^(.*?:\/\/[^/]*)(.*)$/s.exec(location) ?? []
  return { bucket, path: posix.join("/", path) }
}

/**
 * Returns how the backup at `from` refers to the backup at `location`. The reference is a relative path if possible, so
 * that both backups can be moved together.
 */
export const nameFrom = (from: string, location: string): string => {
  if (isFolder(location)) return isFolder(from) ? relative(resolve(from), resolve(location)) : resolve(location)
  const [own, other] = [bucketAndPath(from), bucketAndPath(location)]
  return own.bucket === other.bucket ? posix.relative(own.path, other.path) : location
}

/** The reverse of `nameFrom`. */
export const locationFrom = (from: string, name: string): string => {
  if (!isFolder(name) || isAbsolute(name)) return name
  if (isFolder(from)) return resolve(from, name)
  const { bucket, path } = bucketAndPath(from)
  return bucket + posix.join(path, name)
}

/** A folder whose name is a number may be a base of a continuous backup, which can be read like a manual backup. */
export const openLocation = (location: string, access: Access | undefined) => {
  const timestamp = /[/\\](\d+)[/\\]*$/.exec(location)?.[1]
  return openArchive({ ...access, location, outerPrefix: timestamp && basePrefix(BigInt(timestamp)) }, process.env)
}

/** Returns a function that opens a folder of the archive as an archive of its own. */
export const folderOpener =
  ({ name }: Archive, access: Access | undefined) =>
  (folder: string) =>
    openLocation(`${name.replace(/\/$/, "")}/${folder}`, access)

/** Reads the manifests of the backup at the location, and of the earlier backups that it builds on. */
export const readBackup = (location: string, access: Access | undefined) =>
  Effect.flatMap(openLocation(absoluteLocation(location), access), (archive) =>
    readBase(archive, (from, name) => openLocation(locationFrom(from.name, name), access))
  )

/**
 * Converts the ArchiveErrors of `work` to BackupErrors. A server that does not answer gets the reason `unavailable`,
 * but a problem with a local folder, such as a full disk, does not.
 */
export const withErrorsAt = <A, E, R>(location: string, work: Effect.Effect<A, E, R>) =>
  Effect.mapError(work, (error) => {
    if (!(error instanceof ArchiveError)) return error as Exclude<E, ArchiveError>
    const isUnavailable = error.reason === "unreachable" && !isFolder(location)
    return new BackupError({
      code: codeOf(error),
      message: error.message,
      ...(isUnavailable && { reason: "unavailable" })
    })
  })
