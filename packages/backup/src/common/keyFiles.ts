/**
 * Reads encryption keys from files. Commands and settings never take a key directly, because other users of the machine
 * can see the arguments of a process.
 */
import { existsSync } from "node:fs"
import { readFile } from "node:fs/promises"
import { shownPath } from "@reefkv/wire"
import { Effect } from "effect"
import { BackupError } from "./BackupError.ts"

/**
 * Returns the path for an error message, but hides it if it might be the key itself, which a user may have passed by
 * mistake. A path that does not exist is shown only if it ends in a file extension, which no key does.
 */
const shownKeyFile = (path: string): string =>
  existsSync(path) || /\.[a-z]{1,6}$/.test(path)
    ? shownPath(path)
    : "the given text (not shown, because it could be the key itself)"

/**
 * Reads a key file. The error message includes only the system's error code, because the system's message repeats the
 * path, which might be the key itself.
 */
const readKeyFile = (path: string, what: string): Effect.Effect<Uint8Array, BackupError> =>
  Effect.tryPromise({
    try: () => readFile(path),
    catch: (cause) =>
      new BackupError({
        message: `${what} cannot be read (${(cause as NodeJS.ErrnoException).code}): ${shownKeyFile(path)}`
      })
  })

/**
 * Reads the current key and the old keys. A field is left out if no file is given for it, so that the archive takes
 * that value from the environment.
 */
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
