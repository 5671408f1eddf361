/**
 * The tokens of one resource group. They come in at a steady rate, and the group saves them up to its burst limit.
 * Clients ask for the tokens of the next period, usually five seconds, and spend them on their requests.
 *
 * A client that needs more than the group has saved borrows the tokens that are added during the period, and has to
 * spread them over that time. Clients share these tokens evenly, but the first client to ask can get all of them, and
 * the others then wait for a period. So the group never spends more than its rate in the long run.
 *
 * Source of the protocol: pd `pkg/mcs/resourcemanager/server/token_buckets.go`, which shares by demand.
 */
import type { resource_manager } from "@reefkv/wire"

/** As in PD: the rate of a group whose settings have none, and what a group of burst limit -2 gets above its rate. */
const DEFAULT_RATE = 10_000
const MODERATE_EXTRA_RATE = 10_000
const UNLIMITED = -1
const MODERATE = -2

const PERIOD_MS_DEFAULT = 5_000
const PERIOD_MS_MAX = 60_000
/** A client without a request for this long gets no share. Active clients ask at least once in a period. */
const CLIENT_SILENT_MS = 30_000
/** The maximum number of clients that a group tracks. Above it the one with the oldest request is forgotten. */
const CLIENTS_MAX = 10_000

export interface TokenRequest {
  readonly clientId: bigint
  readonly tokens: number
  readonly periodMs: number
}

export interface GrantedTokens {
  readonly tokens: number
  /** 0: to be spent at once. */
  readonly trickleMs: number
  readonly burstLimit: number
}

type Settings = Pick<resource_manager.TokenLimitSettings, "fillRate" | "burstLimit">

/** Tokens per second, and the maximum number of saved tokens. Undefined: no limit. */
const limitsOf = ({ burstLimit, fillRate }: Settings) => {
  if (burstLimit === UNLIMITED) return undefined
  const rate = (fillRate || DEFAULT_RATE) + (burstLimit === MODERATE ? MODERATE_EXTRA_RATE : 0)
  return { rate, burst: burstLimit > 0 ? burstLimit : rate }
}

export class TokenBucket {
  /** Negative if tokens were borrowed. Undefined before the first request, which finds the bucket full. */
  private saved: number | undefined
  private atMs = 0
  /** The time of each client's last request, oldest first. */
  private readonly clients = new Map<bigint, number>()

  /** Time is monotonic. */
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
    // With saved tokens the client may go on at once, and only waits for the rest of its share.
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
