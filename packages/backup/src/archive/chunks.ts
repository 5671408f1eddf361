/** Conversions between whole contents and their pieces. */
import { Effect } from "effect"
import type { Archive, ArchiveError, Chunks } from "./Archive.ts"

/** Turns content into a sequence of pieces, which can be read only once. */
export const chunksOf = <E = never>(content: Uint8Array | Chunks<E>): Chunks<E> => {
  if (!(content instanceof Uint8Array)) return content
  const pieces = [content]
  return Effect.sync(() => pieces.pop())
}

/** Joins all pieces into one array. Each piece is copied at once, because its source may reuse the memory. */
export const joinChunks = Effect.fnUntraced(function* <E>(chunks: Chunks<E>) {
  const pieces: Array<Uint8Array> = []
  for (let piece = yield* chunks; piece !== undefined; piece = yield* chunks) pieces.push(Buffer.from(piece))
  const whole: Uint8Array = pieces.length === 1 && pieces[0] !== undefined ? pieces[0] : Buffer.concat(pieces)
  return whole
})

/** Reads a whole object into memory. Returns undefined if the object is absent. */
export const readWhole = (archive: Archive, name: string): Effect.Effect<Uint8Array | undefined, ArchiveError> =>
  Effect.scoped(Effect.flatMap(archive.read(name), (chunks) => (chunks ? joinChunks(chunks) : Effect.undefined)))

/** Cuts pieces of any size into blocks of the sizes that a caller needs. */
export class BlockReader<E> {
  private readonly chunks: Chunks<E>
  private piece: Uint8Array | undefined = new Uint8Array(0)

  constructor(chunks: Chunks<E>) {
    this.chunks = chunks
  }

  /**
   * Copies the next bytes into `buffer`, and returns the filled part. That part is shorter than `buffer` only at the
   * end of the input.
   */
  readonly fill = Effect.fnUntraced({ self: this }, function* (buffer: Uint8Array): Effect.fn.Return<Uint8Array, E> {
    let filled = 0
    while (this.piece !== undefined && filled < buffer.length) {
      const taken = this.piece.subarray(0, buffer.length - filled)
      buffer.set(taken, filled)
      filled += taken.length
      this.piece = taken.length === 0 ? yield* this.chunks : this.piece.subarray(taken.length)
    }
    return buffer.subarray(0, filled)
  })
}

/** Gives `first`, and then the pieces of `rest`. */
export const prepend = <E>(first: Uint8Array, rest: Chunks<E>): Chunks<E> => {
  const pieces = [first]
  return Effect.suspend(() => (pieces.length > 0 ? Effect.succeed(pieces.pop()) : rest))
}
