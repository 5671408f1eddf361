import { Effect, Stream } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { chunksOf, joinChunks } from "../archive/chunks.ts"
import { manifestName } from "./Manifest.ts"

/**
 * An archive that discards everything except a manifest. It is used to compute the checksums of data without storing
 * it.
 */
export const makeSink = (name: string): Archive => {
  let manifest: Uint8Array | undefined
  return {
    name,
    create: Effect.fnUntraced(function* (object, content) {
      const chunks = chunksOf(content)
      if (object === manifestName) manifest = yield* joinChunks(chunks)
      else while ((yield* chunks) !== undefined);
      return "created" as const
    }),
    read: (object) => Effect.sync(() => (object === manifestName && manifest ? chunksOf(manifest) : undefined)),
    list: () => Stream.empty,
    delete: () => Effect.void,
    removeUnfinished: () => Effect.void
  }
}
