/** Backups of an embedded store, without the command line. */
import * as backups from "@reefkv/backup/internal"
import { Effect } from "effect"
import { CtlError } from "../CtlError.ts"

/** Callers of this entry match errors by the tag `CtlError`. */
const withCtlErrors = <A, E, R>(work: Effect.Effect<A, E, R>) =>
  Effect.mapError(work, (error) =>
    error instanceof backups.BackupError
      ? new CtlError({ message: error.message, ...(error.reason && { reason: error.reason }) })
      : (error as Exclude<E, backups.BackupError>)
  )

/** `openEndpoint` runs after the folder has been checked. */
export const backUp = <E, R>(
  openEndpoint: Effect.Effect<backups.BackupEndpoint, E, R>,
  options: backups.BackupOptions
) => withCtlErrors(backups.backUp(openEndpoint, options))

/** `openEndpoint` runs after the files have been checked. */
export const restore = <E, R>(
  openEndpoint: Effect.Effect<backups.BackupEndpoint, E, R>,
  options: backups.RestoreOptions
) => withCtlErrors(backups.restore(openEndpoint, options))

export const embeddedSite = (...parts: Parameters<typeof backups.embeddedEndpoint>) =>
  withCtlErrors(backups.embeddedEndpoint(...parts))
