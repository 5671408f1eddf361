/** Commands and settings take keys from files, because other users of the machine can see the arguments of a process. */
import { existsSync } from "node:fs"
import { readFile } from "node:fs/promises"
import { shownPath } from "@reefkv/wire/internal"
import { Effect } from "effect"
import { BackupError } from "./BackupError.ts"

/**
 * The user may have given the key instead of its path, in any form. So a text that names no file is shown only if it ends like a
 * file's name, which no key does.
 */
const shownKeyFile = (path: string): string =>
  existsSync(path) || /\.[a-z]{1,6}$/.test(path)
    ? shownPath(path)
    : "the given text (not shown, because it could be the key itself)"

/** The system's error repeats the path, so the message has only its code. */
const readKeyFile = (path: string, what: string): Effect.Effect<Uint8Array, BackupError> =>
  Effect.tryPromise({
    try: () => readFile(path),
    catch: (cause) =>
      new BackupError({
        message: `${what} cannot be read (${(cause as NodeJS.ErrnoException).code}): ${shownKeyFile(path)}`
      })
  })

/** A field is absent if no file is given for it, so that the archive takes it from the environment. */
export const readKeyFiles = Effect.fnUntraced(function* (
  keyFile: string | undefined,
  oldKeyFiles: ReadonlyArray<string>
) {
  return {
    ...(keyFile !== undefined && { key: yield* readKeyFile(keyFile, "the key file") }),
    ...(oldKeyFiles.length > 0 && {
      oldKeys: yield* Effect.forEach(oldKeyFiles, (path, at) => readKeyFile(path, `old key file ${at + 1}`))
    })
  }
})
