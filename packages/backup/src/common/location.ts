/**
 * Parses the location of a backup as a user has written it, for every option, setting and command. A mistyped URL must
 * not be taken for a local folder: the backup would seem to work, but would be lost with the machine.
 */
import { existsSync } from "node:fs"
import { join, resolve, sep } from "node:path"
import { fileURLToPath } from "node:url"
import { expandHome } from "@reefkv/base"
import { Result } from "effect"
import { BackupError } from "./BackupError.ts"

/**
 * True unless the location begins like a URL. A single slash after the scheme counts as a URL too, because `path.join`
 * turns "s3://" into "s3:/". The archive then reports that mistake.
 */
export const isFolder = (location: string): boolean => !/^\s*[a-z][a-z0-9+]{1,15}:\//i.test(location)

/** True if the text begins with a scheme and "://". The archive validates the rest of the URL. */
const isUrl = (text: string): boolean => /^\s*[a-z][a-z0-9+]{1,15}:\/\//i.test(text)

/**
 * Matches mistyped URLs such as `s3:/bucket`, `s3//bucket`, `/app/s3:/bucket`, or a URL in quotes. A single letter
 * before the colon is not matched, because it is a Windows drive.
 */
const mistypedUrl = /(^|[/\\])["'\s]*s3:|^["'\s]*s3;?\/\/|(?<!^[a-z]):\/\//i

/**
 * Matches locations that seem to be on another machine, such as `minio:9000/bucket` or `user@host:backups`. Only
 * continuous backups refuse them, because the folders of manual backups often have a time with a colon in their name.
 */
const otherMachine = /^[^/\\]{2,}?:/

/** Makes the error for a bad location. It does not quote the location, which can contain credentials. */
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

/**
 * Resolves a relative folder, so that it stays the same if the program changes its working directory. URLs are
 * unchanged.
 */
export const absoluteLocation = (location: string): string =>
  isFolder(location) && location !== "" ? resolve(location) : location

/**
 * Returns the absolute location of a continuous backup. `directory` is the database's directory, if this process knows
 * it. A location inside that directory is refused.
 */
export const continuousLocation = (text: string, directory?: string): Result.Result<string, BackupError> =>
  Result.flatMap(Result.map(parseLocation(text, "continuous"), absoluteLocation), (location) =>
    directory !== undefined && join(location, sep).startsWith(join(resolve(directory), sep))
      ? Result.fail(
          new BackupError({ message: `${location} is inside the database's directory, and would be lost with it` })
        )
      : Result.succeed(location)
  )
