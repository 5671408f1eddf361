/**
 * Explains a data directory that was deleted, moved or unmounted. Any file operation can be the first to fail then, each
 * with its own error, so the directory is examined after the failure.
 */
import { readdir } from "node:fs/promises"
import { basename, join, resolve } from "node:path"
import { expandHome, isBehindBrokenLink, vanishedText } from "@reefkv/base"
import { Cause, Effect, Predicate, type Scope } from "effect"
import { StartError } from "../settings/command.ts"

export type Watch = Effect.Effect<void, never, Scope.Scope>

const lookEveryMs = 2_000

/**
 * True if the directory is missing or empty. An unmounted disk leaves an empty mount point. Other errors, such as EIO,
 * do not prove that the files are gone.
 */
const isGone = (directory: string): Effect.Effect<boolean> =>
  Effect.promise(() =>
    readdir(directory).then(
      (entries) => entries.length === 0,
      ({ code }: NodeJS.ErrnoException) => code === "ENOENT" || code === "ENOTDIR"
    )
  )

/**
 * True if the failure may come from a file operation: it is an engine's error or a defect. Other errors, such as the
 * removal of a node, already name their cause.
 */
const mayBeOfFiles = (cause: Cause.Cause<unknown>): boolean =>
  cause.reasons.some(
    (reason) =>
      Cause.isDieReason(reason) || (Cause.isFailReason(reason) && Predicate.isTagged(reason.error, "EngineError"))
  )

/**
 * True if the error's message or path contains `part`. The stack trace is not searched, because it has the paths of
 * source files.
 */
const mentions = (cause: Cause.Cause<unknown>, part: string): boolean => {
  const error = Cause.squash(cause)
  return ["message", "path"].some((key) => Predicate.hasProperty(error, key) && String(error[key]).includes(part))
}

/**
 * Runs a server, and replaces its failure by a clear message if its data directory has vanished. The server must run
 * `watch` as soon as it serves. `folders` are the subfolders of a node's scheduler and store.
 *
 * If the directory vanishes while the server keeps running on its open files, the error is only logged, because
 * stopping the server would discard the last copy of its data.
 */
export const explainingVanished = <A, E, R>(
  dataDir: string,
  serve: (watch: Watch) => Effect.Effect<A, E, R>,
  folders: ReadonlyArray<string> = []
): Effect.Effect<A, E | StartError, R> =>
  Effect.suspend(() => {
    const directory = resolve(expandHome(dataDir))
    const paths = [directory, ...folders.map((folder) => join(directory, folder))]
    // The directories that were seen with files. Only these can vanish, since an in-memory engine never has files.
    const seen = new Set<string>()
    const findVanished = Effect.gen(function* () {
      const vanished: Array<string> = []
      for (const path of paths) {
        if (!(yield* isGone(path))) seen.add(path)
        else if (seen.has(path)) vanished.push(path)
      }
      return vanished
    })
    const logOnce = Effect.gen(function* () {
      // Only the directory itself is watched, because a node deletes the folder of a removed scheduler.
      while (!(seen.has(directory) && (yield* isGone(directory)))) yield* Effect.sleep(lookEveryMs)
      yield* Effect.logError(vanishedText(directory))
    })
    const watch = Effect.andThen(findVanished, Effect.asVoid(Effect.forkScoped(logOnce)))
    const explain = Effect.fnUntraced(function* (cause: Cause.Cause<E>) {
      if (Cause.hasInterruptsOnly(cause)) return yield* Effect.failCause(cause)
      const vanished = mayBeOfFiles(cause) ? yield* findVanished : []
      // Blame a subfolder only if the error mentions it. The node may have deleted that folder itself, which must not
      // hide a later failure of its store.
      const isCause = (path: string): boolean =>
        path === directory || mentions(cause, join(basename(directory), basename(path)))
      const path = vanished.find(isCause) ?? paths.find(isBehindBrokenLink)
      if (path === undefined) return yield* Effect.failCause(cause)
      yield* Effect.logDebug(Cause.pretty(cause))
      return yield* new StartError({ message: vanishedText(path) })
    })
    // Explain the failure even after an interruption. A signal interrupts the server, and closing its files can then
    // fail too.
    return Effect.uninterruptibleMask((restore) =>
      Effect.andThen(findVanished, Effect.catchCause(restore(serve(watch)), explain))
    )
  })
