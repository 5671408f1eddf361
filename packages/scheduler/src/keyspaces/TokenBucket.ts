/**
 * The token bucket of one resource group. Tokens are added at a steady rate, and accumulate up to the burst limit.
 * Clients ask for the tokens of the next period, usually five seconds, and spend them on their requests.
 *
 * A client that needs more than the bucket holds borrows tokens that will be added during the period, and must spread
 * its use of them over that period. Borrowed tokens are divided evenly among the known clients. The first client to ask
 * can get all of them, and later clients then wait for one period. In the long run, the group therefore never spends
 * more than its rate.
 *
 * Source of the protocol: pd `pkg/mcs/resourcemanager/server/token_buckets.go`, which divides tokens by demand instead.
 */
import type { resource_manager } from "@reefkv/wire"

/**
 * `DEFAULT_RATE` applies to a group whose settings have no rate. `MODERATE_EXTRA_RATE` is added to the rate of a group
 * with burst limit -2. Both are as in PD.
 */
const DEFAULT_RATE = 10_000
const MODERATE_EXTRA_RATE = 10_000
const UNLIMITED = -1
const MODERATE = -2

const PERIOD_MS_DEFAULT = 5_000
const PERIOD_MS_MAX = 60_000
/**
 * A client that has sent no request for this long no longer gets a share of the borrowed tokens. Active clients send at
 * least one request per period.
 */
const CLIENT_SILENT_MS = 30_000
/**
 * The maximum number of clients that a group tracks. Beyond that number, the client with the oldest request is
 * forgotten.
 */
const CLIENTS_MAX = 10_000

export interface TokenRequest {
  readonly clientId: bigint
  readonly tokens: number
  readonly periodMs: number
}

export interface GrantedTokens {
  readonly tokens: number
  /** The time over which the client must spread the tokens. With 0, it may spend them at once. */
  readonly trickleMs: number
  readonly burstLimit: number
}

type Settings = Pick<resource_manager.TokenLimitSettings, "fillRate" | "burstLimit">

/** Returns the tokens per second and the maximum number of saved tokens, or undefined for a group without a limit. */
const limitsOf = ({ burstLimit, fillRate }: Settings) => {
  if (burstLimit === UNLIMITED) return undefined
  const rate = (fillRate || DEFAULT_RATE) + (burstLimit === MODERATE ? MODERATE_EXTRA_RATE : 0)
  return { rate, burst: burstLimit > 0 ? burstLimit : rate }
}

export class TokenBucket {
  /**
   * The tokens in the bucket; negative if tokens were borrowed. Undefined before the first request, which starts with a
   * full bucket.
   */
  private saved: number | undefined
  private atMs = 0
  /** The time of each client's last request, oldest first. */
  private readonly clients = new Map<bigint, number>()

  /** Grants tokens to a client. `nowMs` must come from a monotonic clock. */
  request(settings: Settings, { clientId, periodMs, tokens: wanted }: TokenRequest, nowMs: number): GrantedTokens {
    const limits = limitsOf(settings)
    if (limits === undefined) return { tokens: wanted, trickleMs: 0, burstLimit: UNLIMITED }
    const { burst, rate } = limits
    this.saved = Math.min(burst, (this.saved ?? burst) + (rate * (nowMs - this.atMs)) / 1_000)
    this.atMs = nowMs
    this.notice(clientId, wanted > 0, nowMs)
    if (wanted <= Math.max(this.saved, 0)) {
      this.saved -= wanted
      return { tokens: wanted, trickleMs: 0, burstLimit: burst }
    }
    const period = Math.min(periodMs || PERIOD_MS_DEFAULT, PERIOD_MS_MAX)
    const comesIn = (rate * period) / 1_000
    const share = comesIn / this.clients.size
    const fromSaved = Math.max(this.saved, 0)
    const left = comesIn + Math.min(this.saved, 0)
    const borrowed = Math.max(0, Math.min(wanted - fromSaved, share, left))
    this.saved -= fromSaved + borrowed
    // A client that also gets saved tokens need not wait a whole period: shorten the time in proportion to how much of
    // its share it has borrowed.
    const trickleMs = fromSaved > 0 ? Math.ceil((period * borrowed) / share) : period
    return { tokens: fromSaved + borrowed, trickleMs, burstLimit: burst }
  }

  /** The group's saved tokens, for display. */
  get tokens(): number {
    return this.saved ?? 0
  }

  add(tokens: number): void {
    if (this.saved !== undefined) this.saved += tokens
  }

  private notice(clientId: bigint, wantsTokens: boolean, nowMs: number): void {
    this.clients.delete(clientId)
    if (wantsTokens) this.clients.set(clientId, nowMs)
    for (const [id, askedMs] of this.clients) {
      if (nowMs - askedMs < CLIENT_SILENT_MS && this.clients.size <= CLIENTS_MAX) return
      this.clients.delete(id)
    }
  }
}
