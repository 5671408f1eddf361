/**
 * Distinguishes a short outage of the program's token function from a lasting failure. A call fails with `denied` in
 * both cases. Watches, live queries and SQL copies wait for the end of a short outage, and report a lasting failure.
 */
import { TokenError, type TokenSource } from "@reefkv/rpc"
import { Clock, Effect } from "effect"
import { KvError } from "./KvError.ts"

/** The function counts as broken when it has only failed for this long. */
const outageMsMax = 60_000
/** The first failure is retried after this pause, so that a single lost request fails no call. */
const firstRetryMs = 100

export class TokenOutage extends TokenError {}

export const isTokenOutage = (error: unknown): boolean =>
  error instanceof KvError && error.reason === "denied" && error.cause instanceof TokenOutage

/** Makes `renew` fail with a TokenOutage until the function has failed for `outageMsMax`. */
export const withOutages = (source: TokenSource): TokenSource => {
  if (source.renew === undefined) return source
  let outage: { readonly sinceMs: number; lastMs: number } | undefined
  const attempt = Effect.map(source.renew, () => {
    outage = undefined
  })
  const renew: Effect.Effect<void, TokenError> = Clock.clockWith((clock) => {
    const monotonicMs = (): number => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
    // An idle client does not know whether the function has worked since its last failure.
    if (outage !== undefined && monotonicMs() - outage.lastMs > outageMsMax) outage = undefined
    const renewals = source.renewals?.()
    return Effect.catch(attempt, (error) => {
      const nowMs = monotonicMs()
      if (outage === undefined) {
        outage = { sinceMs: nowMs, lastMs: nowMs }
        const retry = Effect.suspend(() => (source.renewals?.() === renewals ? renew : Effect.void))
        return Effect.andThen(Effect.sleep(firstRetryMs), retry)
      }
      outage.lastMs = nowMs
      return Effect.fail(nowMs - outage.sinceMs < outageMsMax ? new TokenOutage({ message: error.message }) : error)
    })
  })
  return { ...source, renew }
}
