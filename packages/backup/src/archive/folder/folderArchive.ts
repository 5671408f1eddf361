/**
 * An archive in a folder: each object is a plain file at the path of its name. Files and folders inherit the
 * permissions of the top folder. A folder that does not exist is an empty archive, and the first object creates it.
 *
 * Syncs never block the thread, because the same thread may serve a store.
 */
import { constants, type Dirent } from "node:fs"
import { type FileHandle, lstat, open, readdir, rm, rmdir, stat, unlink } from "node:fs/promises"
import { dirname, join, resolve } from "node:path"
import {
  codeOf,
  createEmptyFile,
  draftIn,
  ensureFolder,
  isDenied,
  isDraft,
  publish,
  syncDataLater,
  syncDirectoryLater
} from "@reefkv/base"
import { messageOf } from "@reefkv/wire"
import { Clock, Effect, Fiber, Option, Stream } from "effect"
import {
  type Archive,
  ArchiveError,
  type Chunks,
  checkName,
  checkPrefix,
  compareNames,
  type ListedObject
} from "../Archive.ts"
import { chunksOf } from "../chunks.ts"
import { type AskVolume, Root } from "./Root.ts"

const readBytes = 1024 * 1024
/**
 * A file is synced after this many bytes while it is written. A single large sync at its end would delay the syncs of a
 * store on the same disk.
 */
const syncBytes = 8 * 1024 * 1024
const pageObjects = 256
/**
 * How often the creation of a temporary file is attempted. It can fail because a concurrent `delete` has just removed
 * its folder, which had become empty.
 */
const draftAttemptsMax = 4

const unlessAbsent = <A>(call: Promise<A>): Promise<A | undefined> =>
  call.catch((cause) => (["ENOENT", "ENOTDIR"].includes(codeOf(cause)) ? undefined : Promise.reject(cause)))

/**
 * Yields the names of the files below `folder` that begin with `prefix` and sort after `after`, in order. `folder` is
 * empty or ends with `/`.
 */
async function* walk(
  root: string,
  folder: string,
  prefix: string,
  after: string,
  isWanted: (fileName: string) => boolean
): AsyncGenerator<string> {
  const entries = (await unlessAbsent(readdir(join(root, folder), { withFileTypes: true }))) ?? []
  const isVisited = (entry: Dirent) => (entry.isDirectory() ? !entry.name.startsWith(".") : isWanted(entry.name))
  const names = entries
    .filter(isVisited)
    .map((entry) => folder + entry.name + (entry.isDirectory() ? "/" : ""))
    .filter((name) => name.startsWith(prefix))
    .filter((name) => compareNames(name, after) > 0 || (name.endsWith("/") && after.startsWith(name)))
    .sort(compareNames)
  for (const name of names) {
    if (name.endsWith("/")) yield* walk(root, name, prefix, after, isWanted)
    else yield name
  }
}

