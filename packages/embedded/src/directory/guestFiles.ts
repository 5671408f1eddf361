/** The files that the next owner of a directory reads. They are in the folder `scheduler`, where no release removes them. */
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { codeOf } from "@reefkv/base"

const folderOf = (directory: string): string => join(directory, "scheduler")

export const historyPath = (directory: string): string => join(folderOf(directory), "history")
export const writeLogPath = (directory: string): string => join(folderOf(directory), "guest-writes")
export const guestLockPaths = (directory: string, id: string): ReadonlyArray<string> =>
  ["lock", "alive"].map((ending) => join(folderOf(directory), `guest-${id}.${ending}`))

export const isGuestId = (text: string): boolean => /^[\da-f-]{36}$/.test(text)

/**
 * A guest's id is a random UUID. Its version digit is 4 in release 0.14, and 8 from then on, so the name of a lock file
 * tells whether that guest can open an upgraded directory.
 */
const versionAt = 14
export const makeGuestId = (): string => [...crypto.randomUUID()].with(versionAt, "8").join("")
export const isOfEarlierRelease = (id: string): boolean => id[versionAt] === "4"

/** The ids of all guests that have a lock file, whether they are alive or not. */
export const guestIds = (directory: string): ReadonlyArray<string> => {
  const ids = readdirSync(folderOf(directory)).map((name) => /^guest-(.*)\.(lock|alive)$/.exec(name)?.[1] ?? "")
  return [...new Set(ids)].filter(isGuestId)
}

/** Reads a text file. Returns the empty string if the file does not exist. */
export const readText = (path: string): string => {
  try {
    return readFileSync(path, "utf8")
  } catch (cause) {
    if (codeOf(cause) === "ENOENT") return ""
    throw cause
  }
}
