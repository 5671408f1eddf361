/** The last damage that an embedded store has met. It is a plain file, so that `ctl status` need not open the store. */
import { existsSync, readFileSync, rmSync } from "node:fs"
import { join } from "node:path"
import { mayBeFailedRead, writeWholeFile } from "@reefkv/disk/internal"

const pathIn = (directory: string): string => join(directory, "scheduler", "damage.txt")

const noteIn = (path: string): string | undefined => (existsSync(path) ? readFileSync(path, "utf8") : undefined)

/** A failed read does not replace the note of other damage, which would then be deleted with it. */
export const writeDamageNote = (directory: string, message: string): void => {
  const path = pathIn(directory)
  if (!mayBeFailedRead(message) || mayBeFailedRead(noteIn(path) ?? message)) writeWholeFile(path, message)
}

export const hasNoteOfFailedRead = (directory: string): boolean => mayBeFailedRead(noteIn(pathIn(directory)) ?? "")

export const deleteDamageNote = (directory: string): void => rmSync(pathIn(directory), { force: true })

/** A directory of API version V1TTL has a second store for its transactions. */
export const readDamageNotes = (
  directory: string
): ReadonlyArray<{ readonly path: string; readonly message: string }> =>
  [directory, join(directory, "transactions")]
    .map(pathIn)
    .filter((path) => existsSync(path))
    .map((path) => ({ path, message: readFileSync(path, "utf8") }))
