/**
 * A value that is loaded from files, and reloaded when any of them changes. The last good value is kept while the
 * changed files are unusable, for example because only one of several has been replaced, or a file is half written.
 */
import { statSync } from "node:fs"
import { messageOf } from "@reefkv/wire"
import { Effect, References } from "effect"

export interface FileValue<A> {
  /** Returns the current value, which is the same object as long as no file has changed. Never throws. */
  readonly current: () => A
  /** Returns why the last call of `current` could not use the files. The list is empty if they were usable. */
  readonly problems?: () => ReadonlyArray<string>
}

export interface FileValueOptions<A, E> {
  readonly paths: ReadonlyArray<string>
  /** Loads the value. If that fails, it must throw an error whose message names the file. */
  readonly load: () => A
  /** Converts the error that `load` throws at the first load. */
  readonly failed: (error: unknown) => E
  /** The text that is logged after a successful reload, if any. */
  readonly changed: string | undefined
  /** The text that is logged after a failed reload, followed by the reason. */
  readonly unusable: string
}

const versionOfFile = (path: string): string => {
  try {
    const { ctimeMs, ino, mtimeMs, size } = statSync(path)
    // `ctimeMs` changes with the permissions too, which can make a file readable.
    return `${ino} ${size} ${mtimeMs} ${ctimeMs}`
  } catch {
    // Ignore the error here. `load` reports it when it reads the file.
    return "unreadable"
  }
}

/** Fails if the value cannot be made now. Later problems are logged, once for each change of the files. */
export const makeFileValue = Effect.fnUntraced(function* <A, E>({
  changed,
  failed,
  load,
  paths,
  unusable
}: FileValueOptions<A, E>): Effect.fn.Return<FileValue<A>, E> {
  const context = yield* Effect.context<never>()
  const log = (line: Effect.Effect<void>) =>
    Effect.runForkWith(context)(Effect.provideService(line, References.LogToStderr, true))
  // A fingerprint of the files, which changes when a file is written, replaced or removed.
  const versionNow = (): string => paths.map(versionOfFile).join("/")
  let version = versionNow()
  let value = yield* Effect.try({ try: load, catch: failed })
  let problems: ReadonlyArray<string> = []
  return {
    problems: () => problems,
    current: () => {
      const now = versionNow()
      if (now === version) return value
      version = now
      try {
        value = load()
        problems = []
        if (changed !== undefined) log(Effect.logInfo(changed))
      } catch (error) {
        const why = messageOf(error)
        problems = [`${unusable}: ${why}`]
        log(Effect.logError(`${unusable}: ${why}`))
      }
      return value
    }
  }
})
