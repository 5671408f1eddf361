/**
 * How a guest finds the owner of a directory. It creates the empty file `.knock`; the owner sees that, listens on `.socket` until
 * the guest has connected, and removes both. An owner that cannot listen writes the reason into it.
 *
 * So the directory has a socket, which `fs.cp` and many other tools refuse to copy, only for a moment. And it is in the directory,
 * so containers and services with a private `/tmp` share it as they share the files.
 */
import { mkdtempSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { type Cause, Effect, type Scope } from "effect"

export const knockPath = (directory: string): string => join(directory, ".knock")
export const socketPath = (directory: string): string => join(directory, ".socket")

/** Returns the owner's reason, if it cannot listen. Throws if the directory cannot be written. */
export const knock = (directory: string): string | undefined => {
  const path = knockPath(directory)
  writeFileSync(path, "", { flag: "a" })
  try {
    return readFileSync(path, "utf8") || undefined
  } catch (error) {
    // The owner has answered meanwhile.
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined
    throw error
  }
}

export const isKnocking = (directory: string): boolean =>
  statSync(knockPath(directory), { throwIfNoEntry: false })?.size === 0

export const removeKnock = (directory: string): void => rmSync(knockPath(directory), { force: true })
export const removeSocket = (directory: string): void => rmSync(socketPath(directory), { force: true })

/** The limit of macOS; Linux has 107. A longer path is cut off without an error. */
const socketPathBytesMax = 103

/** What to listen on or to connect to, until the scope closes. */
export const socketAddress = (directory: string): Effect.Effect<string, Cause.UnknownError, Scope.Scope> =>
  Effect.suspend(() => {
    if (process.platform === "win32") {
      // By default only the user that creates a pipe, and administrators, may write to it.
      return Effect.map(
        Effect.try(() => statSync(directory, { bigint: true })),
        ({ dev, ino }) => `\\\\.\\pipe\\reefkv-${dev}-${ino}`
      )
    }
    const path = socketPath(directory)
    if (Buffer.byteLength(path) <= socketPathBytesMax) return Effect.succeed(path)
    return Effect.gen(function* () {
      const folder = yield* Effect.acquireRelease(
        Effect.try(() => mkdtempSync("/tmp/reefkv-")),
        (made) => Effect.sync(() => rmSync(made, { recursive: true, force: true }))
      )
      yield* Effect.try(() => symlinkSync(directory, join(folder, "link")))
      return socketPath(join(folder, "link"))
    })
  })
