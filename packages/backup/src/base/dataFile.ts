/**
 * A data file with sorted keys and values: "REEFKV-1", and then items as in `items.ts` of @reefkv/wire. The checksum of
 * the whole file is in the manifest. It is a CRC-32, which is enough to find damage and much faster than SHA-256
 * (docs/internals/decisions/0024). For a compressed file, the size and the checksum refer to the uncompressed bytes.
 */

import { crc32 } from "@reefkv/base/checksum"
import { decodeItems, type Item, ItemsWriter, releaseOwned } from "@reefkv/wire"
import { Effect, Fiber } from "effect"
import { type Archive, ArchiveError } from "../archive/Archive.ts"
import { BackupError } from "../common/BackupError.ts"
import type { Pages } from "../common/pages.ts"
import { compressedPieces, plainPieces } from "./compressedFile.ts"

const magic = Buffer.from("REEFKV-1")
/** The checksum of a data file before its first item. */
export const emptyFileCrc = crc32(magic, 0)
/** The minimum number of bytes that are read from a file for one page, except for the last page. */
const pageBytesMin = 1024 * 1024

/** Items, encoded as they are stored in the file. */
export interface Chunk {
  readonly bytes: Uint8Array
  readonly count: number
}
/**
 * Each run of this effect returns the next chunk in key order, or undefined after the last chunk. A chunk can be empty.
 */
export type Chunks<E> = Effect.Effect<Chunk | undefined, E>

export const encodePage = (page: ReadonlyArray<Item>): Chunk => {
  const items = new ItemsWriter(pageBytesMin)
  for (const { expiresAt, key, value } of page) items.add(key, value, expiresAt)
  return { bytes: items.finish(), count: items.count }
}

export const encoded = <E>(pages: Pages<E>): Chunks<E> => Effect.map(pages, (page) => page && encodePage(page))

export const decoded = <E>(chunks: Chunks<E>): Pages<E> =>
  Effect.map(chunks, (chunk) => chunk && decodeItems(chunk.bytes)[0])

export interface Checksum {
  readonly crc32: number
  readonly bytes: number
}

export interface DataFile extends Checksum {
  readonly items: number
}

class Sum implements Checksum {
  crc32 = 0
  bytes = 0

  add(data: Uint8Array): Uint8Array {
    this.crc32 = crc32(data, this.crc32)
    this.bytes += data.length
    return data
  }

  equals(other: Checksum): boolean {
    return this.crc32 === other.crc32 && this.bytes === other.bytes
  }
}

/** Returns the location of a file, for use in messages. */
export const pathOf = (archive: Archive, name: string): string => `${archive.name.replace(/\/$/, "")}/${name}`

export const missingText = (archive: Archive, name: string): string => `${pathOf(archive, name)}: ENOENT (no such file)`

/**
 * Writes the chunks into a new data file, and returns its size and checksum, or undefined if the file exists already.
 * The next chunk is read while the current chunk is written. A written chunk's memory is freed at once if the chunk
 * owns its buffer, which a block received from another process does not.
 */
export const writeDataFile = <E>(
  archive: Archive,
  name: string,
  chunks: Chunks<E>,
  { isCompressed = false } = {}
): Effect.Effect<DataFile | undefined, E | ArchiveError> =>
  Effect.scopedWith(
    Effect.fnUntraced(function* (scope) {
      const sum = new Sum()
      let items = 0
      let next: Chunks<E> = Effect.succeed({ bytes: magic, count: 0 })
      let chunk: Chunk | undefined
      const content = Effect.gen(function* () {
        if (chunk !== undefined) releaseOwned(chunk.bytes)
        chunk = yield* next
        if (chunk === undefined) return undefined
        next = Fiber.join(yield* Effect.forkIn(chunks, scope, { startImmediately: true }))
        items += chunk.count
        return sum.add(chunk.bytes)
      })
      const stored = isCompressed ? compressedPieces(content) : content
      return (yield* archive.create(name, stored)) === "created" ? { ...sum, items } : undefined
    })
  )

const readPlain = Effect.fnUntraced(function* (archive: Archive, name: string, expected: Checksum | undefined) {
  const stored = yield* archive.read(name)
  const damaged = (why: string) =>
    new ArchiveError({ reason: "damaged", message: `${pathOf(archive, name)} is damaged: ${why}` })
  return stored && (yield* plainPieces(stored, expected?.bytes ?? Number.POSITIVE_INFINITY, damaged))
})

/** Reads the whole file, and compares its length and its checksum. */
export const checkDataFile = Effect.fnUntraced(function* (archive: Archive, name: string, expected: Checksum) {
  const pieces = yield* readPlain(archive, name, expected)
  if (pieces === undefined) return "missing"
  const sum = new Sum()
  for (let piece = yield* pieces; piece !== undefined; piece = yield* pieces) sum.add(piece)
  return sum.equals(expected) ? "intact" : "damaged"
}, Effect.scoped)

const openDataFile = Effect.fnUntraced(function* (archive: Archive, name: string, sum: Sum, expected?: Checksum) {
  const pieces = yield* readPlain(archive, name, expected)
  if (pieces === undefined) return yield* new BackupError({ code: "damaged", message: missingText(archive, name) })
  const refuse = (what: string) => new BackupError({ code: "damaged", message: `${pathOf(archive, name)} ${what}` })
  let rest: Uint8Array = new Uint8Array()
  let isEnded = false
  const pages: Pages<ArchiveError | BackupError> = Effect.gen(function* () {
    if (isEnded) return rest.length > 0 ? yield* refuse("ends within a value") : undefined
    const start = sum.bytes
    const gathered = [rest]
    while (!isEnded && sum.bytes - start < pageBytesMin) {
      const piece = yield* pieces
      if (piece === undefined) isEnded = true
      else gathered.push(sum.add(piece))
    }
    // Use a new buffer for each page, because the page's items are views of it.
    const read = Buffer.concat(gathered)
    if (start === 0 && !read.subarray(0, magic.length).equals(magic)) {
      return yield* refuse("is not a file of a backup that this version can read")
    }
    const data = start === 0 ? read.subarray(magic.length) : read
    const [items, used] = yield* Effect.try({ try: () => decodeItems(data), catch: () => refuse("is damaged") })
    rest = data.subarray(used)
    return items
  })
  return pages
})

/**
 * Reads a data file page by page. The checksum is verified at the end: on a mismatch, the read after the last page
 * fails instead of returning undefined.
 */
export const readDataFile = Effect.fnUntraced(function* (archive: Archive, name: string, expected: Checksum) {
  const sum = new Sum()
  const pages: Pages<ArchiveError | BackupError> = Effect.tap(
    yield* openDataFile(archive, name, sum, expected),
    (page) =>
      page !== undefined || sum.equals(expected)
        ? Effect.void
        : Effect.fail(new BackupError({ code: "damaged", message: `${pathOf(archive, name)} is damaged` }))
  )
  return pages
})

/** Reads a whole file to compute its checksum, its size and its number of items. */
export const describeDataFile = Effect.fnUntraced(function* (archive: Archive, name: string) {
  const sum = new Sum()
  const pages = yield* openDataFile(archive, name, sum)
  let items = 0
  for (let page = yield* pages; page !== undefined; page = yield* pages) items += page.length
  const file: DataFile = { ...sum, items }
  return file
}, Effect.scoped)
