/**
 * What an error of S3 means for the caller. Sources: "Error responses" in the API reference of Amazon S3, and "Error
 * codes" in the manual of Cloudflare R2.
 */
import type { ArchiveError } from "../Archive.ts"

interface Meaning {
  readonly reason: ArchiveError["reason"]
  /** What the user can do. */
  readonly advice?: string
}

const again: Meaning = { reason: "unreachable" }
const wrongToken: Meaning = { reason: "denied", advice: "The credentials need a valid session token" }
const wrongClock: Meaning = { reason: "unreachable", advice: "Set the clock of this machine" }

/** R2's code for a write to, or a deletion of, an object under a bucket lock. Its status is 403 or 409. */
export const lockedCode = "ObjectLockedByBucketPolicy"

const byCode: ReadonlyMap<string, Meaning> = new Map([
  // These errors have status 400, but are retried, because the request was only too slow or was damaged in transit.
  ["RequestTimeout", again],
  ["IncompleteBody", again],
  ["BadDigest", again],
  ["ClientDisconnect", again],
  // `removeUnfinished` or a lifecycle rule has removed the multipart upload, so it must start again.
  ["NoSuchUpload", again],
  ["RequestTimeTooSkewed", wrongClock],
  ["ExpiredRequest", wrongClock],
  ["InvalidAccessKeyId", { reason: "denied", advice: "Check the credentials: the access key id and the endpoint" }],
  ["SignatureDoesNotMatch", { reason: "denied", advice: "Check the credentials: the secret access key" }],
  ["ExpiredToken", wrongToken],
  ["InvalidToken", wrongToken],
  ["TokenRefreshRequired", wrongToken],
  [
    "AccessDenied",
    // Without s3:ListBucket, S3 also denies the read of an object that does not exist.
    {
      reason: "denied",
      advice:
        "A restore needs the rights s3:ListBucket and s3:GetObject. A backup also needs s3:PutObject, s3:DeleteObject, s3:ListBucketMultipartUploads and s3:AbortMultipartUpload"
    }
  ],
  [lockedCode, { reason: "denied", advice: "The object stays until the bucket's lock on it expires" }],
  ["InvalidObjectState", { reason: "unsupported", advice: "Restore the object from its cold storage class first" }],
  ["NoSuchBucket", { reason: "invalid", advice: "Create the bucket, or check its name and the endpoint" }]
])

/**
 * True if a write was refused because its name is taken. R2 checks a bucket lock before the condition, and locks only
 * objects that exist.
 */
export const isTaken = (status: number, code: string): boolean =>
  status === 412 || code === "PreconditionFailed" || code === lockedCode

/** True for a rate limit. S3 passes on that of KMS with the status 400, as `ThrottlingException` with or without "KMS.". */
export const isThrottled = (status: number, code: string): boolean =>
  status === 429 || /Throttl|SlowDown|TooManyRequests|RequestLimitExceeded/.test(code)

export const isNotImplemented = (status: number, code: string): boolean => status === 501 || code === "NotImplemented"

export const isTooLarge = (status: number, code: string): boolean => status === 413 || code === "EntityTooLarge"

/**
 * Classifies an error response. `code` is empty if the response contains no S3 error, as when it comes from a proxy.
 */
export const meaningOf = (status: number, code: string): Meaning => {
  const known = byCode.get(code)
  if (known !== undefined) return known
  if (isThrottled(status, code)) return again
  if (isNotImplemented(status, code))
    return { reason: "unsupported", advice: "A continuous backup needs a server with conditional writes" }
  if (isTooLarge(status, code)) {
    const advice =
      "The server or its proxy limits the size of requests. Raise that limit to at least 8 MiB (client_max_body_size in nginx)"
    // Treat a proxy's refusal as transient, so that a writer keeps retrying and continues as soon as the limit is
    // raised.
    return { reason: code === "" ? "unreachable" : "invalid", advice }
  }
  if (status === 401 || status === 403) return { reason: "denied", advice: "Check the credentials" }
  // These failures are transient. An error with status 200 has happened after S3 began its response, and 409 is a
  // conflict with a concurrent request.
  if (status < 300 || status >= 500 || [307, 408, 409].includes(status)) return again
  if (status < 400)
    return { reason: "invalid", advice: "Redirects are not followed. Check the endpoint and the region" }
  // Retry an error that does not come from S3. For example, a proxy answers 404 while the server behind it restarts.
  if (code === "") return { reason: "unreachable", advice: "Check that the endpoint is that of an S3 server" }
  return { reason: "invalid" }
}
