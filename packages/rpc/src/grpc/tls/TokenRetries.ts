/**
 * Decides whether a call or a watch is retried after a server has refused its token.
 *
 * A stream keeps the token with which it was opened, so one call can be refused with several old tokens, on its streams
 * to different stores. Such refusals neither fail the call nor request yet another token. The call fails only if tokens
 * that were obtained after its first refusal are refused too.
 */
import { Effect } from "effect"
import { GrpcCode, type GrpcError } from "../GrpcStatus.ts"
import type { TokenError, TokenSource } from "./TokenSource.ts"

/**
 * The call fails when this many new tokens have been refused. One new token may simply expire while the call waits for
 * something else. If the next is refused too, the program's token function returns bad tokens.
 */
const refusedNewTokensMax = 2

export class TokenRetries {
  /**
   * Tokens are numbered by renewal. This is the number of the newest token at the time of the first refusal, or of a
   * newer token that was refused since.
   */
  private knownNumber: number | undefined
  private refusedNewTokens = 0

  /**
   * Returns the effect to run before the request is retried. Returns undefined if retrying with a token cannot help.
   */
  after(error: GrpcError, renew: TokenSource["renew"]): Effect.Effect<void, TokenError> | undefined {
    if (error.code !== GrpcCode.unauthenticated || renew === undefined) return undefined
    // If the transport does not number its tokens, assume that it has sent the newest token.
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
