/**
 * Opens the archive that the configuration section [backup] names. The packages for backups are loaded only if an
 * archive is configured.
 */

import type { Access } from "@reefkv/backup"
import { expandHome } from "@reefkv/base"
import { ConfigProblems, type schedulerKeys, type Values } from "@reefkv/server"
import { backupIntervalText, isBackupInterval } from "@reefkv/wire"
import { Context, Effect } from "effect"

export type BackupValues = Values<typeof schedulerKeys>["backup"]

/**
 * The encryption keys and credentials from the options of `open`. They are kept apart from the settings, so that no
 * message and no route can show them.
 */
export const BackupSecrets = Context.Reference<Access>("@reefkv/node/BackupSecrets", {
  defaultValue: () => ({})
})

export const loadBackups = Effect.promise(() => import("@reefkv/backup"))

const keepMsMin = 1_000

const problem = (text: string) => new ConfigProblems({ problems: [text] })

/**
 * Validates the settings, reads the keys, and returns the archive without contacting it. Returns undefined if
 * `backup.to` is not set.
 */
export const backupArchive = Effect.fnUntraced(function* (values: BackupValues, directory?: string) {
  const { intervalMs, keepMs, keyFile, oldKeyFiles, restoreIfEmpty, s3Endpoint, s3Region, to } = values
  if (to === "") {
    // Refuse these settings without `backup.to`. It may be empty because of an unset variable, and the cluster would
    // then start empty and without a backup.
    const needsArchive = restoreIfEmpty ? "restore-if-empty" : keyFile !== "" ? "key-file" : undefined
    return needsArchive === undefined ? undefined : yield* problem(`backup.${needsArchive}: needs backup.to`)
  }
  if (keepMs < keepMsMin) return yield* problem(`backup.keep: expected at least 1s, got ${keepMs}ms`)
  if (!isBackupInterval(intervalMs)) {
    return yield* problem(`backup.interval: expected ${backupIntervalText}, got ${intervalMs}ms`)
  }
  const { continuousLocation, openLocation, readKeyFiles } = yield* loadBackups
  const secrets = yield* BackupSecrets
  const refusal = (message: string, mayPass: boolean) =>
    new ConfigProblems({ problems: [`backup: ${message}`], mayPass })
  const location = yield* Effect.mapError(Effect.fromResult(continuousLocation(to, directory)), ({ message }) =>
    problem(`backup: ${message}`)
  )
  const keys = yield* Effect.mapError(
    readKeyFiles(keyFile === "" ? undefined : expandHome(keyFile), oldKeyFiles.map(expandHome)),
    ({ message }) => refusal(message, true)
  )
  const s3 = {
    ...(s3Endpoint !== "" && { endpoint: s3Endpoint }),
    ...(s3Region !== "" && { region: s3Region }),
    ...secrets.s3
  }
  const access = { key: secrets.key ?? keys.key, oldKeys: secrets.oldKeys ?? keys.oldKeys, s3 }
  // At boot, the source of the credentials may not work yet, and a key file may not be written yet.
  const hasEmptyFile = [keys.key, ...(keys.oldKeys ?? [])].some((bytes) => bytes?.length === 0)
  return yield* Effect.mapError(openLocation(location, access), ({ message, reason }) =>
    refusal(message, hasEmptyFile || (reason !== "invalid" && reason !== "unsupported"))
  )
})
