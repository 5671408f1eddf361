/**
 * Finds the region of each span (a part of a watched range) and a connection to its leader. The search is repeated
 * after every error.
 */
import { Effect, Result } from "effect"
import type { KvError } from "../contract/KvError.ts"
import { isTokenOutage } from "../contract/tokenOutage.ts"
import type { Routing } from "../routing/makeRouting.ts"
import type { CachedRegion } from "../routing/RegionCache.ts"
import { isKnownToHave, learnAbility, stateOfAbility } from "../servers/abilities.ts"
import type { StoreConnection } from "../store/Stores.ts"
import { Backoff, type BackoffSchedule, backoffs } from "../time/backoff.ts"
import type { Span } from "./ChangeOrder.ts"

/** After this many failed searches for the region of one span, the whole region cache is dropped. */
const missesMax = 12

export interface SpanFinderParts {
  readonly routing: Routing
  readonly random: () => number
  readonly fork: (effect: Effect.Effect<void>) => void
  readonly onFound: (span: Span, region: CachedRegion, connection: StoreConnection) => void
  /** Called if the scheduler fails with an error that is not retried. */
  readonly onFailure: (error: KvError) => void
}

export class SpanFinder {
  private readonly parts: SpanFinderParts
  /** The token of each span's newest search. The results of earlier searches are ignored. */
  private readonly attempts = new WeakMap<Span, object>()
  private readonly backoffOf = new WeakMap<Span, Backoff>()
  private readonly forgotten = new WeakSet<Span>()
  private misses = new WeakMap<Span, number>()
  private waiting: Array<Span> = []
  private isClosed = false

  constructor(parts: SpanFinderParts) {
    this.parts = parts
  }

  /**
   * Starts the search for a span. It uses a queue instead of recursion, because `onFound` may call it for the rest of a
   * range, which can have thousands of regions.
   */
  find(span: Span): void {
    this.waiting.push(span)
    if (this.waiting.length > 1) return
    for (const next of this.waiting) this.locate(next)
    this.waiting = []
  }

  findLater(span: Span, schedule: BackoffSchedule, minimumMs = 0): void {
    if (schedule === backoffs.regionMiss) this.onMiss(span)
    const backoff = this.backoffOf.getOrInsertComputed(span, () => new Backoff())
    const waitMs = Math.max(minimumMs, backoff.next(schedule, this.parts.random()))
    const attempt = this.attempts.get(span)
    const again = () => {
      if (!this.isVoid(span, attempt)) this.find(span)
    }
    this.parts.fork(Effect.map(Effect.sleep(waitMs), again))
  }

  /** Resets the span's backoff and its count of misses after a successful registration. */
  succeeded(span: Span): void {
    this.backoffOf.delete(span)
    this.misses.delete(span)
  }

  /** Stops searching for a span that another span has replaced. */
  forget(span: Span): void {
    this.forgotten.add(span)
  }

  close(): void {
    this.isClosed = true
  }

  /**
   * Counts a failed search, and drops the region cache after `missesMax` of them. The cache refuses a region that is
   * older than an overlapping cached region. So if the cluster was reset to a copy from before a split, the span would
   * otherwise never reach the store that can report the loss.
   */
  private onMiss(span: Span): void {
    const { routing } = this.parts
    const misses = (this.misses.get(span) ?? 0) + 1
    this.misses.set(span, misses)
    if (misses < missesMax || !isKnownToHave(routing, "feedPositions")) return
    this.misses = new WeakMap()
    for (const region of routing.cache.all().toReversed()) routing.cache.drop(region)
  }

  private locate(span: Span): void {
    if (this.isClosed || this.forgotten.has(span)) return
    const attempt = {}
    this.attempts.set(span, attempt)
    const { cache, locator } = this.parts.routing
    const { start } = span.range
    const region = cache.locate(start)
    if (region !== undefined) {
      this.toStore(span, region, attempt)
      return
    }
    locator.locate(start, false, (located) => {
      if (this.isVoid(span, attempt)) return
      if (Result.isFailure(located)) this.onSchedulerFailure(span, located.failure)
      else if (located.success === undefined) this.findLater(span, backoffs.regionMiss)
      else this.toStore(span, located.success, attempt)
    })
  }

  private toStore(span: Span, region: CachedRegion, attempt: object): void {
    const { onFound, routing } = this.parts
    // Detect the kind of the stores first, because the first request of a stream depends on it.
    if (stateOfAbility(routing, "plainFeed") === "unknown") {
      const learned = Effect.result(
        learnAbility(routing, "plainFeed", routing.runner.nowMs() + routing.settings.timeoutMs)
      )
      this.parts.fork(
        Effect.map(learned, (kind) => {
          if (this.isVoid(span, attempt)) return
          if (Result.isFailure(kind)) this.onSchedulerFailure(span, kind.failure)
          else this.find(span)
        })
      )
      return
    }
    const { storeId } = region.peer
    const connection = routing.stores.connected(storeId)
    if (connection !== undefined) {
      onFound(span, region, connection)
      return
    }
    routing.stores.resolve(storeId, (resolved) => {
      if (this.isVoid(span, attempt)) return
      if (Result.isFailure(resolved)) this.onSchedulerFailure(span, resolved.failure)
      else if (resolved.success === undefined) {
        routing.cache.drop(region)
        this.findLater(span, backoffs.regionMiss)
      } else if (region.live && region.peer.storeId === storeId) onFound(span, region, resolved.success)
      else this.find(span)
    })
  }

  private isVoid(span: Span, attempt: object | undefined): boolean {
    return this.isClosed || this.forgotten.has(span) || this.attempts.get(span) !== attempt
  }

  private onSchedulerFailure(span: Span, error: KvError): void {
    if (error.reason === "unavailable" || isTokenOutage(error)) this.findLater(span, backoffs.scheduler)
    else this.parts.onFailure(error)
  }
}
