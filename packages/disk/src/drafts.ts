/** A file is written as a hidden draft beside its place, and gets its name when it is complete and on the disk. */
import { randomBytes } from "node:crypto"
import { linkSync, lstatSync, mkdirSync, renameSync, rmdirSync } from "node:fs"
import { basename, dirname, join } from "node:path"
import { codeOf } from "./codeOf.ts"

/** The lock of `renameUnlessTaken` is held for two system calls. One of this age is that of a killed process. */
const lockMsMax = 60_000

export const draftIn = (folder: string): string => join(folder, `.${randomBytes(12).toString("hex")}.part`)

export const isDraft = (fileName: string): boolean => /^\.[0-9a-f]{24}\.part$/.test(fileName)

/** A rename overwrites, so a folder serves as a lock on the name. */
const renameUnlessTaken = (draft: string, path: string): boolean => {
  const lock = join(dirname(path), `.${basename(path)}.lock`)
  const held = lstatSync(lock, { throwIfNoEntry: false })
  // Both times are the file system's, whose clock can differ from this machine's.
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
