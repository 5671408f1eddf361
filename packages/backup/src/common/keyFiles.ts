/** Commands and settings take keys from files, because other users of the machine can see the arguments of a process. */
import { readFile } from "node:fs/promises"
import { shownPath } from "@reefkv/wire/internal"
import { Effect } from "effect"
import { BackupError } from "./BackupError.ts"

/** The user may have given the key instead of its path, so the message has only the code of the system's error. */
const readKeyFile = (path: string): Effect.Effect<Uint8Array, BackupError> =>
  Effect.tryPromise({
    try: () => readFile(path),
    catch: (cause) =>
      new BackupError({
        message: `the key file cannot be read (${(cause as NodeJS.ErrnoException).code}): ${shownPath(path)}`
      })
  })

/** A field is absent if no file is given for it, so that the archive takes it from the environment. */
export const readKeyFiles = Effect.fnUntraced(function* (
  keyFile: string | undefined,
  oldKeyFiles: ReadonlyArray<string>
) {
  return {
    ...(keyFile !== undefined && { key: yield* readKeyFile(keyFile) }),
    ...(oldKeyFiles.length > 0 && { oldKeys: yield* Effect.forEach(oldKeyFiles, readKeyFile) })
  }
})
