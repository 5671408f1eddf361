/** Local files beside a backup: its lock, and the journal of a restore. */

import { messageOf } from "@reefkv/wire"
import { Effect } from "effect"
import { BackupError } from "../common/BackupError.ts"

/** Runs an operation on a local file, and turns its failure into a BackupError that names the path. */
export const onFile = <A>(path: string, use: () => Promise<A>): Effect.Effect<A, BackupError> =>
  Effect.tryPromise({
    try: use,
    catch: (cause) =>
      new BackupError({ message: `${path}: ${messageOf(cause)}`, errno: (cause as NodeJS.ErrnoException).code })
  })
