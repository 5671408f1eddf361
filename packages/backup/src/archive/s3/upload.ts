/**
 * Creates an object on the condition that its name is free: with one PUT if it is smaller than a part, and otherwise as
 * a multipart upload. One part is sent while the next part is filled, so an upload holds at most two parts in memory.
 */
import { Effect, Exit, Fiber } from "effect"
import type { ArchiveError, Chunks, CreateOptions } from "../Archive.ts"
import { BlockReader, chunksOf, joinChunks } from "../chunks.ts"
import type { Bucket, S3Request } from "./Bucket.ts"
import { exists } from "./download.ts"
import { isNotImplemented, isTaken, isTooLarge, lockedCode } from "./refusals.ts"
import { childText, escapeXml, rootOf } from "./xml.ts"

/** The size of each part except the last. S3 needs at least 5 MiB, and some servers need parts of equal size. */
export const partBytes = 8 * 1024 * 1024
/** The maximum number of parts that S3 allows. */
const partsMax = 10_000
/** The timeout for aborting a multipart upload that has failed or was interrupted. */
const abortMsMax = 2000

type Outcome = "created" | "exists"

/**
 * Sends the request that makes the object appear, on the condition that the object does not exist. If conditions are
 * optional and the server does not support them, checks for the object first instead.
 */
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

export const putRequest = (
  bucket: Bucket,
  name: string,
  body: Uint8Array
): S3Request<"created"> & { readonly name: string } => ({
  action: `write ${name}`,
  method: "PUT",
  name,
  headers: bucket.settings.encryptionHeaders,
  body,
  // Require an ETag, because a server that answers 200 to everything has stored nothing.
  onSuccess: ({ headers }) => (headers.has("etag") ? "created" : undefined)
})

const put = (bucket: Bucket, name: string, body: Uint8Array) =>
  sendIfAbsent<Outcome>(bucket, {
    ...putRequest(bucket, name, body),
    onRefusal: (status, code) => (isTaken(status, code) ? "exists" : undefined)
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
    // Check the body, because S3 sends the status 200 before it knows the outcome.
    onSuccess: ({ body }) => (rootOf(body)?.name === "CompleteMultipartUploadResult" ? "created" : undefined),
    onRefusal: (status, code) => {
      if (isTaken(status, code)) return "exists"
      // Both errors mean that this upload is over, so check below whether the object exists. After a conflict, the
      // upload cannot be completed. An unknown upload may have been completed by an attempt whose response was lost.
      return code === "ConditionalRequestConflict" || code === "NoSuchUpload" ? "ended" : undefined
    }
  })
  if (outcome !== "ended") return outcome
  if (yield* exists(bucket, name)) return "exists"
  return yield* bucket.failure("unreachable", action, "the server has ended the upload, which must begin again")
})

/** A bucket lock can refuse a multipart upload to a taken name at any step, and not only at its completion. */
const nullIfTaken = (_: number, code: string) => (code === lockedCode ? null : undefined)

const putInParts = Effect.fnUntraced(function* <E>(
  bucket: Bucket,
  name: string,
  first: Uint8Array,
  rest: BlockReader<E>
) {
  const action = `write ${name}`
  const uploadId = yield* bucket.send<string | null>({
    action,
    method: "POST",
    name,
    query: { uploads: "" },
    headers: bucket.settings.encryptionHeaders,
    onSuccess: ({ body }) => childText(rootOf(body), "UploadId"),
    onRefusal: nullIfTaken
  })
  if (uploadId === null) return "exists" as const
  // Abort the upload unless it has created the object, because its parts cost money until they are removed. If the
  // abort fails, `removeUnfinished` finds them later.
  yield* Effect.addFinalizer((exit) =>
    Exit.isSuccess(exit) && exit.value === "created"
      ? Effect.void
      : Effect.ignore(Effect.timeout(Effect.interruptible(abortUpload(bucket, name, uploadId)), abortMsMax))
  )
  const etags: Array<string> = []
  let spare: Uint8Array = Buffer.allocUnsafe(partBytes)
  for (let part = first; part.length > 0;) {
    if (etags.length === partsMax) {
      return yield* bucket.failure("invalid", action, `an object can have at most ${partsMax * partBytes} bytes`)
    }
    const sending = yield* Effect.forkScoped(
      bucket.send<string | null>({
        action,
        method: "PUT",
        name,
        query: { partNumber: String(etags.length + 1), uploadId },
        body: part,
        onSuccess: ({ headers }) => headers.get("etag") ?? undefined,
        onRefusal: nullIfTaken
      })
    )
    const next = yield* rest.fill(spare)
    const etag = yield* Fiber.join(sending)
    if (etag === null) return "exists" as const
    etags.push(etag)
    spare = part
    part = next
  }
  return yield* complete(bucket, name, uploadId, etags)
}, Effect.scoped)

/**
 * Uploads an object in a single request, whatever its size. If the server refuses the request as too large, the object
 * is sent in parts after all, because the backup's log could otherwise never continue. Only a store with raised size
 * limits has log objects above `partBytes`.
 */
const putWhole = Effect.fnUntraced(function* (
  bucket: Bucket,
  name: string,
  body: Uint8Array
): Effect.fn.Return<Outcome, ArchiveError> {
  if (body.length <= partBytes) return yield* put(bucket, name, body)
  const outcome = yield* sendIfAbsent<Outcome | "too large">(bucket, {
    ...putRequest(bucket, name, body),
    onRefusal: (status, code) => (isTaken(status, code) ? "exists" : isTooLarge(status, code) ? "too large" : undefined)
  })
  if (outcome !== "too large") return outcome
  yield* Effect.logWarning(
    `${bucket.settings.name} refuses a request of ${body.length} bytes, so ${name} is sent in parts. Some servers ignore the condition of such an upload. Raise the limit on the size of requests`
  )
  return yield* upload<never>(bucket, name, body)
})

export const upload = Effect.fnUntraced(function* <E>(
  bucket: Bucket,
  name: string,
  content: Uint8Array | Chunks<E>,
  { inOneRequest = false }: CreateOptions = {}
): Effect.fn.Return<Outcome, ArchiveError | E> {
  if (inOneRequest)
    return yield* putWhole(bucket, name, content instanceof Uint8Array ? content : yield* joinChunks(content))
  if (content instanceof Uint8Array && content.length < partBytes) return yield* put(bucket, name, content)
  const blocks = new BlockReader(chunksOf(content))
  const first = yield* blocks.fill(Buffer.allocUnsafe(partBytes))
  return yield* first.length < partBytes ? put(bucket, name, first) : putInParts(bucket, name, first, blocks)
})
