/**
 * Creates an object on the condition that its name is free: with one PUT if it is smaller than a part, otherwise as a multipart
 * upload. One part is sent while the next one is filled, so an upload holds at most two parts in memory.
 */
import { Effect, Exit, Fiber } from "effect"
import type { ArchiveError, Chunks } from "../Archive.ts"
import { BlockReader, chunksOf } from "../chunks.ts"
import type { Bucket, S3Request } from "./Bucket.ts"
import { exists } from "./download.ts"
import { isNotImplemented } from "./refusals.ts"
import { escapeXml, rootOf, textOf } from "./xml.ts"

/** S3 needs at least 5 MiB in each part but the last, and some servers need parts of equal size. */
export const partBytes = 8 * 1024 * 1024
/** The limit of S3. */
const partsMax = 10_000
/** A failed or interrupted upload waits only this long for its removal. */
const abortMsMax = 2000

type Outcome = "created" | "exists"

/** Sends the request that makes the object appear. */
const sendIfAbsent = Effect.fnUntraced(function* <A>(
  bucket: Bucket,
  request: S3Request<A> & { readonly name: string }
): Effect.fn.Return<A | "exists", ArchiveError> {
  if (bucket.conditions !== "absent") {
    const outcome = yield* bucket.send<A | "not implemented">({
      ...request,
      headers: { ...request.headers, "if-none-match": "*" },
      onRefusal: (status, code) =>
        bucket.conditions !== "required" && isNotImplemented(status, code)
          ? "not implemented"
          : request.onRefusal?.(status, code)
    })
    if (outcome !== "not implemented") return outcome
    bucket.conditions = "absent"
  }
  return (yield* exists(bucket, request.name)) ? "exists" : yield* bucket.send(request)
})

const put = (bucket: Bucket, name: string, body: Uint8Array) =>
  sendIfAbsent<Outcome>(bucket, {
    action: `write ${name}`,
    method: "PUT",
    name,
    headers: bucket.settings.encryptionHeaders,
    body,
    // A server that answers 200 to everything has stored nothing.
    onSuccess: ({ headers }) => (headers.has("etag") ? "created" : undefined),
    onRefusal: (status) => (status === 412 ? "exists" : undefined)
  })

export const abortUpload = (bucket: Bucket, name: string, uploadId: string): Effect.Effect<unknown, ArchiveError> =>
  bucket.send({
    action: `remove the unfinished upload of ${name}`,
    method: "DELETE",
    name,
    query: { uploadId },
    onSuccess: () => true,
    onRefusal: (_, code) => code === "NoSuchUpload" || undefined
  })

const complete = Effect.fnUntraced(function* (
  bucket: Bucket,
  name: string,
  uploadId: string,
  etags: ReadonlyArray<string>
): Effect.fn.Return<Outcome, ArchiveError> {
  const action = `write ${name}`
  const parts = etags.map(
    (etag, at) => `<Part><PartNumber>${at + 1}</PartNumber><ETag>${escapeXml(etag)}</ETag></Part>`
  )
  const outcome = yield* sendIfAbsent<Outcome | "ended">(bucket, {
    action,
    method: "POST",
    name,
    query: { uploadId },
    headers: { "content-type": "application/xml" },
    body: Buffer.from(`<CompleteMultipartUpload>${parts.join("")}</CompleteMultipartUpload>`),
    // S3 sends the status 200 before it knows the outcome, so only the body tells.
    onSuccess: ({ body }) => (rootOf(body)?.name === "CompleteMultipartUploadResult" ? "created" : undefined),
    onRefusal: (status, code) => {
      if (status === 412 || code === "PreconditionFailed") return "exists"
      // After a conflict, the upload cannot be completed. An unknown upload can be one whose completion lost its answer.
      return code === "ConditionalRequestConflict" || code === "NoSuchUpload" ? "ended" : undefined
    }
  })
  if (outcome !== "ended") return outcome
  if (yield* exists(bucket, name)) return "exists"
  return yield* bucket.failure("unreachable", action, "the server has ended the upload, which must begin again")
})

const putInParts = Effect.fnUntraced(function* <E>(
  bucket: Bucket,
  name: string,
  first: Uint8Array,
  rest: BlockReader<E>
) {
  const action = `write ${name}`
  const uploadId = yield* bucket.send({
    action,
    method: "POST",
    name,
    query: { uploads: "" },
    headers: bucket.settings.encryptionHeaders,
    onSuccess: ({ body }) => textOf(rootOf(body), "UploadId")
  })
  // The parts cost money until they are removed. If that fails too, `removeUnfinished` finds them later.
  yield* Effect.addFinalizer((exit) =>
    Exit.isSuccess(exit) && exit.value === "created"
      ? Effect.void
      : Effect.ignore(Effect.timeout(Effect.interruptible(abortUpload(bucket, name, uploadId)), abortMsMax))
  )
  const etags: Array<string> = []
  let spare: Uint8Array = Buffer.allocUnsafe(partBytes)
  for (let part = first; part.length > 0; ) {
    if (etags.length === partsMax) {
      return yield* bucket.failure("invalid", action, `an object can have at most ${partsMax * partBytes} bytes`)
    }
    const sending = yield* Effect.forkScoped(
      bucket.send({
        action,
        method: "PUT",
        name,
        query: { partNumber: String(etags.length + 1), uploadId },
        body: part,
        onSuccess: ({ headers }) => headers.get("etag") ?? undefined
      })
    )
    const next = yield* rest.fill(spare)
    etags.push(yield* Fiber.join(sending))
    spare = part
    part = next
  }
  return yield* complete(bucket, name, uploadId, etags)
}, Effect.scoped)

export const upload = Effect.fnUntraced(function* <E>(
  bucket: Bucket,
  name: string,
  content: Uint8Array | Chunks<E>
): Effect.fn.Return<Outcome, ArchiveError | E> {
  if (content instanceof Uint8Array && content.length < partBytes) return yield* put(bucket, name, content)
  const blocks = new BlockReader(chunksOf(content))
  const first = yield* blocks.fill(Buffer.allocUnsafe(partBytes))
  return yield* first.length < partBytes ? put(bucket, name, first) : putInParts(bucket, name, first, blocks)
})
