/** Copies the files of an open store as a crash at one moment leaves them. */
import { readdirSync, rmSync, statSync } from "node:fs"
import { join } from "node:path"

/** Threads of the engine may change files during a copy. The copy is then retried, up to this many attempts. */
const attemptsMax = 200

const namesAndSizes = (directory: string): string =>
  readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .map((path) => `${path} ${statSync(path, { throwIfNoEntry: false })?.size}`)
    .sort()
    .join()

/** `to` must not exist. Copies in another process: closing a file in this one would release SQLite's locks on it. */
export const copyRunningStore = (from: string, to: string): void => {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const before = namesAndSizes(from)
    const { exitCode } = Bun.spawnSync(["cp", "-r", from, to], { stderr: "ignore" })
    if (exitCode === 0 && namesAndSizes(from) === before) return
    rmSync(to, { recursive: true, force: true })
  }
  throw new Error(`the files in ${from} change all the time`)
}
