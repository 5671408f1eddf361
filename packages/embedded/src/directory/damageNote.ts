/** The last damage that an embedded store has met. It is a plain file, so that `ctl status` need not open the store. */
import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { writeWholeFile } from "@reefkv/disk/internal"

const pathIn = (directory: string): string => join(directory, "scheduler", "damage.txt")

export const writeDamageNote = (directory: string, message: string): void => writeWholeFile(pathIn(directory), message)

/** A directory of API version V1TTL has a second store for its transactions. */
export const readDamageNotes = (
  directory: string
): ReadonlyArray<{ readonly path: string; readonly message: string }> =>
  [directory, join(directory, "transactions")]
    .map(pathIn)
    .filter((path) => existsSync(path))
    .map((path) => ({ path, message: readFileSync(path, "utf8") }))
