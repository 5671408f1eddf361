/**
 * Atomically replaces `data.db` with a complete draft (Draft.ts). A crash leaves either the old or the new file, and
 * both contain the same batches.
 */
import { close, closeSync, constants, fchmodSync, fstatSync, openSync, renameSync, statSync } from "node:fs"
import { dirname } from "node:path"
import { isPresent, openNoFollow, syncDirectory, syncDirectoryLater, syncFileLater } from "@reefkv/disk/internal"
import { EngineError } from "@reefkv/engine"
import { sizeOf } from "../file/fileSpace.ts"
import { draftPath } from "../worker/Draft.ts"

/** Copies the file mode of `data.db` to the draft, because an operator may have changed that mode. */
const keepMode = (draft: string, path: string): void => {
  const { mode } = statSync(path)
  const fd = openNoFollow(draft, constants.O_RDWR)
  try {
    const own = fstatSync(fd)
    // Only the owner or root can change the mode, and another member of the directory's group may have created the
    // draft.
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
 * Renames the draft to `path`. This process must have no connection to either file. Throws if another program has a
 * connection. With `syncs` false, `syncBeforeReplacing` must have returned true since the caller's last commit, and the
 * caller must sync the directory before its next commit.
 */
export const replaceByDraft = (path: string, syncs = true): void => {
  const draft = draftPath(path)
  // A write-ahead log that still exists shows another connection, because the last connection deletes the log. No old
  // log may remain, or reappear after a power loss, because SQLite would apply it to the new file.
  if (isPresent(`${path}-wal`) || isPresent(`${draft}-wal`))
    throw new EngineError({ reason: "locked", message: "another program has data.db open; close it", path })
  keepMode(draft, path)
  if (syncs) syncDirectory(dirname(path))
  // Hold the old file open during the rename, and close it on a pool thread. The OS frees the space when the last
  // descriptor is closed, which is slow for a large file.
  const fd = process.platform === "win32" ? undefined : openSync(path, "r")
  try {
    renameSync(draft, path)
  } finally {
    if (fd !== undefined) close(fd, () => undefined)
  }
  if (syncs) syncDirectory(dirname(path))
}
