/** Creates the directory into which a tool copies a database. */
import { chmodSync, existsSync, lchownSync, type Stats, statSync } from "node:fs"
import { join } from "node:path"
import { inheritFromModel, isRoot, makeDirectory, missingFolders, modeFrom } from "@reefkv/base"
import { Effect } from "effect"
import { changeFiles } from "./fileErrors.ts"

/** Gives a new file the source's owner if the process runs as root, so that root can copy the directory of a service. */
export const keepOwner = (path: string, { gid, uid }: Stats): void => {
  if (isRoot()) lchownSync(path, uid, gid)
}

/**
 * Returns the folder whose rights the copy gets. A source that belongs to root, or to which all users may write, may be
 * a volume. Only its folder `store` then shows who uses the data, and who may read it.
 */
const modelIn = (source: string): string => {
  const [{ mode, uid }, store] = [statSync(source), join(source, "store")]
  return isRoot() && (uid === 0 || (mode & 0o002) !== 0) && existsSync(store) ? store : source
}

/** Returns true if the target has other rights than the files in it must get. */
const create = (model: string, target: string): boolean => {
  const [stats, missing] = [statSync(model), missingFolders(target)]
  makeDirectory(target)
  const found = statSync(target)
  if (isRoot() && missing.length === 0) {
    // Root may have copied the source from a service, so its files do not show who will use the target.
    if (stats.uid === 0) return false
    if (found.uid === stats.uid) return (found.mode & 0o002) !== 0
    if ((found.mode & 0o022) !== 0) return true
    throw new Error(
      `it belongs to user ${found.uid}, so user ${stats.uid}, who owns ${model}, could not use it. Run \`chown ${stats.uid}:${stats.gid} ${target}\`, or name a new directory`
    )
  }
  const mode = (modeFrom(model, stats) & 0o2777) | 0o700
  for (const folder of missing) {
    keepOwner(folder, stats)
    chmodSync(folder, mode)
  }
  // A mount point can belong to another user, whose mode this process cannot change.
  if (missing.length === 0 && found.uid === (process.geteuid?.() ?? 0)) chmodSync(target, mode)
  return false
}

/**
 * Creates the target with the owner and the mode of the source, which the engines' files then inherit. Newly created
 * parent directories get that owner too. Root leaves an existing target as it is, and refuses one that the source's
 * owner could not use. In a shared target, the files get the source's rights until the scope closes.
 */
export const createTarget = (source: string, target: string, failure: string) =>
  Effect.acquireRelease(
    changeFiles(failure, () => {
      const model = modelIn(source)
      return create(model, target) ? inheritFromModel(target, model) : undefined
    }),
    (end) => Effect.sync(() => end?.())
  )
