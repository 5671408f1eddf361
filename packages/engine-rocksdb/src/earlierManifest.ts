/**
 * Recovers from a power loss while RocksDB switches to a new MANIFEST. RocksDB creates the new MANIFEST and points
 * CURRENT at it before it syncs their folder. A power loss can therefore keep the new CURRENT, but lose the new
 * MANIFEST. The earlier MANIFEST is then still present and valid, because RocksDB deletes it, and the files that only
 * it lists, after that sync.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { replaceWholeFile } from "@reefkv/base"

const numbersOf = (names: ReadonlyArray<string>, pattern: RegExp): ReadonlyArray<number> =>
  names.flatMap((name) => pattern.exec(name)?.[1] ?? []).map(Number)

const replaceCurrent = (folder: string, content: string): void => replaceWholeFile(join(folder, "CURRENT"), content)

/**
 * Points CURRENT at the earlier MANIFEST if a power loss has lost the new MANIFEST. Returns a function that undoes the
 * change, or undefined if nothing was changed.
 *
 * RocksDB writes tables and its OPTIONS file only after it has synced the folder. If such a file is newer than the
 * missing MANIFEST, that MANIFEST was therefore in use and has been deleted since. Nothing is changed in that case,
 * because RocksDB would open with older data and delete the newer tables.
 */
export const useEarlierManifest = (folder: string): (() => void) | undefined => {
  const path = join(folder, "CURRENT")
  const current = existsSync(path) ? readFileSync(path, "latin1") : ""
  const [wanted] = numbersOf([current], /^MANIFEST-(\d+)\n$/)
  if (wanted === undefined) return undefined
  const names = readdirSync(folder)
  const earlier = Math.max(0, ...numbersOf(names, /^MANIFEST-(\d+)$/))
  const writtenAfterSync = [...numbersOf(names, /^(\d+)\.(?:sst|blob)$/), ...numbersOf(names, /^OPTIONS-(\d+)$/)]
  const wasInUse = writtenAfterSync.some((number) => number > wanted)
  if (earlier === 0 || earlier >= wanted || wasInUse) return undefined
  const repaired = `MANIFEST-${String(earlier).padStart(6, "0")}\n`
  replaceCurrent(folder, repaired)
  return () => {
    // If CURRENT has changed, an open for writing has made it valid, so keep it.
    if (readFileSync(path, "latin1") === repaired) replaceCurrent(folder, current)
  }
}
