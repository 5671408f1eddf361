/**
 * How a guest finds the socket of the process that owns a directory.
 *
 *   1. The guest creates the empty file `.knock`. This is the connect request.
 *   2. The owner watches for that file, and listens on `.socket`. If it cannot listen, it writes the reason into `.knock`.
 *   3. The guest connects, and the owner removes both files.
 *
 * The socket exists only for a moment, because `fs.cp` and many other tools refuse to copy a socket. It is inside the directory,
 * so that containers and services with a private `/tmp` can use it. Windows has a named pipe instead: see listen.ts.
 */

import {
  closeSync,
  constants,
  existsSync,
  fstatSync,
  lstatSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync
} from "node:fs"
import { join } from "node:path"
import { codeOf, ensureFile, openNoFollow } from "@reefkv/base"
import { type Cause, Effect, type Scope } from "effect"

const socketName = ".socket"

const connectRequestPath = (directory: string): string => join(directory, ".knock")
export const socketPath = (directory: string): string => join(directory, socketName)

/**
 * Calls `use` with the open file. Links are not followed, because another user of the directory may have put one in the
 * file's place. Returns undefined if the file is absent or has another hard link.
 */
const withFile = <A>(path: string, flags: number, use: (fd: number) => A): A | undefined => {
  let fd: number | undefined
  try {
    fd = openNoFollow(path, flags | constants.O_NONBLOCK)
    if (fstatSync(fd).nlink > 1) return undefined
    return use(fd)
  } catch (error) {
    // The other process has removed the file meanwhile.
    if (codeOf(error) === "ENOENT") return undefined
    throw error
  } finally {
    if (fd !== undefined) closeSync(fd)
  }
}

const textOf = (path: string): string | undefined =>
  withFile(path, constants.O_RDONLY, (fd) => readFileSync(fd, "utf8")) || undefined

/**
 * Creates the connect request. Returns the owner's reason if it has answered that it cannot listen. Throws if the
 * directory cannot be written.
 */
export const requestConnection = (directory: string): string | undefined => {
  ensureFile(connectRequestPath(directory))
  return textOf(connectRequestPath(directory))
}

export const refuseConnectRequest = (directory: string, why: string): void =>
  withFile(connectRequestPath(directory), constants.O_WRONLY, (fd) => writeFileSync(fd, why))

export const hasConnectRequest = (directory: string): boolean =>
  lstatSync(connectRequestPath(directory), { throwIfNoEntry: false })?.size === 0

export const removeConnectRequest = (directory: string): void => rmSync(connectRequestPath(directory), { force: true })
export const removeSocket = (directory: string): void => rmSync(socketPath(directory), { force: true })

/** Removes a leftover socket, and the private folders in which sockets are created (listen.ts). */
export const removeLeftSockets = (directory: string): void => {
  removeSocket(directory)
  for (const name of readdirSync(directory)) {
    if (/^\.socket-\w{6}$/.test(name)) rmSync(join(directory, name), { recursive: true, force: true })
  }
}

/** The maximum length of a socket path on macOS; Linux allows 107. A longer path is silently truncated. */
const socketPathBytesMax = 103

/**
 * Returns a path to `name` in the directory that is short enough for a socket address. It is valid until the scope
 * closes.
 */
export const shortPath = (directory: string, name: string): Effect.Effect<string, Cause.UnknownError, Scope.Scope> =>
  Effect.gen(function* () {
    const path = join(directory, name)
    if (Buffer.byteLength(path) <= socketPathBytesMax) return path
    // Prefer /proc, which needs no writable folder. Deno allows /proc only to programs that have all permissions.
    if (process.platform === "linux" && process.versions["deno"] === undefined && existsSync("/proc/self/fd")) {
      const fd = yield* Effect.acquireRelease(
        Effect.try(() => openSync(directory, constants.O_RDONLY | constants.O_DIRECTORY)),
        (opened) => Effect.sync(() => closeSync(opened))
      )
      return `/proc/self/fd/${fd}/${name}`
    }
    const folder = yield* Effect.acquireRelease(
      Effect.try(() => mkdtempSync("/tmp/reefkv-")),
      (made) => Effect.sync(() => rmSync(made, { recursive: true, force: true }))
    )
    yield* Effect.try(() => symlinkSync(directory, join(folder, "link")))
    return join(folder, "link", name)
  })

/**
 * The name of the directory's pipe on Windows. By default only the pipe's creator and administrators may write to it.
 */
export const pipeName = (directory: string): string => {
  const { dev, ino } = statSync(directory, { bigint: true })
  return `\\\\.\\pipe\\reefkv-${dev}-${ino}`
}

/** The path of the owner's socket or pipe. It is valid until the scope closes. */
export const ownerAddress = (directory: string): Effect.Effect<string, Cause.UnknownError, Scope.Scope> =>
  Effect.suspend(() =>
    process.platform === "win32"
      ? Effect.try(() => pipeName(directory) + (textOf(socketPath(directory)) ?? ""))
      : shortPath(directory, socketName)
  )
