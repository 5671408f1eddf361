/**
 * Replaces `data.db` with a complete draft (Draft.ts). After a crash one of the two is there, and both have the same
 * batches.
 */
import { close, closeSync, constants, fchmodSync, fstatSync, openSync, renameSync, statSync } from "node:fs"
import { dirname } from "node:path"
import { isPresent, openNoFollow, syncDirectory, syncDirectoryLater, syncFileLater } from "@reefkv/disk/internal"
import { EngineError } from "@reefkv/engine"
import { draftPath } from "./Draft.ts"
import { sizeOf } from "./fileSpace.ts"

/** An operator may have given `data.db` another mode than its directory has. */
const keepMode = (draft: string, path: string): void => {
  const { mode } = statSync(path)
  const fd = openNoFollow(draft, constants.O_RDWR)
  try {
    const own = fstatSync(fd)
    // Only its creator can change a draft, and a member of the directory's group may have begun this one.
    if (own.mode !== mode && [0, own.uid].includes(process.geteuid?.() ?? 0)) fchmodSync(fd, mode)
  } finally {
    closeSync(fd)
  }
}

/**
 * Syncs the write-ahead log of `data.db` and the directory on other threads. Returns true if that log is empty, so that it does no
 * harm if a power loss brings it back.
 */
export const syncBeforeReplacing = async (path: string): Promise<boolean> => {
  const wal = `${path}-wal`
  if (sizeOf(wal) > 0) return false
  await syncFileLater(wal)
  await syncDirectoryLater(dirname(path))
  return true
}

/**
 * This process must have no connection to either file. Throws if another program has one. With `syncs` false,
 * `syncBeforeReplacing` must have returned true since the caller's last commit, and the caller must sync the directory
 * before its next commit.
 */
export const replaceByDraft = (path: string, syncs = true): void => {
  const draft = draftPath(path)
  // The last connection deletes the write-ahead log. A log that stays, or returns after a power loss, would be applied
  // to the new file.
  if (isPresent(`${path}-wal`) || isPresent(`${draft}-wal`))
    throw new EngineError({ reason: "locked", message: "another program has data.db open; close it", path })
  keepMode(draft, path)
  if (syncs) syncDirectory(dirname(path))
  // The system frees the space when the last descriptor is closed. That takes long for a large file, so another thread does it.
  const fd = process.platform === "win32" ? undefined : openSync(path, "r")
  try {
    renameSync(draft, path)
  } finally {
    if (fd !== undefined) close(fd, () => undefined)
  }
  if (syncs) syncDirectory(dirname(path))
}
