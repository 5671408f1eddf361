/**
 * A value that is made from files, and made again when one of them changes. While the changed files cannot be used, because
 * only one of several has been replaced or one is half written, the last good value stays.
 */
import { statSync } from "node:fs"
import { Effect, References } from "effect"

export interface FileValue<A> {
  /** The same object as long as no file has changed. Never throws. */
  readonly current: () => A
  /** Why the files were not used at the last `current`; empty if they were. */
  readonly problems?: () => ReadonlyArray<string>
}

export interface FileValueOptions<A, E> {
  readonly paths: ReadonlyArray<string>
  /** Throws an error with a message that names the file. */
  readonly load: () => A
  /** The error that `load` threw, if the value cannot be made at the start. */
  readonly failed: (error: unknown) => E
  /** Log messages: after a change, and before the reason why a change is not used. */
  readonly changed: string
  readonly unusable: string
}

const versionOfFile = (path: string): string => {
  try {
    const { ctimeMs, ino, mtimeMs, size } = statSync(path)
    // `ctimeMs` changes with the permissions too, which can make a file readable.
    return `${ino} ${size} ${mtimeMs} ${ctimeMs}`
  } catch {
    // Reading the file says why.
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
  // Differs after a file was written or replaced. A missing file differs too.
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
        Effect.runForkWith(context)(Effect.logInfo(changed).pipe(Effect.provideService(References.LogToStderr, true)))
      } catch (error) {
        const why = error instanceof Error ? error.message : String(error)
        problems = [`${unusable}: ${why}`]
        Effect.runForkWith(context)(
          Effect.logError(`${unusable}: ${why}`).pipe(Effect.provideService(References.LogToStderr, true))
        )
      }
      return value
    }
  }
})
