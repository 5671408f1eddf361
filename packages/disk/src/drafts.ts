/**
 * Creates files atomically. A file is first written as a hidden temporary file (a draft) in its destination folder, and
 * gets its final name once it is complete and synced.
 */
import { randomBytes } from "node:crypto"
import { linkSync, lstatSync, mkdirSync, renameSync, rmdirSync } from "node:fs"
import { basename, dirname, join } from "node:path"
import { codeOf } from "./codeOf.ts"

/**
 * A lock of `renameUnlessTaken` that is older than this was left by a killed process, because the lock is normally held
 * for only two system calls.
 */
const lockMsMax = 60_000

export const draftIn = (folder: string): string => join(folder, `.${randomBytes(12).toString("hex")}.part`)

export const isDraft = (fileName: string): boolean => /^\.[0-9a-f]{24}\.part$/.test(fileName)

/**
 * Renames the draft unless `path` exists. A rename would overwrite an existing file, so the check and the rename run
 * under a lock, which is a folder.
 */
const renameUnlessTaken = (draft: string, path: string): boolean => {
  const lock = join(dirname(path), `.${basename(path)}.lock`)
  const held = lstatSync(lock, { throwIfNoEntry: false })
  // Remove a stale lock. Its age is measured against the draft's timestamp, because the file system's clock can differ
  // from this machine's clock.
  if (held !== undefined && lstatSync(draft).mtimeMs - held.mtimeMs > lockMsMax) rmdirSync(lock)
  mkdirSync(lock)
  try {
    if (lstatSync(path, { throwIfNoEntry: false }) !== undefined) return false
    renameSync(draft, path)
    return true
  } finally {
    rmdirSync(lock)
  }
}

/** Gives the draft its name, or returns false if the name is taken. The caller removes the draft and syncs the folder. */
export const publish = (draft: string, path: string): boolean => {
  try {
    linkSync(draft, path)
    return true
  } catch (cause) {
    if (codeOf(cause) === "EEXIST") return false
    // FAT, exFAT and many network shares have no hard links. Windows reports that as EISDIR.
    if (!["EPERM", "ENOTSUP", "EOPNOTSUPP", "ENOSYS", "EISDIR"].includes(codeOf(cause))) throw cause
    return renameUnlessTaken(draft, path)
  }
}
