/** An archive under a prefix of an S3 bucket. It needs only `fetch`, so it works on Bun, Node and Deno. */
import { Clock, Effect, Stream } from "effect"
import { type Archive, type ArchiveError, checkName, checkPrefix } from "../Archive.ts"
import { Bucket } from "./Bucket.ts"
import { deleteObject } from "./deleteObject.ts"
import { download } from "./download.ts"
import { listObjects, listUploads } from "./lists.ts"
import { OverlapProbe } from "./OverlapProbe.ts"
import type { S3Settings } from "./settings.ts"
import { abortUpload, upload } from "./upload.ts"

export const openS3Archive = (settings: S3Settings, hasOneWriter: boolean): Effect.Effect<Archive, ArchiveError> => {
  const bucket = new Bucket(settings, hasOneWriter)
  return Effect.as(bucket.checkCredentials(), archiveIn(bucket))
}

const archiveIn = (bucket: Bucket): Archive => {
  const { settings } = bucket
  return {
    name: settings.name,
    overlapCheck: new OverlapProbe(bucket),
    create: (name, content, options) =>
      Effect.andThen(checkName(settings.name, name), upload(bucket, name, content, options)),
    read: (name) => Effect.andThen(checkName(settings.name, name), download(bucket, name)),
    list: (prefix, options = {}) =>
      Stream.unwrap(Effect.map(checkPrefix(settings.name, prefix), () => listObjects(bucket, prefix, options))),
    delete: Effect.fnUntraced(function* (name) {
      yield* checkName(settings.name, name)
      yield* deleteObject(bucket, name)
    }),
    removeUnfinished: Effect.fnUntraced(function* (prefix, ageMs) {
      yield* checkPrefix(settings.name, prefix)
      const latestMs = (yield* Clock.currentTimeMillis) - ageMs
      yield* Stream.runForEach(listUploads(bucket, prefix), ({ name, startedMs, uploadId }) =>
        startedMs <= latestMs ? abortUpload(bucket, name, uploadId) : Effect.void
      )
    })
  }
}
