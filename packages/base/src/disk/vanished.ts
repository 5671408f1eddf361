/**
 * The error text that servers and embedded databases report for a data directory that was deleted, moved or unmounted.
 */
import { existsSync, lstatSync } from "node:fs"
import { dirname } from "node:path"

export const vanishedAdvice =
  'Put it back before the next start, or see docs/guide/recovery.md, "A data directory has vanished"'

export const vanishedText = (directory: string): string =>
  `the data directory ${directory} has vanished: it was deleted or moved, or its disk is not mounted. ${vanishedAdvice}`

/**
 * True if the path leads through a symbolic link whose target is missing. A directory that is missing for any other
 * reason is treated as not yet created.
 */
export const isBehindBrokenLink = (path: string): boolean => {
  if (existsSync(path) || dirname(path) === path) return false
  if (!existsSync(dirname(path))) return isBehindBrokenLink(dirname(path))
  try {
    return lstatSync(path).isSymbolicLink()
  } catch {
    // The caller reports its own error about this path.
    return false
  }
}
