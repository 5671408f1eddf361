/** The owner's socket, or its named pipe on Windows. Only the directory's owner, and its group if that may write, can use it. */
import {
  chmodSync,
  closeSync,
  constants,
  existsSync,
  fstatSync,
  lchownSync,
  lstatSync,
  mkdtempSync,
  renameSync,
  rmSync,
  statSync
} from "node:fs"
import type { Socket } from "node:net"
import { basename, join } from "node:path"
import { codeOf, inheritOwner, isRoot, openNoFollow, writeWholeFile } from "@reefkv/base"
import { Effect, Result, type Scope } from "effect"
import { pipeName, removeSocket, shortPath, socketPath } from "../protocol/socketDiscovery.ts"

type OnSocket = (socket: Socket) => void

/** The pending cleanups of all directories. They share one listener, because Node warns about more than ten. */
const cleanups = new Set<() => void>()
const onExit = (): void => {
  for (const run of cleanups) run()
}

/**
 * Runs the cleanup `end` when the scope closes, or when the process exits before that. Errors are ignored, because the
 * next owner removes leftover files.
 */
const atEnd = (end: () => void): Effect.Effect<void, never, Scope.Scope> =>
  Effect.suspend(() => {
    const run = (): void => {
      cleanups.delete(run)
      if (cleanups.size === 0) process.off("exit", onExit)
      Result.try(end)
    }
    if (cleanups.size === 0) process.on("exit", onExit)
    cleanups.add(run)
    return Effect.addFinalizer(() => Effect.sync(run))
  })

const listenOn = Effect.fnUntraced(function* (path: string, onSocket: OnSocket) {
  const server = process.getBuiltinModule("node:net").createServer(onSocket)
  yield* atEnd(() => server.close())
  yield* Effect.callback<void, Error>((resume) => {
    server.on("error", (error) => resume(Effect.fail(error)))
    // Without `exclusive`, a node:cluster worker would delegate listening to the primary process, which outlives the
    // worker.
    server.listen({ path, exclusive: true }, () => resume(Effect.void)).unref()
  })
})

/**
 * Returns the folder whose rights the socket gets. Root takes them from `store` if the directory may be a volume that
 * does not belong to the service.
 */
const modelOf = (directory: string): string => {
  const store = join(directory, "store")
  if (!isRoot() || !existsSync(store)) return directory
  const { mode, uid } = statSync(directory)
  return (mode & 0o002) !== 0 || statSync(store).uid !== uid ? store : directory
}

/**
 * Moves the socket `name` from this process's private `folder` into `directory`, after granting access to the owner of
 * that directory, and to its group if the group may write there.
 */
const publish = (directory: string, folder: string, name: string): void => {
  const fd = openNoFollow(folder, constants.O_RDONLY | constants.O_DIRECTORY)
  try {
    // A socket's mode can only be changed by path, and another user could swap the folder in that path. So root goes
    // through its open descriptor of the folder, which cannot be swapped.
    const pinned = `/proc/self/fd/${fd}`
    const { mode: folderMode, uid } = fstatSync(fd)
    const path = join(uid === 0 && process.versions["deno"] === undefined && existsSync(pinned) ? pinned : folder, name)
    const own = lstatSync(path)
    if (!own.isSocket() || own.uid !== uid || (folderMode & 0o077) !== 0) throw new Error(`${folder} is not private`)
    const mode = inheritOwner(modelOf(directory), own, (owner, group) => lchownSync(path, owner, group))
    chmodSync(path, 0o600 | (mode & 0o020 ? 0o060 : 0) | (mode & 0o002 ? 0o006 : 0))
    renameSync(path, socketPath(directory))
  } finally {
    closeSync(fd)
  }
}

/**
 * Listens until the scope closes. Accepted connections stay open after that. The socket is created in a private folder,
 * because its initial mode depends on the umask.
 */
export const listenOnSocket = Effect.fnUntraced(function* (
  directory: string,
  onSocket: OnSocket
): Effect.fn.Return<void, Error, Scope.Scope> {
  const folder = yield* Effect.try(() => mkdtempSync(`${socketPath(directory)}-`))
  const removeFolder = () => rmSync(folder, { recursive: true, force: true })
  yield* atEnd(removeFolder)
  yield* listenOn(yield* shortPath(directory, join(basename(folder), "s")), onSocket)
  yield* Effect.try(() => publish(directory, folder, "s"))
  yield* atEnd(() => removeSocket(directory))
  yield* Effect.try(removeFolder)
})

/**
 * Listens on a Windows named pipe until the scope closes. Each connection is an instance of the pipe, and `listen`
 * fails with EADDRINUSE while any instance exists. So an owner listens only once. If a busy guest is still connected to
 * the previous owner's pipe, the new pipe gets a name suffix, which guests read from `.socket`. Source: libuv
 * `src/win/pipe.c`, `uv_pipe_bind2` with FILE_FLAG_FIRST_PIPE_INSTANCE.
 */
export const listenOnPipe = Effect.fnUntraced(function* (
  directory: string,
  onSocket: OnSocket
): Effect.fn.Return<void, Error, Scope.Scope> {
  const usual = yield* Effect.try(() => pipeName(directory))
  const withOtherName = Effect.gen(function* () {
    const suffix = crypto.randomUUID()
    yield* listenOn(usual + suffix, onSocket)
    yield* Effect.try(() => writeWholeFile(socketPath(directory), suffix))
    yield* atEnd(() => removeSocket(directory))
  })
  yield* Effect.catchIf(
    listenOn(usual, onSocket),
    (error) => codeOf(error) === "EADDRINUSE",
    () => withOtherName
  )
})
