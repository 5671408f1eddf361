/**
 * Compression in frames that do not depend on each other:
 *
 *   plain length (4 bytes) │ stored length (4) │ a zlib stream, or the plain bytes if both lengths are equal
 *
 * zlib is called synchronously, because its thread pool would make a simulation depend on real time. Frames are
 * therefore small, and the code yields to other work between two frames.
 */

import { messageOf } from "@reefkv/wire"
import { Effect, Result } from "effect"

/** Loads zlib on first use, because most programs never make a backup. */
const zlib = () => process.getBuiltinModule("node:zlib")

const frameHeadBytes = 8
export const frameBytesMax = 256 * 1024
/** The compression level. It is a fast level, because the backup shares its thread with the database. */
const level = 2
/**
 * The number of samples that are compressed first, to detect incompressible data such as images. zlib is slowest for
 * exactly such data.
 */
const samples = 4
const sampleBytes = 2048
/**
 * A frame is compressed only if its samples shrink below this share of their size. Compressing just the keys and
 * timestamps saves about a tenth, which is not worth the time.
 */
const worthwhileShare = 0.8

const mayShrink = (plain: Uint8Array): boolean => {
  const step = Math.floor(plain.length / samples)
  if (step < 4 * sampleBytes) return true
  const sample = Buffer.concat(
    Array.from({ length: samples }, (_, i) => plain.subarray(i * step, i * step + sampleBytes))
  )
  return zlib().deflateSync(sample, { level }).length < worthwhileShare * sample.length
}

/** Compresses `bytes` into frames. The result shares no memory with `bytes`. */
export const compress = Effect.fnUntraced(function* (bytes: Uint8Array): Effect.fn.Return<Uint8Array> {
  const parts: Array<Uint8Array> = []
  for (let at = 0; at < bytes.length; at += frameBytesMax) {
    if (at > 0) yield* Effect.yieldNow
    const plain = bytes.subarray(at, at + frameBytesMax)
    const deflated = mayShrink(plain) ? zlib().deflateSync(plain, { level }) : plain
    const stored = deflated.length < plain.length ? deflated : plain
    const head = Buffer.alloc(frameHeadBytes)
    head.writeUInt32BE(plain.length, 0)
    head.writeUInt32BE(stored.length, 4)
    parts.push(head, stored)
  }
  return Buffer.concat(parts)
})

export const cutText = "it is truncated within a compressed frame"
export const expandsText = (bytes: number): string => `it expands past its stated size of ${bytes} bytes`
const shortText = (bytes: number): string => `it expands to less than its stated size of ${bytes} bytes`

export interface Frame {
  readonly plain: Uint8Array
  /** The bytes after the frame. */
  readonly rest: Uint8Array
}

/**
 * Decompresses the first frame of `bytes`. Returns undefined if `bytes` holds only a part of that frame. A failure is a
 * text that completes the message "… is damaged: ".
 */
export const expandFrame = (bytes: Uint8Array): Result.Result<Frame | undefined, string> => {
  if (bytes.length < frameHeadBytes) return Result.succeed(undefined)
  const view = new DataView(bytes.buffer, bytes.byteOffset, frameHeadBytes)
  const [plainBytes, storedBytes] = [view.getUint32(0), view.getUint32(4)]
  if (plainBytes > frameBytesMax || storedBytes > plainBytes || storedBytes === 0) {
    return Result.fail("a compressed frame states an impossible size")
  }
  const end = frameHeadBytes + storedBytes
  if (bytes.length < end) return Result.succeed(undefined)
  const [stored, rest] = [bytes.subarray(frameHeadBytes, end), bytes.subarray(end)]
  if (storedBytes === plainBytes) return Result.succeed({ plain: stored, rest })
  try {
    // Make the chunk slightly larger than the output, so that zlib needs only one buffer.
    const plain = zlib().inflateSync(stored, { maxOutputLength: plainBytes, chunkSize: plainBytes + 64 })
    return plain.length === plainBytes ? Result.succeed({ plain, rest }) : Result.fail(shortText(plainBytes))
  } catch (error) {
    const isTooLarge = (error as { readonly code?: string }).code === "ERR_BUFFER_TOO_LARGE"
    return Result.fail(isTooLarge ? expandsText(plainBytes) : `a compressed frame is not valid (${messageOf(error)})`)
  }
}

/** Decompresses all frames. Fails unless they expand to exactly `plainBytes` bytes. */
export const expand = Effect.fnUntraced(function* (
  frames: Uint8Array,
  plainBytes: number
): Effect.fn.Return<Uint8Array, string> {
  const plain = new Uint8Array(plainBytes)
  let at = 0
  for (let rest = frames; rest.length > 0;) {
    if (at > 0) yield* Effect.yieldNow
    const frame: Frame | undefined = yield* Effect.fromResult(expandFrame(rest))
    if (frame === undefined) return yield* Effect.fail(cutText)
    if (at + frame.plain.length > plainBytes) return yield* Effect.fail(expandsText(plainBytes))
    plain.set(frame.plain, at)
    at += frame.plain.length
    rest = frame.rest
  }
  return at === plainBytes ? plain : yield* Effect.fail(shortText(plainBytes))
})
