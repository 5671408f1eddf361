/** Distinguishes the archive of a continuous backup from a manual backup, so that the same command can restore both. */
import { Effect } from "effect"
import { BackupError } from "../common/BackupError.ts"
import { absoluteLocation } from "../common/location.ts"
import { logPrefix } from "../log/readLog.ts"
import { basesPrefix } from "../log/Timeline.ts"
import { type Access, manualLocation, openLocation, withErrorsAt } from "../manual/locations.ts"
import { hasObject, isManualBackup } from "./chooseSource.ts"
import type { Moment } from "./Moment.ts"

/**
 * Opens the archive if the location holds a continuous backup, and otherwise returns undefined. If the user has asked
 * for a time, a location without a continuous backup is an error.
 */
export const openContinuous = (location: string, access: Access | undefined, at?: Moment) =>
  withErrorsAt(
    location,
    Effect.gen(function* () {
      const archive = yield* openLocation(absoluteLocation(yield* manualLocation(location)), access)
      const isManual = yield* isManualBackup(archive)
      if (!isManual && ((yield* hasObject(archive, logPrefix)) || (yield* hasObject(archive, basesPrefix))))
        return archive
      if (at === undefined) return undefined
      const what = isManual
        ? "a manual backup, which has only one moment. Restore it without a time"
        : "no continuous backup"
      return yield* new BackupError({ message: `${archive.name} holds ${what}` })
    })
  )
