/**
 * The file-based flush protocol of release 8d504068, which can share a directory with this release during an upgrade.
 * That release has no flush request between processes. Instead, a guest process creates a file, and the directory's
 * owner deletes the file when the archive has all earlier commits.
 */
import { randomUUID } from "node:crypto"
import { existsSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { ensureFolder } from "@reefkv/disk/internal"
import { namesIn, reportFolder } from "./reportFiles.ts"

const prefix = "flush-"

export interface FlushFile {
  exists(): boolean
  remove(): void
}

const fileAt = (path: string): FlushFile => ({
  exists: () => existsSync(path),
  remove: () => rmSync(path, { force: true })
})

export const createFlushFile = (directory: string): FlushFile => {
  const path = join(reportFolder(directory), `${prefix}${randomUUID()}`)
  ensureFolder(reportFolder(directory))
  writeFileSync(path, "", { flag: "wx" })
  return fileAt(path)
}

export const flushFilesIn = (directory: string): ReadonlyArray<FlushFile> =>
  namesIn(directory)
    .filter((name) => name.startsWith(prefix))
    .map((name) => fileAt(join(reportFolder(directory), name)))
