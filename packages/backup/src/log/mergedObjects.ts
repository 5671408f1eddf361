/**
 * A merged object combines consecutive log objects, each with its head and all its changes. Its content has this entry
 * for each of them:
 *
 *   the object's checksum (32 bytes) │ length of its content (4) │ its content (LogObject.ts)
 *
 * Its name begins with the number of its last log object, so a single list request finds the merged object that
 * contains a given number.
 */

import { hex } from "@reefkv/wire"
import { Effect, Result, Stream } from "effect"
import type { Archive, ArchiveError } from "../archive/Archive.ts"
import { checksumBytes, objectError, readSealed, seal } from "./envelope.ts"
import { decodeContent, encodeContent, type LogObject } from "./LogObject.ts"

const mergedPrefix = "merged/"
/**
 * The maximum number of log objects in a merged object. With this size, the busiest log has 576 merged objects per day.
 * A restore reads about this many unmerged objects at the end of the log.
 */
export const mergedObjectsMax = 200
const entryHeadBytes = checksumBytes + 4

/** A range of log object numbers. Both ends are inclusive. */
export interface NumberRange {
  readonly first: number
  readonly last: number
}

const padded = (number: number): string => String(number).padStart(12, "0")
export const mergedName = ({ first, last }: NumberRange): string => `${mergedPrefix}${padded(last)}-${padded(first)}`

/** The merged objects that end at `from` or later, in the order of their ends. Other files are ignored. */
export const listMerged = (archive: Archive, from: number): Stream.Stream<NumberRange, ArchiveError> =>
  archive.list(mergedPrefix, { after: mergedPrefix + padded(from) }).pipe(
    Stream.filter(({ name }) => /^\d{12}-\d{12}$/.test(name.slice(mergedPrefix.length))),
    Stream.map(({ name }) => ({ first: Number(name.slice(-12)), last: Number(name.slice(-25, -13)) }))
  )

/**
 * Lists the merged objects that overlap the range. Merged objects can overlap each other if two writers have merged at
 * the same time.
 */
export const findMerged = (archive: Archive, { first, last }: NumberRange) =>
  listMerged(archive, first).pipe(
    Stream.takeWhile((range) => range.last < last + mergedObjectsMax),
    Stream.filter((range) => range.first <= last),
    Stream.runCollect
  )

export const encodeMerged = (objects: ReadonlyArray<LogObject>): Effect.Effect<Uint8Array> => {
  const parts = objects.flatMap(({ changes, rawChanges, sha256, ...fields }) => {
    const content = encodeContent(fields, changes, rawChanges)
    const head = Buffer.alloc(entryHeadBytes)
    head.write(sha256, "hex")
    head.writeUInt32BE(content.length, checksumBytes)
    return [head, content]
  })
  const hasRawChanges = objects.some(({ rawTs }) => rawTs !== undefined)
  return Effect.map(seal(Buffer.concat(parts), { hasRawChanges }), ({ bytes }) => bytes)
}

/** Reads a merged object. Fails unless it contains exactly the log objects that its name states. */
export const readMerged = Effect.fnUntraced(function* (archive: Archive, range: NumberRange) {
  const name = mergedName(range)
  const { content } = yield* readSealed(archive, name)
  const view = new DataView(content.buffer, content.byteOffset, content.length)
  const objects: Array<LogObject> = []
  let at = 0
  while (at + entryHeadBytes <= content.length) {
    const end = at + entryHeadBytes + view.getUint32(at + checksumBytes)
    const object = decodeContent(
      content.subarray(at + entryHeadBytes, end),
      hex(content.subarray(at, at + checksumBytes))
    )
    if (Result.isFailure(object)) return yield* objectError(archive, name, object.failure)
    if (object.success.number !== range.first + objects.length) break
    objects.push(object.success)
    at = end
  }
  if (at === content.length && objects.at(-1)?.number === range.last) return objects
  return yield* objectError(archive, name, "was replaced: it does not have the objects that its name states")
})