export const makeFolderArchive = (folder: string, askVolume?: AskVolume): Archive => {
  const root = new Root(resolve(folder), askVolume)
  const failure = (name: string, cause: unknown) =>
    new ArchiveError({
      reason: isDenied(cause) ? "denied" : "unreachable",
      message: `${join(folder, name)}: ${messageOf(cause)}`
    })
  /** Runs a file system call. It cannot be interrupted, because its file must stay open until the call ends. */
  const onFile = <A>(name: string, use: () => Promise<A>): Effect.Effect<A, ArchiveError> =>
    Effect.uninterruptible(Effect.tryPromise({ try: use, catch: (cause) => failure(name, cause) }))
  /**
   * Like `onFile`, but first waits until the volume answers. Use it for the first call of an operation. That wait can
   * be interrupted.
   */
  const onRoot = <A>(use: () => Promise<A>) =>
    Effect.andThen(
      Effect.promise(() => root.answers()),
      onFile("", use)
    )
  const rootExists = onRoot(async () => root.exists())
  const foldersAbove = (name: string): Array<string> =>
    name.split("/").map((_, depth, parts) => join(root.path, ...parts.slice(0, depth)))
  const filesOf = (prefix: string, after: string, isWanted: (fileName: string) => boolean) =>
    walk(root.path, prefix.slice(0, prefix.lastIndexOf("/") + 1), prefix, after, isWanted)

  const openDraft = async (name: string): Promise<{ readonly path: string; readonly file: FileHandle }> => {
    for (let attempt = 1; ; attempt++) {
      const path = draftIn(dirname(join(root.path, name)))
      try {
        for (const above of foldersAbove(name).slice(1)) ensureFolder(above)
        createEmptyFile(path)
        return { path, file: await open(path, constants.O_WRONLY | constants.O_APPEND | constants.O_NOFOLLOW) }
      } catch (cause) {
        if (codeOf(cause) !== "ENOENT" || attempt === draftAttemptsMax) throw cause
      }
    }
  }

  const fill = Effect.fnUntraced(function* <E>(name: string, file: FileHandle, chunks: Chunks<E>) {
    const sync = onFile(
      name,
      () => new Promise<void>((done, fail) => syncDataLater(file.fd, (error) => (error ? fail(error) : done())))
    )
    let unsyncedBytes = 0
    let syncing: Effect.Effect<void, ArchiveError> = Effect.void
    for (;;) {
      const piece = yield* chunks
      if (piece === undefined) break
      yield* onFile(name, () => file.writeFile(piece))
      unsyncedBytes += piece.length
      if (unsyncedBytes < syncBytes) continue
      yield* syncing
      unsyncedBytes = 0
      syncing = Fiber.join(yield* Effect.forkScoped(sync))
    }
    yield* syncing
    yield* sync
  })

  return {
    name: folder,
    create: Effect.fnUntraced(function* <E>(name: string, content: Uint8Array | Chunks<E>) {
      yield* checkName(folder, name)
      yield* onRoot(async () => root.ensure())
      const draft = yield* Effect.acquireRelease(
        onFile(name, () => openDraft(name)),
        // Ignore errors of the cleanup, because the outcome is already decided. A temporary file that cannot be removed
        // is left to `removeUnfinished`.
        ({ file, path }) => Effect.ignore(onFile(name, () => file.close().finally(() => rm(path, { force: true }))))
      )
      yield* fill(name, draft.file, chunksOf(content))
      return yield* onFile(name, async () => {
        const isCreated = publish(draft.path, join(root.path, name))
        // Sync the folders even if the object existed. An earlier call may have created it, and been killed before this
        // sync.
        await Promise.all(foldersAbove(name).map(syncDirectoryLater))
        return isCreated ? ("created" as const) : ("exists" as const)
      })
    }, Effect.scoped),

    read: Effect.fnUntraced(function* (name) {
      yield* checkName(folder, name)
      if (!(yield* rootExists)) return undefined
      const file = yield* Effect.acquireRelease(
        onFile(name, () => unlessAbsent(open(join(root.path, name), "r"))),
        (file) => Effect.promise(async () => file?.close())
      )
      if (file === undefined) return yield* Effect.as(rootExists, undefined)
      const found = yield* onFile(name, () => file.stat())
      if (found.isDirectory()) return undefined
      let restBytes = found.size
      return onFile(name, async () => {
        if (restBytes === 0) return undefined
        const buffer = Buffer.allocUnsafe(Math.min(readBytes, restBytes))
        const { bytesRead } = await file.read(buffer, 0, buffer.length)
        if (bytesRead === 0) throw new Error("the file became shorter while it was read")
        restBytes -= bytesRead
        return buffer.subarray(0, bytesRead)
      })
    }),

    list: (prefix, options) =>
      Stream.suspend(() => {
        const limit = options?.limit ?? Infinity
        const wanted = Math.min(limit, pageObjects)
        const names = filesOf(prefix, options?.after ?? "", (fileName) => !fileName.startsWith("."))
        const sized = async (name: string): Promise<Array<ListedObject>> => {
          const found = await unlessAbsent(stat(join(root.path, name)))
          return found?.isFile() ? [{ name, bytes: found.size }] : []
        }
        const nextPage = onRoot(async () => {
          root.exists()
          const page: Array<string> = []
          while (page.length < wanted) {
            const next = await names.next()
            if (next.done) break
            page.push(next.value)
          }
          const objects = (await Promise.all(page.map(sized))).flat()
          // Without this check, a volume that went away meanwhile would look like the end of the list.
          root.exists()
          return [objects, page.length === wanted ? Option.some(undefined) : Option.none()] as const
        })
        const pages = Stream.paginate(undefined, () => Effect.andThen(checkPrefix(folder, prefix), nextPage))
        return Stream.take(pages, limit)
      }),

    delete: Effect.fnUntraced(function* (name) {
      yield* checkName(folder, name)
      if (!(yield* rootExists)) return
      yield* onFile(name, async () => {
        await unlessAbsent(unlink(join(root.path, name)))
        for (const above of foldersAbove(name).reverse()) {
          // Remove the parent folders that have become empty. A folder that cannot be removed, usually because it has
          // other files, does no harm.
          const stays = above === root.path || (await rmdir(above).catch((cause) => codeOf(cause) !== "ENOENT"))
          // Sync the deletion. Callers delete in a deliberate order, such as a manifest before its files, which must
          // survive a power loss.
          if (stays) return await unlessAbsent(syncDirectoryLater(above))
        }
      })
    }),

    removeUnfinished: Effect.fnUntraced(function* (prefix, ageMs) {
      yield* checkPrefix(folder, prefix)
      const latestMs = (yield* Clock.currentTimeMillis) - ageMs
      yield* onRoot(async () => {
        for await (const name of filesOf(prefix, "", isDraft)) {
          const path = join(root.path, name)
          const found = await unlessAbsent(lstat(path))
          if (found !== undefined && Math.floor(found.mtimeMs) <= latestMs) await rm(path, { force: true })
        }
      })
    })
  }
}
