/**
 * Helps the stores when a change is waiting for their resolved timestamps. At a healthy leader, two things can hold
 * those back: the locks of a crashed client, and a store that cannot get timestamps from the scheduler.
 */
import type { kvrpcpb } from "@reefkv/wire"
import { Effect } from "effect"
import type { KvError } from "../contract/KvError.ts"
import type { Range } from "../contract/keys.ts"
import type { Routing } from "../routing/makeRouting.ts"

/** A change that has waited this long counts as blocked. */
const blockedMs = 200
const clearAgainMs = 1_000
const timestampMsMax = 1_000
/** The wait after which `onLongWait` is called. It is longer than the TTL of most locks from crashed clients. */
export const longWaitMs = 5_000

export interface Blocked {
  readonly routing: Routing
  /** Returns the ranges whose resolved timestamp is still below the change. */
  readonly ranges: () => ReadonlyArray<Range>
  /** Resolves the locks of transactions that are no longer running. Returns a lock that remains, if any. */
  readonly clearLocks: (range: Range) => Effect.Effect<kvrpcpb.LockInfo | undefined, KvError>
  /** Called in each iteration once the change has waited for `longWaitMs`, if a running transaction holds it back. */
  readonly onLongWait: ((lock: kvrpcpb.LockInfo, waitedMs: number) => void) | undefined
  /** Sends a new timestamp from the scheduler to the stores of the ranges that are behind. */
  readonly offer: (ts: bigint) => void
}

/**
 * Resolves locks and offers timestamps until no range is behind. Anything that fails is retried in the next iteration.
 */
export const unblock = Effect.fnUntraced(function* ({ clearLocks, offer, onLongWait, ranges, routing }: Blocked) {
  const sinceMs = routing.runner.nowMs()
  yield* Effect.sleep(blockedMs)
  if (ranges().length === 0) return
  const heldIn = (range: Range) => Effect.orElseSucceed(clearLocks(range), () => undefined)
  const clearing = Effect.gen(function* () {
    for (;;) {
      for (const range of ranges()) {
        const waitedMs = routing.runner.nowMs() - sinceMs
        // After a while, check the whole region too, because on TiKV any lock of the region holds the range back.
        const region = waitedMs < clearAgainMs ? undefined : routing.cache.locate(range.start)
        const held = (yield* heldIn(range)) ?? (region && (yield* heldIn(region)))
        if (held !== undefined && waitedMs >= longWaitMs) onLongWait?.(held, waitedMs)
      }
      yield* Effect.sleep(clearAgainMs)
    }
  })
  const offering = Effect.gen(function* () {
    do {
      yield* Effect.ignore(Effect.map(routing.pd.timestamp(routing.runner.nowMs() + timestampMsMax), offer))
      yield* Effect.sleep(blockedMs)
    } while (ranges().length > 0)
  })
  yield* Effect.raceFirst(offering, clearing)
})
