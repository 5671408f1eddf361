/** Functions to back up and restore an embedded store from a program, without the command line. */
import * as backups from "@reefkv/backup/internal"
import type { Effect } from "effect"
import { withCtlErrors } from "./withCtlErrors.ts"

/** Writes a backup. `openEndpoint` runs after the folder has been checked. */
export const backUp = <E, R>(
  openEndpoint: Effect.Effect<backups.BackupEndpoint, E, R>,
  options: backups.BackupOptions
) => withCtlErrors(backups.backUp(openEndpoint, options))

/** Restores a backup. `openEndpoint` runs after the files have been checked. */
export const restore = <E, R>(
  openEndpoint: Effect.Effect<backups.BackupEndpoint, E, R>,
  options: backups.RestoreOptions
) => withCtlErrors(backups.restore(openEndpoint, options))

export const embeddedSite = (...parts: Parameters<typeof backups.embeddedEndpoint>) =>
  withCtlErrors(backups.embeddedEndpoint(...parts))
