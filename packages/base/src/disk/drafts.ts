/**
 * Creates files atomically. A file is first written as a hidden temporary file (a draft) in its destination folder, and
 * gets its final name once it is complete and synced.
 */
import { randomBytes } from "node:crypto"
import { linkSync, lstatSync, mkdirSync, readdirSync, renameSync, rmdirSync, rmSync } from "node:fs"
import { basename, dirname, join } from "node:path"
import { codeOf } from "./codeOf.ts"

/** A lock of `renameUnlessTaken` that is older than this is broken. Its owner has usually been killed. */
const lockMsMax = 60_000

export const draftIn = (folder: string): string => join(folder, `.${randomBytes(12).toString("hex")}.part`)

export const isDraft = (fileName: string): boolean => /^\.[0-9a-f]{24}\.part$/.test(fileName)

/** Removes a folder, unless another process has removed it or has put a file into it. */
const removeIfEmpty = (folder: string): void => {
  try {
    rmdirSync(folder)
  } catch (cause) {
    if (!["ENOENT", "ENOTEMPTY", "EEXIST"].includes(codeOf(cause))) throw cause
  }
}

const removeOtherDrafts = (folder: string, own: string): void => {
  for (const name of readdirSync(folder)) if (isDraft(name) && name !== own) rmSync(join(folder, name), { force: true })
}

/**
 * Renames the draft unless `path` exists. A rename would overwrite an existing file, so no other process may rename
 * between the check and the rename, however long this process stands still there:
 *
 * 1. It moves its draft into a folder of the candidates for `path`.
 * 2. It deletes the other candidates, whose renames then fail.
 * 3. It checks that `path` is free, and renames its draft.
 *
 * Of two processes, the later one in step 1 deletes the other's draft, or else finds `path` taken. The lock, which is a
 * folder, only keeps them from deleting each other's drafts.
 */
const renameUnlessTaken = (draft: string, path: string): boolean => {
  const [folder, own] = [dirname(path), basename(draft)]
  const lock = join(folder, `.${basename(path)}.lock`)
  const candidates = join(folder, `.${basename(path)}.candidates`)
  const held = lstatSync(lock, { throwIfNoEntry: false })
  // Measure the lock's age against the draft's timestamp, because the file system's clock can differ from this
  // machine's clock.
  if (held !== undefined && lstatSync(draft).mtimeMs - held.mtimeMs > lockMsMax) removeIfEmpty(lock)
  mkdirSync(lock)
  try {
    mkdirSync(candidates, { recursive: true })
    renameSync(draft, join(candidates, own))
    removeOtherDrafts(candidates, own)
    if (lstatSync(path, { throwIfNoEntry: false }) !== undefined) return false
    renameSync(join(candidates, own), path)
    return true
  } finally {
    rmSync(join(candidates, own), { force: true })
    removeIfEmpty(candidates)
    removeIfEmpty(lock)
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
