/**
 * Wraps an archive with encryption, so that its callers see plain bytes. A reader never gets a byte of a frame that has
 * not been authenticated.
 */
import { Effect } from "effect"
import { type Archive, ArchiveError, type Chunks } from "../Archive.ts"
import { BlockReader, chunksOf, prepend } from "../chunks.ts"
import {
  decodeHeader,
  encodeHeader,
  FrameCipher,
  frameBytes,
  headerBytes,
  keyIdOf,
  magic,
  newHeader,
  tagBytes,
  version
} from "./cipher.ts"
import type { Keys } from "./keys.ts"

/** Reads blocks of `blockBytes`, and applies `convert` to each. A shorter block ends the input. */
const mapBlocks = <E, E2>(
  blocks: BlockReader<E>,
  blockBytes: number,
  convert: (block: Uint8Array) => Effect.Effect<Uint8Array, E2>
): Chunks<E | E2> => {
  const buffer = Buffer.allocUnsafe(blockBytes)
  let hasEnded = false
  const next = Effect.flatMap(blocks.fill(buffer), (block) =>
    Effect.map(convert(block), (converted) => {
      hasEnded = block.length < blockBytes
      return converted
    })
  )
  return Effect.suspend(() => (hasEnded ? Effect.undefined : next))
}

const encrypted = <E>(key: Uint8Array, name: string, content: Uint8Array | Chunks<E>): Uint8Array | Chunks<E> => {
  const header = newHeader(keyIdOf(key))
  const cipher = new FrameCipher(key, header, name)
  if (content instanceof Uint8Array && content.length < frameBytes) {
    return Buffer.concat([encodeHeader(header), cipher.encrypt(content)])
  }
  const blocks = new BlockReader(chunksOf(content))
  return prepend(
    encodeHeader(header),
    mapBlocks(blocks, frameBytes, (block) => Effect.succeed(cipher.encrypt(block)))
  )
}

/** Joins the first pieces until they have at least `bytes` bytes, or the object ends. */
const beginningOf = Effect.fnUntraced(function* (chunks: Chunks<ArchiveError>, bytes: number) {
  let beginning: Uint8Array = new Uint8Array(0)
  while (beginning.length < bytes) {
    const piece = yield* chunks
    if (piece === undefined) break
    beginning = beginning.length === 0 ? piece : Buffer.concat([beginning, piece])
  }
  return beginning
})

/** See `ArchiveOptions.outerPrefix`. */
export const withKeys = (archive: Archive, { reading, writing }: Keys, outerPrefix?: string): Archive => {
  const keysById = new Map(reading.flatMap((key) => (key === "none" ? [] : [[keyIdOf(key), key] as const])))
  return {
    ...archive,
    create: (name, content, options) =>
      // Encrypt anew on each run of the effect, with a new salt. A key must never encrypt two contents with the same
      // nonces.
      Effect.suspend(() =>
        archive.create(name, writing === "none" ? content : encrypted(writing, name, content), options)
      ),
    read: Effect.fnUntraced(function* (name) {
      const refuse = (reason: ArchiveError["reason"], problem: string) =>
        Effect.fail(new ArchiveError({ reason, message: `${archive.name}: ${name} ${problem}` }))
      const stored = yield* archive.read(name)
      if (stored === undefined) return undefined
      const beginning = yield* beginningOf(stored, headerBytes)
      if (!magic.equals(beginning.subarray(0, magic.length))) {
        if (reading.includes("none")) return prepend(beginning, stored)
        if (beginning.length < magic.length) return yield* refuse("damaged", "is damaged: it is truncated")
        // Refuse an unencrypted object. Otherwise a person who can write to the archive could replace encrypted data
        // without having the key.
        const message = `${archive.name}: ${name} is not encrypted, or its beginning is damaged. If it was written without a key, add "none" to the old keys`
        const plainMagic = Buffer.from(beginning.subarray(0, 4)).readUInt32BE()
        return yield* new ArchiveError({ reason: "wrong-key", message, plainMagic })
      }
      const header = decodeHeader(beginning.subarray(0, headerBytes))
      if (header === undefined) return yield* refuse("damaged", "is damaged: its header is truncated or modified")
      if (header.version !== version) return yield* refuse("unsupported", "was encrypted by a later release of ReefKV")
      const key = keysById.get(header.keyId)
      if (key === undefined) {
        return yield* refuse(
          "wrong-key",
          keysById.size === 0
            ? "is encrypted, and no key was given. Give its key, for example in REEFKV_BACKUP_KEY"
            : `is encrypted with another key. Its key has the id ${header.keyId}, and the given keys have ${[...keysById.keys()].join(", ")}`
        )
      }
      const names = outerPrefix === undefined ? [name] : [name, outerPrefix + name]
      let ciphers = names.map((one) => new FrameCipher(key, header, one))
      const frames = new BlockReader(prepend(beginning.subarray(headerBytes), stored))
      return mapBlocks(frames, frameBytes + tagBytes, (frame) => {
        for (const cipher of ciphers) {
          const content = cipher.decrypt(frame)
          if (content === undefined) continue
          ciphers = [cipher]
          return Effect.succeed(content)
        }
        return refuse("damaged", "is damaged: it was truncated, modified or renamed")
      })
    })
  }
}
