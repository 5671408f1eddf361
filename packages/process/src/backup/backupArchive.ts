/** The archive that the section [backup] names. The packages for backups are loaded only if it names one. */

import type { Access } from "@reefkv/backup/internal"
import { ConfigProblems, type schedulerKeys, type Values } from "@reefkv/config"
import { expandHome } from "@reefkv/disk/internal"
import { backupIntervalText, isBackupInterval } from "@reefkv/wire/internal/backupReport"
import { Context, Effect } from "effect"

export type BackupValues = Values<typeof schedulerKeys>["backup"]

/** The keys and credentials in the options of `open`. They are no settings, so no message and no route can show them. */
export const BackupSecrets = Context.Reference<Access>("@reefkv/process/BackupSecrets", {
  defaultValue: () => ({})
})

export const loadBackups = Effect.promise(() => import("@reefkv/backup/internal"))

const keepMsMin = 1_000

const problem = (text: string) => new ConfigProblems({ problems: [text] })

/** Returns undefined without `backup.to`. It checks the settings and reads the keys, but does not contact the archive. */
export const backupArchive = Effect.fnUntraced(function* (values: BackupValues, directory?: string) {
  const { intervalMs, keepMs, keyFile, oldKeyFiles, restoreIfEmpty, s3Endpoint, s3Region, to } = values
  if (to === "") {
    // With a variable that is not set, a cluster would start empty and without a backup.
    const needsArchive = restoreIfEmpty ? "restore-if-empty" : keyFile !== "" ? "key-file" : undefined
    return needsArchive === undefined ? undefined : yield* problem(`backup.${needsArchive}: needs backup.to`)
  }
  if (keepMs < keepMsMin) return yield* problem(`backup.keep: expected at least 1s, got ${keepMs}ms`)
  if (!isBackupInterval(intervalMs)) {
    return yield* problem(`backup.interval: expected ${backupIntervalText}, got ${intervalMs}ms`)
  }
  const { continuousLocation, openLocation, readKeyFiles } = yield* loadBackups
  const secrets = yield* BackupSecrets
  const opening = Effect.gen(function* () {
    const keys = yield* readKeyFiles(keyFile === "" ? undefined : expandHome(keyFile), oldKeyFiles.map(expandHome))
    const s3 = {
      ...(s3Endpoint !== "" && { endpoint: s3Endpoint }),
      ...(s3Region !== "" && { region: s3Region }),
      ...secrets.s3
    }
    return yield* openLocation(yield* Effect.fromResult(continuousLocation(to, directory)), {
      key: secrets.key ?? keys.key,
      oldKeys: secrets.oldKeys ?? keys.oldKeys,
      s3
    })
  })
  return yield* Effect.mapError(opening, ({ message }) => problem(`backup: ${message}`))
})
