/**
 * The workarounds that keep a Watcher's spans making progress on TiKV. TiKV sends resolved timestamps every
 * `cdc.min-ts-interval`, and cannot be asked for one.
 *
 * With API version 1, TiKV's feed mistakes writes of keys that begin with "r" for raw writes. It sends no rows for
 * them, misses their locks, and usually ends all registrations of their region with RegionNotFound. Only the initial
 * scan of a registration finds those writes. So these keys get their own spans, which are polled: they register again
 * in each interval.
 *
 * Source: tikv `components/cdc/src/delegate.rs` (`sink_put`, `on_min_ts`).
 */
import { compareBytes, EMPTY, type kvrpcpb } from "@reefkv/wire"
import { Effect } from "effect"
import { KvError } from "../../contract/KvError.ts"
import { clip, type Range } from "../../contract/keys.ts"
import { isKnownToHave } from "../../servers/abilities.ts"
import type { Span } from "../ChangeOrder.ts"
import type { Registration, WatcherParts } from "../Registration.ts"
import { longWaitMs } from "../unblock.ts"

const polled: Range = { start: Uint8Array.of(0x72), end: Uint8Array.of(0x73) }
const before: Range = { start: EMPTY, end: polled.start }
const after: Range = { start: polled.end, end: EMPTY }
/**
 * A span counts as starved after this many consecutive RegionNotFound errors without progress, over at least this time.
 */
export const starved = { errors: 20, ms: 30_000 }

export class TikvSpans {
  private readonly parts: WatcherParts
  private readonly clearing = new WeakSet<Span>()
  private readonly held = new WeakMap<Span, { readonly lockVersion: bigint; readonly sinceMs: number }>()
  private readonly lost = new WeakMap<Span, { readonly ts: bigint; readonly sinceMs: number; errors: number }>()

  constructor(parts: WatcherParts) {
    this.parts = parts
  }

  /**
   * Returns the part of `region` that can be in one span with the span's first key. Polled keys never share a span with
   * other keys.
   */
  boundsOf({ range }: Span, region: Range): Range {
    const zone = this.zoneOf(range.start)
    return zone === undefined ? region : clip(region, zone)
  }

  isPolled({ range }: Span): boolean {
    return this.zoneOf(range.start) === polled
  }

  /**
   * Returns a timestamp up to which a later scan finds either each commit of the span or its lock. Scanning for locks
   * makes that true for one-phase commits too, because the store then raises its `max_ts`, and fails the request while
   * such a commit is being written.
   */
  readonly fence = Effect.fnUntraced({ self: this }, function* (span: Span) {
    const { pd, runner, settings } = this.parts.routing
    const ts = yield* pd.timestamp(runner.nowMs() + settings.timeoutMs)
    this.onHeld(span, yield* this.parts.clearLocks(span.range, ts))
    return ts
  })

  /**
   * Resolves the locks that may keep a span's resolved timestamp from advancing, because TiKV never removes the locks
   * of a dead client by itself. After a failure, the next unchanged resolved timestamp triggers another attempt.
   */
  unlock({ region, resolvedTs, span }: Registration): Effect.Effect<void> {
    if (this.clearing.has(span)) return Effect.void
    this.clearing.add(span)
    const heldIn = (range: Range) => Effect.orElseSucceed(this.parts.clearLocks(range, resolvedTs), () => undefined)
    return Effect.gen({ self: this }, function* () {
      // Check the whole region too, because in older TiKV versions any lock of the region holds the span back.
      this.onHeld(span, (yield* heldIn(span.range)) ?? (yield* heldIn(region)))
      this.clearing.delete(span)
    })
  }

  /**
   * Counts an error of a registration, and must be called for each of them. Returns an error if writes of polled keys
   * starve the span.
   */
  starvation({ region, span }: Registration, isRegionNotFound: boolean): KvError | undefined {
    const known = this.lost.get(span)
    this.lost.delete(span)
    if (!isRegionNotFound || this.zoneOf(EMPTY) === undefined) return undefined
    const nowMs = this.parts.routing.runner.nowMs()
    const lost = known?.ts === span.resolvedTs ? known : { ts: span.resolvedTs, sinceMs: nowMs, errors: 0 }
    this.lost.set(span, lost)
    if (++lost.errors < starved.errors || nowMs - lost.sinceMs < starved.ms) return undefined
    const message = `watch: TiKV has ended the feed of region ${region.id} ${lost.errors} times in a row. With storage.api-version 1 it does so when a key that begins with "r" is written there. Give those keys another prefix, or use API version 2`
    return new KvError({ reason: "refused", message })
  }

  private zoneOf(key: Uint8Array): Range | undefined {
    const { routing } = this.parts
    if (isKnownToHave(routing, "feedOfAllKeys") || routing.codec.api === "V2") return undefined
    return compareBytes(key, polled.start) < 0 ? before : compareBytes(key, polled.end) < 0 ? polled : after
  }

  private onHeld(span: Span, lock: kvrpcpb.LockInfo | undefined): void {
    if (lock === undefined) return
    const nowMs = this.parts.routing.runner.nowMs()
    const known = this.held.get(span)
    if (known?.lockVersion !== lock.lockVersion) this.held.set(span, { lockVersion: lock.lockVersion, sinceMs: nowMs })
    else if (nowMs - known.sinceMs >= longWaitMs) this.parts.onLongWait?.(lock, nowMs - known.sinceMs)
  }
}
