/** Opens the archive that a user's options describe. */
import { fileURLToPath } from "node:url"
import { Effect } from "effect"
import type { Archive, ArchiveError } from "./Archive.ts"
import { keysOf } from "./encryption/keys.ts"
import { withKeys } from "./encryption/withKeys.ts"
import { makeFolderArchive } from "./folder/folderArchive.ts"
import { type ArchiveOptions, type Environment, invalidOption } from "./options.ts"
import { openS3Archive } from "./s3/s3Archive.ts"
import { s3SettingsOf } from "./s3/settings.ts"

const expected = "An archive is a folder or s3://bucket/prefix"

const placeOf = Effect.fnUntraced(function* (
  { hasOneWriter = false, location, s3 }: ArchiveOptions,
  environment: Environment
) {
  if (typeof location !== "string" || location === "" || location.includes("\0")) {
    return yield* invalidOption(`${expected}, and its location must be given as text`)
  }
  // A scheme has at least two characters, because a single letter is a Windows drive.
  const scheme = /^\s*([a-z][a-z0-9+]{1,15}):\//i.exec(location)?.[1]?.toLowerCase()
  if (scheme === undefined) return makeFolderArchive(location)
  if (scheme === "s3") return yield* openS3Archive(yield* s3SettingsOf(location, s3 ?? {}, environment), hasOneWriter)
  if (scheme !== "file") {
    const hint = "For another server with the S3 protocol, put its URL into AWS_ENDPOINT_URL"
    return yield* invalidOption(`${expected}, but this location begins with ${scheme}://. ${hint}`)
  }
  const notLocal = () => invalidOption("The file: URL of the archive does not name a folder of this machine")
  return makeFolderArchive(yield* Effect.try({ try: () => fileURLToPath(location), catch: notLocal }))
})

/** Validates the options, and returns the archive. It sends no request to the archive, and creates no folder. */
export const openArchive = (options: ArchiveOptions, environment: Environment): Effect.Effect<Archive, ArchiveError> =>
  Effect.zipWith(placeOf(options, environment), keysOf(options, environment), (place, keys) =>
    withKeys(place, keys, options.outerPrefix)
  )
