/**
 * Keeps two backups on one machine out of the same folder. The second backup would mistake the first for an interrupted
 * backup, and both would write the same files. The lock is a file with the host name and the process id, so the stale
 * lock of a killed process can be recognized.
 */

import { closeSync, openSync, writeFileSync } from "node:fs"
import { readFile, rm } from "node:fs/promises"
import { hostname } from "node:os"
import { join } from "node:path"
import { inheritRights } from "@reefkv/base"
import { Effect } from "effect"
import { BackupError } from "../common/BackupError.ts"
import { onFile } from "./onFile.ts"

export const lockName = "running"

const isRunning = (pid: number): boolean => {
  try {
    // Signal 0 only checks that the process exists.
    return process.kill(pid, 0)
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EPERM"
  }
}

/** Locks the folder until the scope closes. */
export const lockFolder = (folder: string) => {
  const path = join(folder, lockName)
  const create = onFile(path, async () => {
    const fd = openSync(path, "wx", 0o600)
    try {
      inheritRights(fd, folder)
      writeFileSync(fd, `${hostname()} ${process.pid}\n`)
    } finally {
      closeSync(fd)
    }
  })
  const takeOver = Effect.fnUntraced(function* (error: BackupError) {
    if (error.errno !== "EEXIST") return yield* error
    const [host, id] = (yield* onFile(path, () => readFile(path, "utf8"))).split(" ")
    const pid = Number(id)
    // A lock with this process's own id is stale, because in a container each start can get the same process id.
    if (host === hostname() && pid !== process.pid && isRunning(pid)) {
      return yield* new BackupError({
        message: `process ${pid} is writing a backup into ${folder}. If that process is not a backup, delete ${path}`
      })
    }
    yield* onFile(path, () => rm(path))
    yield* create
  })
  return Effect.acquireRelease(Effect.catch(create, takeOver), () => Effect.ignore(onFile(path, () => rm(path))))
}
