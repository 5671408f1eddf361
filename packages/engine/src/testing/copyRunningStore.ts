/** Copies the files of an open store, to simulate the state that a crash would leave. */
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

/**
 * Copies the store to `to`, which must not exist. The copy runs in another process, because closing a file in this
 * process would release SQLite's locks on it.
 */
export const copyRunningStore = (from: string, to: string): void => {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const before = namesAndSizes(from)
    const { exitCode } = Bun.spawnSync(["cp", "-r", from, to], { stderr: "ignore" })
    if (exitCode === 0 && namesAndSizes(from) === before) return
    rmSync(to, { recursive: true, force: true })
  }
  throw new Error(`the files in ${from} change all the time`)
}
