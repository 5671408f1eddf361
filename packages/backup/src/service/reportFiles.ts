/**
 * The reports of an embedded directory, in the folder `scheduler/backups`. Every process that has the directory open reads them,
 * and `ctl status` does so without opening the store. Each function throws if the folder cannot be used.
 */
import { createHash, randomUUID } from "node:crypto"
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { codeOf } from "@reefkv/disk"
import { ensureFolder, writeWholeFile } from "@reefkv/disk/internal"
import { type BackupReport, parseBackupReport, replacesReport } from "@reefkv/wire/internal/backupReport"

export const reportFolder = (directory: string): string => join(directory, "scheduler", "backups")

const pathOf = (directory: string, to: string): string =>
  join(reportFolder(directory), `${createHash("sha256").update(to).digest("hex").slice(0, 16)}.json`)

const namesIn = (directory: string): ReadonlyArray<string> =>
  existsSync(reportFolder(directory)) ? readdirSync(reportFolder(directory)).sort() : []

const readReport = (path: string): ReadonlyArray<BackupReport> => {
  let report: BackupReport | undefined
  try {
    report = parseBackupReport(JSON.parse(readFileSync(path, "utf8")))
  } catch (cause) {
    // Another process has just removed it.
    if (codeOf(cause) === "ENOENT") return []
    if (!(cause instanceof SyntaxError)) throw cause
  }
  if (report === undefined) throw new Error(`${path} is damaged: delete it, and the writer creates it again`)
  return [report]
}

/** As they were written: see `backupAsOf`. */
export const readReports = (directory: string): ReadonlyArray<BackupReport> =>
  namesIn(directory)
    .filter((name) => name.endsWith(".json"))
    .flatMap((name) => readReport(join(reportFolder(directory), name)))

export const forgetReport = (directory: string, to: string): void => rmSync(pathOf(directory, to), { force: true })

export const writeReport = (directory: string, report: BackupReport): void => {
  ensureFolder(reportFolder(directory))
  writeWholeFile(pathOf(directory, report.to), JSON.stringify(report))
  for (const other of readReports(directory)) {
    if (other.to !== report.to && replacesReport(report, other)) forgetReport(directory, other.to)
  }
}

const requestPrefix = "flush-"

/** A guest that closes creates a file. The writer's process deletes it when the archive has all earlier commits. */
export const requestFlush = (directory: string): { isDone(): boolean; cancel(): void } => {
  const path = join(reportFolder(directory), `${requestPrefix}${randomUUID()}`)
  ensureFolder(reportFolder(directory))
  writeFileSync(path, "", { flag: "wx" })
  return { isDone: () => !existsSync(path), cancel: () => rmSync(path, { force: true }) }
}

/** Returns the function that answers the present requests, or undefined if there are none. */
export const takeFlushRequests = (directory: string): (() => void) | undefined => {
  const names = namesIn(directory).filter((name) => name.startsWith(requestPrefix))
  if (names.length === 0) return undefined
  return () => {
    for (const name of names) rmSync(join(reportFolder(directory), name), { force: true })
  }
}
