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
import { codeOf } from "./codeOf.ts"
import { syncData, syncDirectory, syncFile } from "./sync.ts"

/**
 * Creates a directory and its missing parents, and syncs the parent of each. An empty directory counts as new: a script may have
 * made it a moment ago. If a sync fails, the new directories are removed, so that the next attempt writes their names again.
 */
export const makeDirectory = (path: string): void => {
  const missing: Array<string> = []
  for (let at = resolve(path); !existsSync(at) && at !== dirname(at); at = dirname(at)) missing.push(at)
  mkdirSync(path, { recursive: true })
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
    const isDenied =
      ["EACCES", "EPERM", "ERR_ACCESS_DENIED"].includes(codeOf(cause)) ||
      (cause instanceof Error && cause.name === "NotCapable")
    if (!isDenied) throw cause
  }
}

/**
 * Gives a synced file its name, in the same directory. If that cannot be made durable, the file gets its old name back: a later
 * start would take its presence as proof.
 */
export const renameFile = (from: string, to: string): void => {
  renameSync(from, to)
  try {
    syncDirectory(dirname(to))
  } catch (cause) {
    renameSync(to, from)
    throw cause
  }
}

/** Writes a small file. After a power loss it is whole or absent, and after the return it is there. */
export const writeWholeFile = (path: string, content: string, mode = 0o666): void => {
  const draft = `${path}.creating`
  // One that a crash has left may have another mode.
  rmSync(draft, { force: true })
  try {
    const fd = openSync(draft, "wx", mode)
    try {
      writeFileSync(fd, content)
      syncData(fd)
    } finally {
      closeSync(fd)
    }
    renameFile(draft, path)
  } finally {
    rmSync(draft, { force: true })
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
