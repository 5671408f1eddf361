/** New directories and files whose names survive a power loss. A name is durable when the directory that has it is synced. */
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
import { inheritRights } from "./ownership.ts"
import { syncData, syncDirectory, syncFile } from "./sync.ts"

/**
 * Creates a directory and its missing parents, and syncs the parent of each. An empty directory counts as new: a script may have
 * made it a moment ago. If a sync fails, the new directories are removed, so that the next attempt writes their names again.
 * By default a new directory is for its user alone. One that exists keeps its mode.
 */
export const makeDirectory = (path: string, mode = 0o700): void => {
  const missing: Array<string> = []
  for (let at = resolve(path); !existsSync(at) && at !== dirname(at); at = dirname(at)) missing.push(at)
  mkdirSync(path, { recursive: true, mode })
  const made = missing.length === 0 && readdirSync(path).length === 0 ? [resolve(path)] : missing
  try {
    for (const directory of made) syncParent(directory)
  } catch (cause) {
    for (const directory of missing) rmdirSync(directory)
    throw cause
  }
}

/** A parent that the system or the runtime's permissions do not let this process read cannot be synced. */
const syncParent = (path: string): void => {
  try {
    syncDirectory(dirname(path))
  } catch (cause) {
    if (!isDenied(cause)) throw cause
  }
}

/**
 * Gives synced files of one directory their names, with one sync. A power loss before the return can leave any of the new names. If
 * they cannot be made durable, the files get their old names back: a later start would take their presence as proof.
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

/**
 * Writes small files of one directory. After a power loss each is whole or absent, and after the return all are there. Without a `mode`
 * they take the rights of their directory.
 */
export const writeWholeFiles = (
  files: ReadonlyArray<readonly [path: string, content: string]>,
  mode?: number
): void => {
  const draftOf = (path: string): string => `${path}.creating`
  try {
    for (const [path, content] of files) writeSynced(draftOf(path), content, mode)
    renameFiles(files.map(([path]) => [draftOf(path), path]))
  } finally {
    for (const [path] of files) rmSync(draftOf(path), { force: true })
  }
}

/**
 * Writes a small file. After a power loss it is whole or absent, and after the return it is there.
 * Without a `mode` it takes the rights of its directory.
 */
export const writeWholeFile = (path: string, content: string, mode?: number): void =>
  writeWholeFiles([[path, content]], mode)

const writeSynced = (path: string, content: string, mode: number | undefined): void => {
  // One that a crash has left may have another mode.
  rmSync(path, { force: true })
  const fd = openSync(path, "wx", mode ?? 0o600)
  try {
    if (mode === undefined) inheritRights(fd, dirname(path))
    writeFileSync(fd, content)
    syncData(fd)
  } finally {
    closeSync(fd)
  }
}

/** Makes what a command has written to a path durable. The path may be a pipe or a device, which keeps nothing. */
export const syncOutput = (path: string): void => {
  if (!statSync(path).isFile()) return
  const file = realpathSync(path)
  syncFile(file)
  syncParent(file)
}

/** The same if standard output is a file. Its name is not known here. */
export const syncStandardOutput = (): void => {
  if (fstatSync(1).isFile()) syncData(1)
}
