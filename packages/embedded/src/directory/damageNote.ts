/**
 * A note with the last damage that an embedded store has found. It is a plain file, so that `ctl status` need not open
 * the store.
 */
import { existsSync, readFileSync, rmSync } from "node:fs"
import { join } from "node:path"
import { mayBeFailedRead, writeWholeFile } from "@reefkv/base"
import type { FileCheck } from "@reefkv/core"

const pathIn = (directory: string): string => join(directory, "scheduler", "damage.txt")

const noteIn = (path: string): string | undefined => (existsSync(path) ? readFileSync(path, "utf8") : undefined)

/**
 * Returns the checks that must pass to prove that the failed read in this line was transient. They are derived from the
 * text, in which every release names the failed operation.
 */
const checksOfLine = (line: string): ReadonlyArray<FileCheck> => {
  if (line.includes("a page is unreadable or corrupt")) return ["pages"]
  // These operations read both pages with rows and pages without rows, so both checks are needed.
  if (/(checking|writing to) data\.db/.test(line)) return ["digests", "pages"]
  // No extra check is needed, because `isWhollyReadable` always reads the Raft logs.
  if (line.includes("reading the raft log")) return []
  return /\breading \w+: /.test(line) ? ["scan"] : ["digests"]
}

const checksOf = (note: string): ReadonlyArray<FileCheck> =>
  note.split("\n").filter(mayBeFailedRead).flatMap(checksOfLine)

/**
 * Writes the damage note. The note of a failed read is deleted once its checks pass. So a failed read never replaces
 * the note of proven damage, which must stay. It also keeps the lines of earlier failed reads that need a different
 * check, and replaces the other lines.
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

/**
 * Reads the directory's damage notes. There can be two, because a directory of API version V1TTL has a second store for
 * its transactions.
 */
export const readDamageNotes = (
  directory: string
): ReadonlyArray<{ readonly path: string; readonly message: string }> =>
  [directory, join(directory, "transactions")]
    .map(pathIn)
    .filter((path) => existsSync(path))
    .map((path) => ({ path, message: readFileSync(path, "utf8") }))
