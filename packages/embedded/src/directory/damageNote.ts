/** The last damage that an embedded store has met. It is a plain file, so that `ctl status` need not open the store. */
import { existsSync, readFileSync, rmSync } from "node:fs"
import { join } from "node:path"
import type { FileCheck } from "@reefkv/core/internal"
import { mayBeFailedRead, writeWholeFile } from "@reefkv/disk/internal"

const pathIn = (directory: string): string => join(directory, "scheduler", "damage.txt")

const noteIn = (path: string): string | undefined => (existsSync(path) ? readFileSync(path, "utf8") : undefined)

/** Every release names the failed operation in its message, so the text tells which checks can disprove it. */
const checksOfLine = (line: string): ReadonlyArray<FileCheck> => {
  if (line.includes("a page is unreadable or corrupt")) return ["pages"]
  // These operations read pages with rows and pages without.
  if (/(checking|writing to) data\.db/.test(line)) return ["digests", "pages"]
  // The logs are always read.
  if (line.includes("reading the raft log")) return []
  return /\breading \w+: /.test(line) ? ["scan"] : ["digests"]
}

const checksOf = (note: string): ReadonlyArray<FileCheck> =>
  note.split("\n").filter(mayBeFailedRead).flatMap(checksOfLine)

/**
 * A failed read does not replace the note of other damage, which would then be deleted with it. For the same reason,
 * the note keeps the line of an earlier failed read that needs another check. A repeated failure replaces its own line.
 */
export const writeDamageNote = (directory: string, message: string): void => {
  const path = pathIn(directory)
  const old = mayBeFailedRead(message) ? noteIn(path) : undefined
  if (old !== undefined && !mayBeFailedRead(old)) return
  const checks = checksOf(message)
  const kept = (old?.split("\n") ?? []).filter((line) => checksOf(line).some((check) => !checks.includes(check)))
  writeWholeFile(path, [...kept, message].join("\n"))
}

/** The checks that must pass before the note is deleted. Undefined unless there is a note of a failed read. */
export const checksToClearNote = (directory: string): ReadonlyArray<FileCheck> | undefined => {
  const note = noteIn(pathIn(directory)) ?? ""
  return mayBeFailedRead(note) ? checksOf(note) : undefined
}

export const deleteDamageNote = (directory: string): void => rmSync(pathIn(directory), { force: true })

/** A directory of API version V1TTL has a second store for its transactions. */
export const readDamageNotes = (
  directory: string
): ReadonlyArray<{ readonly path: string; readonly message: string }> =>
  [directory, join(directory, "transactions")]
    .map(pathIn)
    .filter((path) => existsSync(path))
    .map((path) => ({ path, message: readFileSync(path, "utf8") }))
