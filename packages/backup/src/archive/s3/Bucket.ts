/**
 * Sends signed requests to one bucket, and retries them after transient failures. It learns the bucket's region and the
 * server's time from error responses, as Amazon's own clients do. Credentials are redacted from all text that comes
 * from the server or the runtime.
 */
import { createHash } from "node:crypto"
import { doubledMs } from "@reefkv/wire"
import { AwsV4Signer } from "aws4fetch"
import { Clock, Effect, Random, Result } from "effect"
import { ArchiveError } from "../Archive.ts"
import type { Credentials } from "../options.ts"
import { OnSilence } from "../silence.ts"
import { type Answer, exchange, silenceMsMax, silenceMsTold } from "./exchange.ts"
import { Renewal, secretsOf } from "./Renewal.ts"
import { lockedCode, meaningOf } from "./refusals.ts"
import { hidden, quoted } from "./secrets.ts"
import { bucketUrl, isRegion, type S3Settings } from "./settings.ts"
import { childText, rootOf, type XmlElement } from "./xml.ts"

export const attemptsMax = 4
/** A request to a server that never answers fails after this time, plus the pauses and the time for its body. */
const unansweredMsMax = attemptsMax * silenceMsMax
/**
 * The minimum interval between two messages that the server does not answer. Parallel requests stall together, and one
 * message is enough for all of them.
 */
const tellEveryMs = 10_000
/** The maximum backoff before the second attempt. It doubles for each further attempt. */
const firstPauseMs = 400
/**
 * The first attempt of an upload times out below this speed. Each further attempt accepts half the speed, so that an
 * upload over a slow link still succeeds.
 */
const uploadBytesPerMsMin = 256
const smallBytesMax = 512 * 1024
/** The pause after a status 429. Cloudflare R2 answers 429 to a second write to the same name within this time. */
const throttledMs = 1_000
/** A body is hashed in slices, so that the thread can serve a store in between. */
const hashSliceBytes = 1024 * 1024
/** The maximum size of the cache in which aws4fetch keeps a signing key for each day and region. */
const signingKeysMax = 8

export interface S3Request<A> {
  /** Describes the request in error messages, such as "read log/1". */
  readonly action: string
  readonly method: "GET" | "PUT" | "POST" | "DELETE"
  /** The object's name in the archive. A request without a name addresses the bucket itself. */
  readonly name?: string
  readonly query?: Readonly<Record<string, string | undefined>>
  readonly headers?: Readonly<Record<string, string | undefined>>
  readonly body?: Uint8Array
  /** Converts a successful response to the result. Returns undefined if the response is not what S3 would send. */
  readonly onSuccess: (answer: Answer) => A | undefined
  /** Converts an error response that the caller expects to the result. Returns undefined for any other error. */
  readonly onRefusal?: (status: number, code: string) => A | undefined
}

