/**
 * Sends signed requests to one bucket, and repeats those that fail for a passing reason. It learns the bucket's region and the
 * server's time from refusals, as Amazon's own clients do. Text from the server or the runtime is cleared of the credentials.
 */
import { createHash } from "node:crypto"
import { AwsV4Signer } from "aws4fetch"
import { Clock, Effect, Random, Result } from "effect"
import { ArchiveError } from "../Archive.ts"
import type { Credentials } from "../options.ts"
import { OnSilence } from "../silence.ts"
import { type Answer, exchange, silenceMsMax, silenceMsTold } from "./exchange.ts"
import { Renewal, secretsOf } from "./Renewal.ts"
import { meaningOf } from "./refusals.ts"
import { hidden, quoted } from "./secrets.ts"
import { bucketUrl, isRegion, type S3Settings } from "./settings.ts"
import { childText, rootOf, type XmlElement } from "./xml.ts"

export const attemptsMax = 4
/** A request to a server that never answers fails after this time, plus the pauses and the time for its body. */
const unansweredMsMax = attemptsMax * silenceMsMax
/** Parallel requests become silent together, and one message is enough for them. */
const tellEveryMs = 10_000
/** The longest pause before the second attempt. It doubles for each further one. */
const firstPauseMs = 400
/** The first attempt gives up below this speed. Each further one accepts half of it, so that a slow line still succeeds. */
const uploadBytesPerMsMin = 256
const smallBytesMax = 512 * 1024
/** Cloudflare R2 answers 429 to a second write to one name within this time. */
const throttledMs = 1_000
/** A body is hashed in slices, so that the thread can serve a store in between. */
const hashSliceBytes = 1024 * 1024
/** aws4fetch keeps a signing key for each day and region. */
const signingKeysMax = 8

export interface S3Request<A> {
  /** For messages, such as "read log/1". */
  readonly action: string
  readonly method: "GET" | "PUT" | "POST" | "DELETE"
  /** The object's name in the archive. A request without one is for the bucket. */
  readonly name?: string
  readonly query?: Readonly<Record<string, string | undefined>>
  readonly headers?: Readonly<Record<string, string | undefined>>
  readonly body?: Uint8Array
  /** The result of an answer with a status of success. Undefined if the answer is not what S3 would send. */
  readonly onSuccess: (answer: Answer) => A | undefined
  /** The result of an error that the caller expects. Undefined for all others. */
  readonly onRefusal?: (status: number, code: string) => A | undefined
}

/** Signatures need every character but the unreserved ones escaped. */
const escapeUrl = (text: string): string =>
  encodeURIComponent(text).replace(/[!'()*]/g, (letter) => `%${letter.charCodeAt(0).toString(16).toUpperCase()}`)

const present = (fields: S3Request<unknown>["query"]): Array<[string, string]> =>
  Object.entries(fields ?? {}).filter((field): field is [string, string] => field[1] !== undefined)

/** With this header the server refuses a body that was damaged on its way. Buckets with Object Lock require it. */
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

  /** A program without any credentials must not start as if it had a backup. A source that is only away fails the requests instead. */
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
        yield* Effect.sleep((yield* Random.nextBetween(0.5, 1)) * firstPauseMs * 2 ** failures)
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
      // A compressed answer would not have the bytes that its range names. Proxies change this header, so it is not signed.
      headers.set("accept-encoding", "identity")
      const uploadMs = ((body?.length ?? 0) / uploadBytesPerMsMin) * 2 ** failures
      // A POST is not idempotent. The last attempts are sent alone, because copies would share a slow line.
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
      // A backup without the right to delete is denied that all the time, and a revoked session is denied everything.
      const isOfCredentials = reason === "denied" && !(code === "AccessDenied" && method === "DELETE")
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
