/** Conversions between whole contents and their pieces. */
import { Effect } from "effect"
import type { Archive, ArchiveError, Chunks } from "./Archive.ts"

/** The result can be read once. */
export const chunksOf = <E = never>(content: Uint8Array | Chunks<E>): Chunks<E> => {
  if (!(content instanceof Uint8Array)) return content
  const pieces = [content]
  return Effect.sync(() => pieces.pop())
}

/** Each piece is copied at once, because its source may use the memory again. */
export const joinChunks = Effect.fnUntraced(function* <E>(chunks: Chunks<E>) {
  const pieces: Array<Uint8Array> = []
  for (let piece = yield* chunks; piece !== undefined; piece = yield* chunks) pieces.push(Buffer.from(piece))
  const whole: Uint8Array = pieces.length === 1 && pieces[0] !== undefined ? pieces[0] : Buffer.concat(pieces)
  return whole
})

/** For objects that fit into memory. The result is undefined if the object is absent. */
export const readWhole = (archive: Archive, name: string): Effect.Effect<Uint8Array | undefined, ArchiveError> =>
  Effect.scoped(Effect.flatMap(archive.read(name), (chunks) => (chunks ? joinChunks(chunks) : Effect.undefined)))
