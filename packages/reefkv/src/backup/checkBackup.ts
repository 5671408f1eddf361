/** Checks the option `backup` before anything is opened. */

import { continuousLocation } from "@reefkv/backup/reports"
import { checkOptions } from "@reefkv/client"
import { errorIn, millisOf, shown } from "@reefkv/database"
import { backupIntervalMs, backupIntervalText, isBackupInterval, parseDuration } from "@reefkv/wire"
import { Result } from "effect"
import type { BackupOptions } from "./BackupOptions.ts"
import { checkAccess, checkBucket } from "./checkAccess.ts"

const where = "open: backup"

/**
 * Validates the option and fills in defaults. Throws KvError. The encryption keys and `s3` are checked later, when the
 * archive is opened.
 */
export const checkBackup = (options: BackupOptions, directory: string | undefined) => {
  // Reject a string here, because `checkOptions` would print it, and a URL may contain credentials.
  if (typeof options === "string") throw errorIn(where, 'expected an object such as { to: "s3://bucket/prefix" }')
  checkOptions(where, options, ["to", "keep", "interval", "restoreIfEmpty", "durable", "key", "oldKeys", "s3"])
  const {
    durable = false,
    interval = `${backupIntervalMs.default}ms`,
    keep = "30d",
    restoreIfEmpty = durable,
    to,
    ...secrets
  } = options
  // Reject a missing `to`. It probably comes from an unset environment variable, and the program would run without a
  // backup.
  if (typeof to !== "string" || to.trim() === "") {
    // Do not print an object, because a URL object may contain credentials.
    const found = typeof to === "object" && to !== null ? "an object" : shown(to)
    throw errorIn(where, `to must be a folder or s3://bucket/prefix, got ${found}`)
  }
  for (const [name, value] of Object.entries({ durable, restoreIfEmpty })) {
    if (typeof value !== "boolean") throw errorIn(where, `${name} must be true or false, got ${shown(value)}`)
  }
  if (durable && !restoreIfEmpty) throw errorIn(where, "restoreIfEmpty cannot be false when durable is true")
  const keepMs = Math.round(millisOf(`${where}: keep`, keep, 1_000))
  const intervalMs = Math.round((typeof interval === "string" ? parseDuration(interval) : undefined) ?? Number.NaN)
  if (!isBackupInterval(intervalMs)) {
    throw errorIn(where, `interval must be ${backupIntervalText} like "10s", got ${shown(interval)}`)
  }
  const location = continuousLocation(to, typeof directory === "string" && directory !== "" ? directory : undefined)
  if (Result.isFailure(location)) throw errorIn(where, location.failure.message)
  checkAccess(where, secrets, [location.success])
  checkBucket(where, secrets, location.success)
  return { location: location.success, intervalMs, isDurable: durable, keepMs, restoreIfEmpty, secrets }
}

export type CheckedBackup = ReturnType<typeof checkBackup>
