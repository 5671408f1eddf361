/**
 * Creates and renames directories and files so that their names survive a power loss. A name is durable once its parent
 * directory has been synced.
 */
import {
  closeSync,
  existsSync,
  fstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  realpathSync,
  renameSync,
  rmdirSync,
  rmSync,
  statSync,
  writeFileSync
} from "node:fs"
import { dirname, resolve } from "node:path"
import { isDenied } from "./codeOf.ts"
import { inheritFolderRights, inheritRights, isRootsTool, keepRightsAsRoot } from "./ownership.ts"
import { syncData, syncDirectory, syncFile } from "./sync.ts"

/** Returns `path` and its parents as far as they do not exist, the innermost first. */
export const missingFolders = (path: string): ReadonlyArray<string> => {
  const missing: Array<string> = []
  for (let at = resolve(path); !existsSync(at) && at !== dirname(at); at = dirname(at)) missing.push(at)
  return missing
}

/**
 * Creates a directory and its missing parents, and syncs the parent of each new directory. An existing empty directory
 * is treated as new, because a script may have just created it. If a sync fails, the new directories are removed, so
 * that the next attempt creates them again. By default, only the owner can access a new directory. An existing
 * directory keeps its mode.
 */
export const makeDirectory = (path: string, mode = 0o700): void => {
  const missing = missingFolders(path)
  mkdirSync(path, { recursive: true, mode })
  const made = missing.length === 0 && readdirSync(path).length === 0 ? [resolve(path)] : missing
  try {
    for (const directory of made) syncParent(directory)
  } catch (cause) {
    for (const directory of missing) rmdirSync(directory)
    throw cause
  }
}

/**
 * Like `makeDirectory`, for the directory of a database. A tool that runs as root creates it for a service, so the new
 * folders inherit the access rights of their parent.
 */
export const makeDataDirectory = (path: string): void => {
  const missing = isRootsTool() ? missingFolders(path) : []
  makeDirectory(path)
  for (const folder of missing.toReversed()) inheritFolderRights(folder)
}

/**
 * Syncs the parent directory of `path`. The sync is skipped if the operating system or the runtime's permissions do not
 * let this process read the parent.
 */
const syncParent = (path: string): void => {
  try {
    syncDirectory(dirname(path))
  } catch (cause) {
    if (!isDenied(cause)) throw cause
  }
}

/**
 * Renames already synced files within one directory, and then syncs the directory once. After a power loss during the
 * call, any subset of the renames may have taken effect. If a rename or the sync fails, the files get their old names
 * back, because a later start would otherwise assume that the new names are durable.
 */
export const renameFiles = (renames: ReadonlyArray<readonly [from: string, to: string]>): void => {
  const [first] = renames
  if (first === undefined) return
  let renamed = 0
  try {
    for (const [from, to] of renames) {
      renameSync(from, to)
      renamed++
    }
    syncDirectory(dirname(first[1]))
  } catch (cause) {
    for (const [from, to] of renames.slice(0, renamed)) renameSync(to, from)
    throw cause
  }
}

/** `renameFiles` for one file. */
export const renameFile = (from: string, to: string): void => renameFiles([[from, to]])

const draftOf = (path: string): string => `${path}.creating`

/**
 * Writes small files in one directory. After a power loss each file is either complete or absent, and all files are
 * durable once the call returns. Without a `mode`, they inherit the access rights of the directory.
 */
export const writeWholeFiles = (
  files: ReadonlyArray<readonly [path: string, content: string]>,
  mode?: number
): void => {
  try {
    for (const [path, content] of files) writeSynced(draftOf(path), path, content, mode)
    renameFiles(files.map(([path]) => [draftOf(path), path]))
  } finally {
    for (const [path] of files) rmSync(draftOf(path), { force: true })
  }
}

/**
 * Writes a small file. After a power loss the file is either complete or absent, and it is durable once the call
 * returns. Without a `mode`, it inherits the access rights of its directory.
 */
export const writeWholeFile = (path: string, content: string, mode?: number): void =>
  writeWholeFiles([[path, content]], mode)

/**
 * Replaces a small file, so that it has the old or the new content after a failure or a power loss. `writeWholeFile`
 * would remove the file if its last sync failed.
 */
export const replaceWholeFile = (path: string, content: string): void => {
  const next = `${path}.next`
  try {
    writeSynced(draftOf(next), path, content, undefined)
    renameFile(draftOf(next), next)
  } finally {
    rmSync(draftOf(next), { force: true })
  }
  renameSync(next, path)
  syncDirectory(dirname(path))
}

const writeSynced = (path: string, finalPath: string, content: string, mode: number | undefined): void => {
  // Remove any temporary file that a crash has left, because it may have a different mode.
  rmSync(path, { force: true })
  const fd = openSync(path, "wx", mode ?? 0o600)
  try {
    if (mode === undefined) {
      inheritRights(fd, dirname(path))
      keepRightsAsRoot(fd, finalPath)
    }
    writeFileSync(fd, content)
    syncData(fd)
  } finally {
    closeSync(fd)
  }
}

/** Makes a command's output file durable. Does nothing if the path is a pipe or a device. */
export const syncOutput = (path: string): void => {
  if (!statSync(path).isFile()) return
  const file = realpathSync(path)
  syncFile(file)
  syncParent(file)
}

/**
 * Syncs standard output if it is redirected to a file. The parent directory is not synced, because the file's path is
 * unknown.
 */
export const syncStandardOutput = (): void => {
  if (fstatSync(1).isFile()) syncData(1)
}
