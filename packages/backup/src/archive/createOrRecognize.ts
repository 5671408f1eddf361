/**
 * Makes the creation of an object idempotent. A conditional upload whose response was slow or lost is retried, and the
 * retry then finds the name taken by its own object. This file distinguishes that case from a name that another writer
 * has taken.
 */
import { Effect } from "effect"
import { type Archive, ArchiveError } from "./Archive.ts"

/**
 * The maximum number of uploads. An upload is repeated if the object is deleted between the refused upload and the
 * read.
 */
const attemptsMax = 3

/** Compares the stored object with `content`, and stops reading at the first difference. */
const compare = Effect.fnUntraced(function* (archive: Archive, name: string, content: Uint8Array) {
  const pieces = yield* archive.read(name)
  if (pieces === undefined) return "absent"
  let at = 0
  for (let piece = yield* pieces; piece !== undefined; piece = yield* pieces) {
    if (Buffer.compare(piece, content.subarray(at, at + piece.length)) !== 0) return "other"
    at += piece.length
  }
  return at === content.length ? "own" : "other"
}, Effect.scoped)

/**
 * Returns "own" if the archive has exactly `content` under `name`, and "other" if it has anything else there. It is safe to repeat.
 *
 * The comparison uses the decrypted bytes, because each attempt encrypts with a new salt. Two writers with identical content both
 * get "own". So if an object must have only one creator, its content must identify the writer, as `LogHead.run` does.
 */
export const createOrRecognize = Effect.fnUntraced(function* (
  archive: Archive,
  name: string,
  content: Uint8Array
): Effect.fn.Return<"own" | "other", ArchiveError> {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    if ((yield* archive.create(name, content, { inOneRequest: true })) === "created") return "own"
    // An object that cannot be decrypted is another writer's, because a writer can always decrypt its own objects.
    const found = yield* Effect.catchIf(
      compare(archive, name, content),
      ({ reason }) => reason === "wrong-key" || reason === "damaged",
      () => Effect.succeed("other" as const)
    )
    if (found !== "absent") return found
  }
  return yield* new ArchiveError({
    reason: "unreachable",
    message: `${archive.name}: cannot write ${name}: the archive reports that the object exists, but does not return it`
  })
})
