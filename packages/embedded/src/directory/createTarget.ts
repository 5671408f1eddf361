/** Creates the directory into which a tool copies a database. The functions throw on failure. */
import { chmodSync, lchownSync, type Stats, statSync } from "node:fs"
import { isRoot, makeDirectory, missingFolders, modeFrom } from "@reefkv/base"

/** Gives a new file the source's owner if the process runs as root, so that root can copy the directory of a service. */
export const keepOwner = (path: string, { gid, uid }: Stats): void => {
  if (isRoot()) lchownSync(path, uid, gid)
}

/**
 * Creates the target with the owner and the mode of the source, which the engines' files then inherit. Newly created
 * parent directories get that owner too. Root leaves an existing target as it is, and refuses one that the source's
 * owner could not use.
 */
export const createTarget = (source: string, target: string): void => {
  const [stats, missing] = [statSync(source), missingFolders(target)]
  makeDirectory(target)
  const found = statSync(target)
  if (isRoot() && missing.length === 0) {
    if (stats.uid === 0 || found.uid === stats.uid || (found.mode & 0o022) !== 0) return
    throw new Error(
      `it belongs to user ${found.uid}, so user ${stats.uid}, who owns ${source}, could not use it. Run \`chown ${stats.uid}:${stats.gid} ${target}\`, or name a new directory`
    )
  }
  const mode = (modeFrom(source, stats) & 0o2777) | 0o700
  for (const folder of missing) {
    keepOwner(folder, stats)
    chmodSync(folder, mode)
  }
  // A mount point can belong to another user, whose mode this process cannot change.
  if (missing.length === 0 && found.uid === (process.geteuid?.() ?? 0)) chmodSync(target, mode)
}
