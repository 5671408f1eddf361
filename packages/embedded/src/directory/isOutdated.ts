/** Tells cheaply, and without a lock, whether the folder of a store or a scheduler may need `upgrade.ts`. */
import { closeSync, openSync, readSync } from "node:fs"
import { join } from "node:path"
import { hasEarlierFormat } from "@reefkv/engine"

/** The first version of `data.db` that has blocks, and the offset of `user_version` in SQLite's header. */
const blocksVersion = 5
const versionAt = 60

/** A file with blocks is complete before it gets its name, so its header has the version even after a crash. */
export const mayHaveRows = (folder: string): boolean => {
  const version = Buffer.alloc(4)
  try {
    const fd = openSync(join(folder, "data.db"), "r")
    try {
      return readSync(fd, version, 0, 4, versionAt) === 4 && version.readUInt32BE() < blocksVersion
    } finally {
      closeSync(fd)
    }
  } catch {
    // The engine creates a missing file, and explains an unreadable one.
    return false
  }
}

export const isOutdated = (folder: string): boolean => {
  try {
    return mayHaveRows(folder) || hasEarlierFormat(folder)
  } catch {
    // An engine would open the earlier format, so the upgrade must report a marker that cannot be read.
    return true
  }
}
