/**
 * The token that a client sends with each call, as `authorization: Bearer …`. A server that no longer accepts it answers
 * UNAUTHENTICATED, and has not begun with the request. So a caller can renew the token and repeat the request, whatever it is.
 */
import { timeoutText } from "@reefkv/wire/internal"
import { Data, Effect, Semaphore } from "effect"

/** The program's function for tokens has failed, or its text cannot be a token. */
export class TokenError extends Data.TaggedError("TokenError")<{ readonly message: string }> {}

export interface TokenSource {
  readonly current: () => string
  /** Gets a new token, once for all callers that ask at the same time. Undefined: there is only this one. */
  readonly renew: Effect.Effect<void, TokenError> | undefined
  /** How often it has been renewed. */
  readonly renewals?: () => number
}

export const tokenHeader = "authorization"
export const headerOfToken = (token: string): string => `Bearer ${token}`

/** Renewals wait for each other, so a function that never returns would block all later ones. */
const renewalMsMax = 60_000

const fixedToken = (token: string): TokenSource => ({ current: () => token, renew: undefined })

/** Without the line break that a token from a file has. The error has no more of the token, because it may be logged. */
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
    catch: (error) => new TokenError({ message: error instanceof Error ? error.message : String(error) })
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
          // Another caller has renewed it while this one waited.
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
