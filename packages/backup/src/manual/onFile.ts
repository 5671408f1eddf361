/** Local files beside a backup: its lock, and the journal of a restore. */
import { Effect } from "effect"
import { BackupError, messageOf } from "../common/BackupError.ts"

/** An operation on a file, with the path in its error. */
export const onFile = <A>(path: string, use: () => Promise<A>): Effect.Effect<A, BackupError> =>
  Effect.tryPromise({
    try: use,
    catch: (cause) =>
      new BackupError({ message: `${path}: ${messageOf(cause)}`, errno: (cause as NodeJS.ErrnoException).code })
  })