/** Percent-encodes all characters except the unreserved ones, as the signature requires. */
const escapeUrl = (text: string): string =>
  encodeURIComponent(text).replace(/[!'()*]/g, (letter) => `%${letter.charCodeAt(0).toString(16).toUpperCase()}`)

const present = (fields: S3Request<unknown>["query"]): Array<[string, string]> =>
  Object.entries(fields ?? {}).filter((field): field is [string, string] => field[1] !== undefined)

/**
 * Computes the `Content-MD5` header, with which the server refuses a body that was damaged in transit. Buckets with
 * Object Lock require this header.
 */
const md5Of = Effect.fnUntraced(function* (body: Uint8Array) {
  const hash = createHash("md5")
  for (let at = 0; at < body.length; at += hashSliceBytes) {
    if (at > 0) yield* Effect.yieldNow
    hash.update(body.subarray(at, at + hashSliceBytes))
  }
  return hash.digest("base64")
})

const monotonicMs = Effect.clockWith((clock) => Effect.succeed(Number(clock.monotonicTimeNanosUnsafe()) / 1e6))

export class Bucket {
  readonly settings: S3Settings
  /** Whether uploads carry `If-None-Match`. "optional" becomes "absent" when the server refuses that header. */
  conditions: "required" | "optional" | "absent"
  private readonly renewal: Renewal
  private region: string
  /** How far the server's clock is ahead of this machine's. */
  private skewMs = 0
  private toldAtMs = Number.NEGATIVE_INFINITY
  private readonly signingKeys = new Map<string, ArrayBuffer>()

  constructor(settings: S3Settings, hasOneWriter: boolean) {
    this.conditions = hasOneWriter ? "optional" : "required"
    this.renewal = new Renewal(settings.credentials)
    this.settings = settings
    this.region = settings.region
  }

  failure(reason: ArchiveError["reason"], action: string, problem: string): ArchiveError {
    return new ArchiveError({ reason, message: `${this.settings.name}: cannot ${action}: ${problem}` })
  }

  /**
   * Fails if no credentials can be found, so that a program does not start as if it had a backup. A source of
   * credentials that is only unreachable passes this check, and makes the later requests fail instead.
   */
  checkCredentials(): Effect.Effect<unknown, ArchiveError> {
    if (!this.settings.credentials.mayBeAbsent) return Effect.void
    return Effect.catch(this.renewal.current(), ({ message, reason }) =>
      reason === "unreachable" ? Effect.void : Effect.fail(this.failure(reason, "sign requests", message))
    )
  }

  send<A>(request: S3Request<A>): Effect.Effect<A, ArchiveError> {
    return Effect.gen({ self: this }, function* () {
      const md5 = request.body && (yield* md5Of(request.body))
      const checked = { ...request, headers: { ...request.headers, "content-md5": md5 } }
      const startMs = yield* monotonicMs
      for (let failures = 0; ; failures++) {
        const result = yield* Effect.result(this.attempt(checked, failures))
        if (Result.isSuccess(result)) return result.success
        const { message, reason } = result.failure
        if (reason !== "unreachable") return yield* result.failure
        if (failures + 1 === attemptsMax) {
          return yield* new ArchiveError({ reason, message, isLasting: (yield* monotonicMs) - startMs >= silenceMsMax })
        }
        yield* Effect.sleep((yield* Random.nextBetween(0.5, 1)) * doubledMs(firstPauseMs, failures))
      }
    })
  }

  private attempt<A>(request: S3Request<A>, failures: number, mayRenew = true): Effect.Effect<A, ArchiveError> {
    return Effect.gen({ self: this }, function* () {
      const { action, body, method } = request
      const { region } = this
      const named = ({ message, reason }: ArchiveError) => this.failure(reason, action, message)
      const credentials = yield* Effect.mapError(this.renewal.current(), named)
      const quote = (text: string) => quoted(hidden(text, secretsOf(credentials)))
      const { headers, url } = yield* this.sign(request, credentials, yield* Clock.currentTimeMillis)
      // Ask for an uncompressed response, because a compressed response would not have the bytes of the requested
      // range. The header is added after signing, because proxies change it.
      headers.set("accept-encoding", "identity")
      const uploadMs = ((body?.length ?? 0) / uploadBytesPerMsMin) * 2 ** failures
      // A slow request with a small body may be hedged by sending a second copy. That excludes a POST, which is not
      // idempotent, and the last attempts, because copies would compete for a slow link.
      const mayRepeat = method !== "POST" && (body?.length ?? 0) <= smallBytesMax && failures < attemptsMax / 2
      const answer = yield* Effect.mapError(
        exchange(
          url.href,
          { method, headers, body: (body as Uint8Array<ArrayBuffer>) ?? null },
          uploadMs,
          this.tellSilence(url),
          mayRepeat
        ),
        ({ isForbidden, why }) =>
          this.failure(isForbidden ? "denied" : "unreachable", action, `${url.origin} cannot be reached: ${quote(why)}`)
      )
      const { status } = answer
      const success = status < 300 ? request.onSuccess(answer) : undefined
      if (success !== undefined) return success
      const root = rootOf(answer.body)
      const error = root?.name === "Error" ? root : undefined
      const code = childText(error, "Code") ?? ""
      const expected = request.onRefusal?.(status, code)
      if (expected !== undefined) return expected
      this.learn(answer, error, yield* Clock.currentTimeMillis)
      if (status === 429) yield* Effect.sleep(throttledMs)
      const { advice, reason } = meaningOf(status, code)
      // Renew the credentials after a denial, because their session may have been revoked. A lock and a denied DELETE
      // are the exceptions: a backup that may only add objects gets those errors all the time.
      const isRoutine = code === lockedCode || (code === "AccessDenied" && method === "DELETE")
      const isOfCredentials = reason === "denied" && !isRoutine
      if (isOfCredentials && mayRenew && (yield* Effect.mapError(this.renewal.replace(credentials), named))) {
        return yield* this.attempt(request, failures, false)
      }
      const said = error ? quote(`${code}: ${childText(error, "Message") ?? ""}`) : "without a valid answer of S3"
      const problem = `${url.origin} answered ${status} ${said.replace(/[.: ]+$/, "")}${advice ? `. ${advice}` : ""}`
      return yield* this.failure(region === this.region ? reason : "unreachable", action, problem)
    })
  }

  private tellSilence({ origin }: URL): Effect.Effect<void> {
    return Effect.gen({ self: this }, function* () {
      const nowMs = yield* monotonicMs
      if (nowMs - this.toldAtMs < tellEveryMs) return
      this.toldAtMs = nowMs
      const tell = yield* OnSilence
      tell(
        `${origin} has sent nothing for ${silenceMsTold / 1000} s. A request fails after ${unansweredMsMax / 1000} s without an answer`
      )
    })
  }

  private sign(
    { headers, method, name, query }: S3Request<unknown>,
    { accessKeyId, secretAccessKey, sessionToken }: Credentials,
    nowMs: number
  ) {
    const { prefix } = this.settings
    const path = name === undefined ? "" : (prefix + name).split("/").map(escapeUrl).join("/")
    const search = present(query).map(([field, value]) => `${field}=${escapeUrl(value)}`)
    if (this.signingKeys.size > signingKeysMax) this.signingKeys.clear()
    const signer = new AwsV4Signer({
      accessKeyId,
      secretAccessKey,
      ...(sessionToken && { sessionToken }),
      method,
      url: `${bucketUrl(this.settings, this.region)}/${path}${search.length > 0 ? "?" : ""}${search.join("&")}`,
      headers: present(headers),
      service: "s3",
      region: this.region,
      cache: this.signingKeys,
      datetime: new Date(nowMs + this.skewMs).toISOString().replace(/[:-]|\.\d+/g, "")
    })
    return Effect.promise(() => signer.sign())
  }

  private learn({ headers, status }: Answer, error: XmlElement | undefined, nowMs: number): void {
    const region = headers.get("x-amz-bucket-region") ?? childText(error, "Region") ?? ""
    if ([301, 307, 400].includes(status) && isRegion(region)) this.region = region
    const serverMs = Date.parse(headers.get("date") ?? "")
    if (childText(error, "Code") === "RequestTimeTooSkewed" && !Number.isNaN(serverMs)) this.skewMs = serverMs - nowMs
  }
}
