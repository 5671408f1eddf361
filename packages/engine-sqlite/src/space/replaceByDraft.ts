/** Puts a whole draft (Draft.ts) in the place of `data.db`. After a crash one of the two is there, and both have the same batches. */
import { chmodSync, close, existsSync, openSync, renameSync, statSync } from "node:fs"
import { dirname } from "node:path"
import { syncDirectory } from "@reefkv/disk"
import { EngineError } from "@reefkv/engine"
import { draftPath } from "./Draft.ts"

/** This process must have no connection to either file. Throws if another program has one. */
export const replaceByDraft = (path: string): void => {
  const draft = draftPath(path)
  // The last connection deletes the write-ahead log. One that stays, or returns after a power loss, would be applied to the new file.
  if (existsSync(`${path}-wal`) || existsSync(`${draft}-wal`))
    throw new EngineError({ reason: "locked", message: "another program has data.db open; close it", path })
  chmodSync(draft, statSync(path).mode)
  syncDirectory(dirname(path))
  // The system frees the space when the last descriptor is closed. That takes long for a large file, so another thread does it.
  const fd = process.platform === "win32" ? undefined : openSync(path, "r")
  try {
    renameSync(draft, path)
  } finally {
    if (fd !== undefined) close(fd, () => undefined)
  }
  syncDirectory(dirname(path))
}
