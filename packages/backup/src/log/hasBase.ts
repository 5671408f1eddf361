import { Effect } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { manifestName } from "../base/Manifest.ts"
import type { BaseEntry } from "./LogObject.ts"
import { basePrefix } from "./Timeline.ts"

/** True if the object exists. This costs one read, whose body is not downloaded. */
export const hasObject = (archive: Archive, name: string) =>
  Effect.scoped(archive.read(name)).pipe(
    Effect.map((content) => content !== undefined),
    // An object that is damaged or has another encryption key still exists.
    Effect.catchIf(
      ({ reason }) => reason === "damaged" || reason === "wrong-key",
      () => Effect.succeed(true)
    )
  )

/**
 * True if the base's manifest exists. Retention deletes a base before its log, so it has then freed no name from the
 * base's `firstLog` on.
 */
export const hasBase = (archive: Archive, { timestamp }: BaseEntry) =>
  hasObject(archive, basePrefix(timestamp) + manifestName)
