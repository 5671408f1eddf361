/** A compressed data file is "REEFKV-2", and then the bytes of the plain file in frames. */

import { Effect } from "effect"
import type { ArchiveError, Chunks } from "../archive/Archive.ts"
import { compress, cutText, expandFrame, expandsText } from "../common/frames.ts"

const magic = Buffer.from("REEFKV-2")

export const compressedPieces = <E>(plain: Chunks<E>): Chunks<E> => {
  const first = [magic]
  const next = Effect.flatMap(plain, (piece) => (piece === undefined ? Effect.undefined : compress(piece)))
  return Effect.suspend(() => (first.length > 0 ? Effect.succeed(first.pop()) : next))
}

/** The plain bytes of a file, whether it is compressed or not. */
export const plainPieces = Effect.fnUntraced(function* (
  stored: Chunks<ArchiveError>,
  plainBytesMax: number,
  damaged: (why: string) => ArchiveError
): Effect.fn.Return<Chunks<ArchiveError>, ArchiveError> {
  let rest: Uint8Array = new Uint8Array()
  const readMore = Effect.map(stored, (piece) => {
    if (piece !== undefined) rest = rest.length === 0 ? piece : Buffer.concat([rest, piece])
    return piece !== undefined
  })
  while (rest.length < magic.length && (yield* readMore));
  if (!magic.equals(rest.subarray(0, magic.length))) {
    const first = [rest]
    const next = rest.length < magic.length ? Effect.undefined : stored
    return Effect.suspend(() => (first.length > 0 ? Effect.succeed(first.pop()) : next))
  }
  rest = rest.subarray(magic.length)
  let plainBytes = 0
  return Effect.gen(function* () {
    yield* Effect.yieldNow
    do {
      const frame = yield* Effect.mapError(Effect.fromResult(expandFrame(rest)), damaged)
      if (frame === undefined) continue
      plainBytes += frame.plain.length
      if (plainBytes > plainBytesMax) return yield* damaged(expandsText(plainBytesMax))
      rest = frame.rest
      return frame.plain
    } while (yield* readMore)
    return rest.length === 0 ? undefined : yield* damaged(cutText)
  })
})
