/** Where a manual backup is, a folder or `s3://bucket/prefix`, and how it names the backup that it builds on. */
import { isAbsolute, posix, relative, resolve } from "node:path"
import { ArchiveError, type ArchiveOptions, openArchive } from "@reefkv/archive/internal"
import { Effect } from "effect"
import { readBase } from "../base/readBase.ts"
import { BackupError, codeOf } from "../common/BackupError.ts"
import { absoluteLocation, isFolder, parseLocation } from "../common/location.ts"

/** The keys and the access to S3. They apply to all backups of a chain. What is absent comes from the environment. */
export type Access = Omit<ArchiveOptions, "location">

/** A restore and a verification do not know yet which kind of backup they will find, so they use this wider rule too. */
export const manualLocation = (text: string) => Effect.fromResult(parseLocation(text, "manual"))

const bucketAndPath = (location: string) => {
  const [, bucket = "", path = ""] = /^(.*?:\/\/[^/]*)(.*)$/s.exec(location) ?? []
  return { bucket, path: posix.join("/", path) }
}

/** A relative path if there is one, so that both backups can be moved together. */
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

export const openLocation = (location: string, access: Access | undefined) =>
  openArchive({ ...access, location }, process.env)

/** The backup at the location, and those that it builds on. */
export const readBackup = (location: string, access: Access | undefined) =>
  Effect.flatMap(openLocation(absoluteLocation(location), access), (archive) =>
    readBase(archive, (from, name) => openLocation(locationFrom(from.name, name), access))
  )

/** Reports the errors of the archive as those of the backup. A server that does not answer is `unavailable`; a full disk is not. */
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
