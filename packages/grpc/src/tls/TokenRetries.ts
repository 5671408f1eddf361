/**
 * Decides what a call or a watch does when a server has refused its token.
 *
 * A stream keeps the token with which it was opened, so one call can meet several old tokens, one at each store. That is no reason to
 * give up, nor to ask for yet another token. The call fails only when tokens are refused that were obtained after its first refusal.
 */
import { Effect } from "effect"
import { GrpcCode, type GrpcError } from "../GrpcStatus.ts"
import type { TokenError, TokenSource } from "./TokenSource.ts"

/** One new token can expire while its call waits for something else. If the next one is refused too, the function makes bad ones. */
const refusedNewTokensMax = 2

export class TokenRetries {
  /** The number of the newest token at the first refusal, or of the newest one that was refused since. */
  private knownNumber: number | undefined
  private refusedNewTokens = 0

  /** What to run before the request is sent again. Undefined: no token can help. */
  after(error: GrpcError, renew: TokenSource["renew"]): Effect.Effect<void, TokenError> | undefined {
    if (error.code !== GrpcCode.unauthenticated || renew === undefined) return undefined
    // A transport that does not number its tokens has sent the newest one.
    const next = (this.knownNumber ?? 0) + 1
    const { latest, sent } = error.tokenNumbers ?? { latest: next, sent: next }
    this.knownNumber ??= latest
    if (sent > this.knownNumber) {
      this.knownNumber = sent
      this.refusedNewTokens++
    }
    if (this.refusedNewTokens >= refusedNewTokensMax) return undefined
    return sent < latest ? Effect.void : renew
  }
}
