/**
 * The envelope around the content of a log object or a merged object:
 *
 *   "RKVL" │ length of the label (4 bytes) │ label, as JSON │ the content in frames │ SHA-256 of all earlier bytes (32)
 *
 * In format 1 the uncompressed content follows "RKVL" directly, and its JSON head is in the place of the label. Every
 * release can therefore read the format number of an object from any other release.
 */
import { createHash } from "node:crypto"
import { hex } from "@reefkv/wire"
import { Effect, Option, Schema } from "effect"
import { type Archive, ArchiveError } from "../archive/Archive.ts"
import { readWhole } from "../archive/chunks.ts"
import { BackupError } from "../common/BackupError.ts"
import { compress, expand } from "../common/frames.ts"

/** Format 3 is for a log with changes of raw keys, which a reader of format 2 would lose. */
const formatMax = 3
const magic = 0x524b564c
const labelOffset = 8
export const checksumBytes = 32
/**
 * The maximum size of an object's content. It is far more than a full object that ends with the largest possible value.
 */
const contentBytesMax = 512 * 1_048_576

const labelIn = Schema.decodeUnknownOption(
  Schema.fromJsonString(Schema.Struct({ format: Schema.Int, bytes: Schema.optionalKey(Schema.Int) }))
)

export const seal = Effect.fnUntraced(function* (content: Uint8Array, { hasRawChanges = false } = {}) {
  const label = JSON.stringify({ format: hasRawChanges ? 3 : 2, bytes: content.length })
  const start = Buffer.alloc(labelOffset + label.length)
  start.writeUInt32BE(magic, 0)
  start.writeUInt32BE(label.length, 4)
  start.write(label, labelOffset)
  const frames = yield* compress(content)
  const checksum = createHash("sha256").update(start).update(frames).digest()
  const bytes: Uint8Array = Buffer.concat([start, frames, checksum])
  return { bytes, sha256: hex(checksum) }
})

export const objectError = (archive: Archive, name: string, what: string): BackupError =>
  new BackupError({ code: "damaged", message: `${name} in ${archive.name} ${what}` })

/**
 * Reads an object, verifies its checksum, and decompresses its content. Returns undefined if the object is absent, and
 * fails if it is truncated or modified.
 */
export const readSealedIfPresent = Effect.fnUntraced(function* (archive: Archive, name: string) {
  const fail = (what: string) => objectError(archive, name, what)
  const notOfLog = "is damaged, or is not an object of a backup's log"
  const bytes = yield* Effect.mapError(readWhole(archive, name), (error) =>
    error.plainMagic === undefined || error.plainMagic === magic ? error : fail(notOfLog)
  )
  if (bytes === undefined) return undefined
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  const end = bytes.length - checksumBytes
  if (end < labelOffset) return yield* fail(`is truncated: it has only ${bytes.length} bytes`)
  if (view.getUint32(0) !== magic) return yield* fail(notOfLog)
  const sha256 = hex(bytes.subarray(end))
  if (hex(createHash("sha256").update(bytes.subarray(0, end)).digest()) !== sha256) {
    return yield* fail("is damaged: its checksum is wrong, so it was truncated or modified")
  }
  const at = labelOffset + view.getUint32(4)
  const label = Option.getOrUndefined(labelIn(new TextDecoder().decode(bytes.subarray(labelOffset, at))))
  if (label?.format === 1) return { content: bytes.subarray(4, end), sha256 }
  if (label !== undefined && label.format > formatMax) {
    const { message } = fail(`has format ${label.format}, which only a later release of ReefKV reads`)
    return yield* new ArchiveError({ reason: "unsupported", message })
  }
  if (label?.bytes === undefined) return yield* fail("is damaged: its header is not valid")
  if (label.bytes < 0 || label.bytes > contentBytesMax) return yield* fail("is damaged: it states an impossible size")
  const content = yield* Effect.mapError(expand(bytes.subarray(at, end), label.bytes), (why) =>
    fail(`is damaged: ${why}`)
  )
  return { content, sha256 }
})

export const readSealed = Effect.fnUntraced(function* (archive: Archive, name: string) {
  return (yield* readSealedIfPresent(archive, name)) ?? (yield* objectError(archive, name, "is missing"))
})
