/**
 * Reads the location of a backup as a user has written it. Every option, setting and command uses this rule. A mistyped URL must
 * not become a folder: the backup would look well, and would be lost with the machine.
 */
import { existsSync } from "node:fs"
import { join, resolve, sep } from "node:path"
import { fileURLToPath } from "node:url"
import { expandHome } from "@reefkv/disk/internal"
import { Result } from "effect"
import { BackupError } from "./BackupError.ts"

/** `path.join` turns "s3://" into "s3:/". That is a mistake which the archive reports, and no folder. */
export const isFolder = (location: string): boolean => !/^\s*[a-z][a-z0-9+]{1,15}:\//i.test(location)

/** The archive checks the rest of such a URL. */
const isUrl = (text: string): boolean => /^\s*[a-z][a-z0-9+]{1,15}:\/\//i.test(text)

/** For example `s3:/bucket`, `s3//bucket`, `/app/s3:/bucket`, or a URL in quotes. A single letter is a drive of Windows. */
const mistypedUrl = /(^|[/\\])["'\s]*s3:|^["'\s]*s3;?\/\/|(?<!^[a-z]):\/\//i

/**
 * For example `minio:9000/bucket` or `user@host:backups`. Manual backups accept these, because their folders often have a time in
 * the name.
 */
const otherMachine = /^[^/\\]{2,}?:/

/** A refusal does not repeat the text, which can contain credentials. */
const refuse = (problem: string) => Result.fail(new BackupError({ message: `the location of the backup ${problem}` }))

/** Returns a URL or the path of a folder, which can be relative. A folder that exists is always accepted. */
export const parseLocation = (text: string, kind: "manual" | "continuous"): Result.Result<string, BackupError> => {
  if (/^file:\//i.test(text)) {
    return Result.orElse(
      Result.try(() => fileURLToPath(text)),
      () => refuse("is a file: URL that does not name a folder of this machine")
    )
  }
  if (isUrl(text)) return Result.succeed(text)
  const path = expandHome(text)
  if (existsSync(path)) return Result.succeed(isFolder(path) ? path : resolve(path))
  if (mistypedUrl.test(path) || (kind === "continuous" && otherMachine.test(path))) {
    return refuse("looks like a mistyped URL. Write s3://bucket/prefix. If you mean a folder, create it first")
  }
  if (kind === "continuous" && /^(~|\$\{?\w+\}?[/\\])/.test(path)) {
    return refuse("begins with ~name or a variable that the shell did not expand. Use the full path of the folder")
  }
  return Result.succeed(path)
}

/** A folder must stay the same if the program changes its working directory. */
export const absoluteLocation = (location: string): string =>
  isFolder(location) && location !== "" ? resolve(location) : location

/** The absolute location of a continuous backup. `directory` is that of the database, if this process knows it. */
export const continuousLocation = (text: string, directory?: string): Result.Result<string, BackupError> =>
  Result.flatMap(Result.map(parseLocation(text, "continuous"), absoluteLocation), (location) =>
    directory !== undefined && join(location, sep).startsWith(join(resolve(directory), sep))
      ? Result.fail(
          new BackupError({ message: `${location} is inside the database's directory, and would be lost with it` })
        )
      : Result.succeed(location)
  )
