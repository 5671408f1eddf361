import { Effect } from "effect"
import { type Archive, ArchiveError } from "./Archive.ts"

const name = ".probe-conditions"

/**
 * Tests the archive's conditional writes, and fails as `unsupported` if it overwrites an object. Some S3 servers ignore
 * the condition `If-None-Match`, and two writers could then destroy each other's log. The probe is a hidden object that
 * is left in place. Later checks thus need only one request, which matters because Cloudflare R2 accepts only one write
 * per second to a name.
 */
export const checkConditions = Effect.fnUntraced(function* (archive: Archive) {
  if ((yield* archive.create(name, Uint8Array.of(1))) === "exists") return
  if ((yield* archive.create(name, Uint8Array.of(2))) === "exists") return
  // Ignore a denied delete, because users may choose credentials that can only add objects. The probe then stays.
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
