/**
 * A file with sorted keys and values: "REEFKV-1", and then items as in `items.ts` of @reefkv/wire. The checksum of the whole file
 * is in the manifest. It is a CRC-32, which is enough to find damage and much faster than SHA-256 (docs/decisions/0024).
 */
import { constants, type FileHandle, open, rename, rm } from "node:fs/promises"
import { crc32 } from "@reefkv/checksum"
import { createEmptyFile, syncDataLater, syncDirectory } from "@reefkv/disk/internal"
import { decodeItems, ItemsWriter, releaseItems } from "@reefkv/wire"
import { Effect, Fiber, type Scope } from "effect"
import { BackupError, messageOf } from "../common/BackupError.ts"
import type { Pages } from "../common/pages.ts"

const magic = Buffer.from("REEFKV-1")
const readBytes = 1024 * 1024
/** A file is synced in pieces while it is written. One sync at its end would delay those of a store on the same disk. */
const syncBytes = 8 * 1024 * 1024

/** Items in the form of the file. */
export interface Chunk {
  readonly bytes: Uint8Array
  readonly count: number
}
/** The next chunk, in key order; undefined after the last one. It can be empty. */
export type Chunks<E> = Effect.Effect<Chunk | undefined, E>

export const encoded = <E>(pages: Pages<E>): Chunks<E> =>
  Effect.map(pages, (page) => {
    if (page === undefined) return undefined
    const items = new ItemsWriter(readBytes)
    for (const { expiresAt, key, value } of page) items.add(key, value, expiresAt)
    return { bytes: items.finish(), count: items.count }
  })

export const decoded = <E>(chunks: Chunks<E>): Pages<E> =>
  Effect.map(chunks, (chunk) => chunk && decodeItems(chunk.bytes)[0])

export interface DataFile {
  readonly crc32: number
  readonly bytes: number
  readonly items: number
}

const failed = (path: string) => (cause: unknown) => new BackupError({ message: `${path}: ${messageOf(cause)}` })

/** An operation on a file of the backup, with the path in its error. */
export const onFile = <A>(path: string, use: () => Promise<A>): Effect.Effect<A, BackupError> =>
  Effect.tryPromise({ try: use, catch: failed(path) })

/** After this, the names of the files in the folder are on the disk too. */
export const syncFolder = (folder: string): Effect.Effect<void, BackupError> =>
  onFile(folder, async () => syncDirectory(folder))

/** Makes the content durable. It cannot be interrupted, because the file must stay open until its end. */
export const syncContent = (path: string, { fd }: FileHandle): Effect.Effect<void, BackupError> =>
  Effect.uninterruptible(
    Effect.callback((resume) =>
      syncDataLater(fd, (error) => resume(error === undefined ? Effect.void : Effect.fail(failed(path)(error))))
    )
  )

/** Replaces a file, or a link, by an empty file with the rights of its folder. */
export const openNewFile = async (path: string): Promise<FileHandle> => {
  await rm(path, { force: true })
  createEmptyFile(path)
  return openToAppend(path)
}

export const openToAppend = (path: string): Promise<FileHandle> =>
  open(path, constants.O_WRONLY | constants.O_APPEND | constants.O_NOFOLLOW)

const opened = (path: string, flags: "r" | "w"): Effect.Effect<FileHandle, BackupError, Scope.Scope> =>
  Effect.acquireRelease(
    onFile(path, () => (flags === "w" ? openNewFile(path) : open(path, flags))),
    (file) => Effect.promise(() => file.close())
  )

/**
 * The file appears under its name when it is complete and on the disk. The name itself needs `syncFolder`. The next chunk is read while
 * one is written, and the bytes of a written one are freed.
 */
export const writeDataFile = <E>(path: string, chunks: Chunks<E>): Effect.Effect<DataFile, E | BackupError> =>
  Effect.scoped(
    Effect.gen(function* () {
      const part = `${path}.part`
      const file = yield* opened(part, "w")
      let sum = 0
      let bytes = 0
      let items = 0
      const write = (data: Uint8Array) => {
        sum = crc32(data, sum)
        bytes += data.length
        return onFile(part, () => file.writeFile(data))
      }
      yield* write(magic)
      let syncedBytes = 0
      let syncing: Effect.Effect<void, BackupError> = Effect.void
      for (let chunk = yield* chunks; chunk !== undefined; ) {
        const next = yield* Effect.forkScoped(chunks, { startImmediately: true })
        yield* write(chunk.bytes)
        releaseItems(chunk.bytes)
        items += chunk.count
        if (bytes - syncedBytes >= syncBytes) {
          yield* syncing
          syncedBytes = bytes
          syncing = Fiber.join(yield* Effect.forkScoped(syncContent(part, file)))
        }
        chunk = yield* Fiber.join(next)
      }
      yield* syncing
      yield* syncContent(part, file)
      yield* onFile(path, () => rename(part, path))
      return { crc32: sum, bytes, items }
    })
  )

/** Reads the whole file, and compares its length and its checksum. */
export const isIntact = (path: string, expected: Omit<DataFile, "items">): Effect.Effect<boolean, BackupError> =>
  Effect.scoped(
    Effect.gen(function* () {
      const file = yield* opened(path, "r")
      let sum = 0
      let bytes = 0
      const buffer = Buffer.allocUnsafe(readBytes)
      for (;;) {
        const { bytesRead } = yield* onFile(path, () => file.read(buffer, 0, readBytes))
        if (bytesRead === 0) return bytes === expected.bytes && sum === expected.crc32
        sum = crc32(buffer.subarray(0, bytesRead), sum)
        bytes += bytesRead
      }
    })
  )

/** The checksum must have been compared before. */
export const readDataFile = Effect.fnUntraced(function* (path: string) {
  const file = yield* opened(path, "r")
  let rest = Buffer.alloc(0)
  let isFirst = true
  const next: Pages<BackupError> = Effect.gen(function* () {
    // A new buffer for each page: its items are views.
    const buffer = Buffer.allocUnsafe(readBytes)
    const { bytesRead } = yield* onFile(path, () => file.read(buffer, 0, readBytes))
    const read = buffer.subarray(0, bytesRead)
    if (isFirst && !read.subarray(0, magic.length).equals(magic)) {
      return yield* new BackupError({ message: `${path} is not a file of a backup that this version can read` })
    }
    const data = Buffer.concat([rest, isFirst ? read.subarray(magic.length) : read])
    isFirst = false
    const [items, used] = decodeItems(data)
    rest = data.subarray(used)
    if (bytesRead > 0) return items
    if (rest.length > 0) return yield* new BackupError({ message: `${path} ends within a value` })
    return undefined
  })
  return next
})
