/** Converts a `BackupError` to a `CtlError`, because callers of this package match errors by that tag. */
import { BackupError } from "@reefkv/backup"
import { Effect } from "effect"
import { CtlError } from "../CtlError.ts"

export const withCtlErrors = <A, E, R>(work: Effect.Effect<A, E, R>) =>
  Effect.mapError(work, (error) =>
    error instanceof BackupError
      ? new CtlError({ message: error.message, ...(error.reason && { reason: error.reason }) })
      : (error as Exclude<E, BackupError>)
  )
