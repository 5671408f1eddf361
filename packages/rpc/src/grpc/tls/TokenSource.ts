/**
 * The token that a client sends with each call, as `authorization: Bearer …`. A server that no longer accepts the token
 * answers UNAUTHENTICATED before it starts the request. A caller can therefore renew the token and retry any request,
 * even one that is not idempotent.
 */
import { messageOf, timeoutText } from "@reefkv/wire"
import { Data, Effect, Semaphore } from "effect"

/** The program's token function has failed, or has returned text that cannot be a token. */
export class TokenError extends Data.TaggedError("TokenError")<{ readonly message: string }> {}

export interface TokenSource {
  readonly current: () => string
  /** Gets a new token. Concurrent callers share one renewal. Undefined if the token is fixed. */
  readonly renew: Effect.Effect<void, TokenError> | undefined
  /** Returns how often the token has been renewed. */
  readonly renewals?: () => number
}

export const tokenHeader = "authorization"
export const headerOfToken = (token: string): string => `Bearer ${token}`

/** No server takes a token without TLS, and other machines on the network could read it. So clients refuse to send it. */
export const tokenOptionNeedsTls =
  "token needs the option tls, because it would be sent unencrypted. Give tls: { ca }, or leave token out for a cluster without TLS"
export const tokenFlagNeedsTls =
  "--token or REEFKV_TOKEN needs TLS, because the token would be sent unencrypted. Give --ca and no http:// address, or leave the token out for a cluster without TLS"

/**
 * The timeout of the token function. Renewals run one at a time, so a function that never returns would block all later
 * renewals.
 */
const renewalMsMax = 60_000

const fixedToken = (token: string): TokenSource => ({ current: () => token, renew: undefined })

/**
 * Trims a token, because a token from a file ends with a line break, and checks its characters. The error shows only
 * the invalid character, because errors may be logged.
 */
const checked = (given: string): Effect.Effect<string, TokenError> => {
  const token = given.trim()
  const at = token.search(/[^!-~]/)
  if (at < 0) return Effect.succeed(token)
  const code = (token.codePointAt(at) ?? 0).toString(16).toUpperCase().padStart(4, "0")
  const message = `a token has only ASCII letters, digits and punctuation, but character ${at + 1} is U+${code}`
  return Effect.fail(new TokenError({ message }))
}

/** `given`: a token, or a function that returns a new one each time. */
export const makeTokenSource = Effect.fnUntraced(function* (
  given: string | (() => string | Promise<string>)
): Effect.fn.Return<TokenSource, TokenError> {
  if (typeof given === "string") return fixedToken(yield* checked(given))
  const take = Effect.tryPromise({
    try: async () => {
      const token: unknown = await given()
      if (typeof token !== "string") throw new Error(`expected a string, got ${typeof token}`)
      return token
    },
    catch: (error) => new TokenError({ message: messageOf(error) })
  }).pipe(Effect.flatMap(checked))
  let token = yield* take
  const takeInTime = Effect.timeoutOrElse(take, {
    duration: renewalMsMax,
    orElse: () =>
      Effect.fail(new TokenError({ message: `the token function timed out after ${timeoutText(renewalMsMax)}` }))
  })
  let renewals = 0
  const oneAtATime = Semaphore.makeUnsafe(1)
  return {
    current: () => token,
    renewals: () => renewals,
    renew: Effect.suspend(() => {
      const seen = renewals
      return oneAtATime.withPermit(
        Effect.suspend(() =>
          // Skip the renewal if another caller has renewed the token while this caller waited.
          renewals !== seen
            ? Effect.void
            : Effect.map(takeInTime, (next) => {
                token = next
                renewals++
              })
        )
      )
    })
  }
})
