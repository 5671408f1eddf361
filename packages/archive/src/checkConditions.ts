import { Effect, Random } from "effect"
import { type Archive, ArchiveError } from "./Archive.ts"

/**
 * Fails as `unsupported` if the archive overwrites an object. Some S3 servers ignore the condition `If-None-Match`, and two writers
 * could then destroy each other's log. The probe is a hidden object with a random name, so that two checks can run at once.
 */
export const checkConditions = Effect.fnUntraced(function* (archive: Archive) {
  const name = `.probe-${Math.abs(yield* Random.nextInt).toString(36)}`
  yield* archive.create(name, Uint8Array.of(1))
  const second = yield* archive.create(name, Uint8Array.of(2))
  // Credentials that may only add objects are a protection that users choose. The probe then stays.
  yield* Effect.catchIf(
    archive.delete(name),
    (error) => error.reason === "denied",
    () => Effect.void
  )
  if (second === "exists") return
  return yield* new ArchiveError({
    reason: "unsupported",
    message: `${archive.name} overwrote an object although the request had the condition "If-None-Match: *". A continuous backup needs a server with conditional writes`
  })
})
