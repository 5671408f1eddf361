import { Effect } from "effect"
import { type Archive, ArchiveError } from "./Archive.ts"

const name = ".probe-conditions"

/**
 * Fails as `unsupported` if the archive overwrites an object. Some S3 servers ignore the condition `If-None-Match`, and two writers
 * could then destroy each other's log. The probe is a hidden object that stays, so every later check is one request.
 * Cloudflare R2 accepts only one write a second to a name.
 */
export const checkConditions = Effect.fnUntraced(function* (archive: Archive) {
  if ((yield* archive.create(name, Uint8Array.of(1))) === "exists") return
  if ((yield* archive.create(name, Uint8Array.of(2))) === "exists") return
  // Credentials that may only add objects are a protection that users choose. The probe then stays.
  yield* Effect.catchIf(
    archive.delete(name),
    (error) => error.reason === "denied",
    () => Effect.void
  )
  return yield* new ArchiveError({
    reason: "unsupported",
    message: `${archive.name} overwrote an object although the request had the condition "If-None-Match: *". A continuous backup needs a server with conditional writes`
  })
})
