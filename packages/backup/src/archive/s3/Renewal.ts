/** Holds the credentials of a bucket, and renews them before they expire and after the server has refused them. */
import { Clock, Effect, Result, Semaphore } from "effect"
import { ArchiveError } from "../Archive.ts"
import type { Credentials } from "../options.ts"
import { OnSilence } from "../silence.ts"
import type { CredentialSource } from "./credentials.ts"
import { silenceMsMax, silenceMsTold } from "./exchange.ts"
import { hidden } from "./secrets.ts"

/** Credentials are renewed this long before they expire, or after half of their lifetime if that is later. */
const marginMs = 5 * 60_000
/** The pause after a renewal that has failed, or that gave credentials which have expired by this machine's clock. */
const pauseMs = 30_000

export const secretsOf = (credentials: Credentials | undefined) => [
  credentials?.accessKeyId,
  credentials?.secretAccessKey,
  credentials?.sessionToken
]

const expiryOf = ({ expiration }: Credentials): number => expiration?.getTime() ?? Number.POSITIVE_INFINITY

export class Renewal {
  private readonly source: CredentialSource
  private readonly alone = Semaphore.makeUnsafe(1)
  private held: Credentials | undefined
  private renewAtMs = 0
  private last: Result.Result<Credentials, ArchiveError> | undefined

  constructor(source: CredentialSource) {
    this.source = source
  }

  current(): Effect.Effect<Credentials, ArchiveError> {
    return Effect.gen({ self: this }, function* () {
      const { held } = this
      if (held !== undefined && (yield* Clock.currentTimeMillis) < this.renewAtMs) return held
      const result = yield* Effect.result(this.renew())
      if (Result.isSuccess(result)) return result.success
      const nowMs = yield* Clock.currentTimeMillis
      if (held === undefined || expiryOf(held) <= nowMs) return yield* result.failure
      this.renewAtMs = Math.min(nowMs + pauseMs, expiryOf(held))
      yield* Effect.logWarning(`the credentials of the archive expire soon, and ${result.failure.message}`)
      return held
    })
  }

  /**
   * Replaces credentials that the server has refused. Returns false if the source provides only the same credentials
   * again.
   */
  replace(refused: Credentials): Effect.Effect<boolean, ArchiveError> {
    const differ = (other: Credentials | undefined) => secretsOf(other).join() !== secretsOf(refused).join()
    return Effect.suspend(() => (differ(this.held) ? Effect.succeed(true) : Effect.map(this.renew(), differ)))
  }

  /** Loads new credentials. Concurrent callers share one call of the source, and its result or failure. */
  private renew(): Effect.Effect<Credentials, ArchiveError> {
    const before = this.last
    const renewing = Effect.gen({ self: this }, function* () {
      if (this.last === undefined || this.last === before) this.last = yield* Effect.result(this.load())
      return yield* Effect.fromResult(this.last)
    })
    return this.alone.withPermit(renewing)
  }

  private load(): Effect.Effect<Credentials, ArchiveError> {
    return Effect.gen({ self: this }, function* () {
      const silenceOf = (ms: number) => `the source of the credentials has not answered for ${ms / 1000} s`
      const tell = yield* OnSilence
      const watch = Effect.gen(function* () {
        yield* Effect.sleep(silenceMsTold)
        tell(silenceOf(silenceMsTold))
        yield* Effect.sleep(silenceMsMax - silenceMsTold)
        return yield* new ArchiveError({ reason: "unreachable", message: silenceOf(silenceMsMax) })
      })
      const credentials = yield* this.source.load.pipe(
        Effect.mapError(
          ({ message, reason }) => new ArchiveError({ reason, message: hidden(message, secretsOf(this.held)) })
        ),
        Effect.raceFirst(watch)
      )
      const nowMs = yield* Clock.currentTimeMillis
      const leftMs = expiryOf(credentials) - nowMs
      this.renewAtMs = nowMs + (leftMs <= 0 ? pauseMs : Math.max(leftMs - marginMs, leftMs / 2))
      this.held = credentials
      return credentials
    })
  }
}
