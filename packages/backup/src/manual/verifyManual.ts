/** Verifies a manual backup and the earlier backups that it builds on, by reading all their files. */

import { Effect } from "effect"
import { dateOfBackup } from "../base/Manifest.ts"
import { damageError, findDamagedFiles } from "../base/readBase.ts"
import type { ShownProgress } from "../endpoint/BackupEndpoint.ts"
import { type Access, manualLocation, readBackup, withErrorsAt } from "./locations.ts"

/** Verifies the backup at `location`. Fails with the names of the files that are damaged or missing. */
export const verifyManual = (location: string, access: Access | undefined, progress: ShownProgress) =>
  withErrorsAt(
    location,
    Effect.gen(function* () {
      const base = yield* readBackup(yield* manualLocation(location), access)
      const problems = yield* findDamagedFiles(base, progress)
      if (problems.length > 0) return yield* damageError(problems)
      const files = base.reduce((sum, { manifest }) => sum + manifest.files.length, 0)
      return { files, dateMs: dateOfBackup(base[0].manifest), timestamp: BigInt(base[0].manifest.timestamp) }
    })
  )
