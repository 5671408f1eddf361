/**
 * Helps the stores when a change waits for their resolved timestamps. Two things can hold those back at a leader that is well: the
 * locks of a client that has stopped, and a store that cannot get timestamps from the scheduler.
 */
import type { kvrpcpb } from "@reefkv/wire"
import { Effect } from "effect"
import type { KvError } from "../contract/KvError.ts"
import type { Range } from "../contract/keys.ts"
import type { Routing } from "../routing/makeRouting.ts"

/** A change that waits for so long counts as blocked. */
const blockedMs = 200
const clearAgainMs = 1_000
const timestampMsMax = 1_000
/** Longer than the locks of most stopped clients last. */
export const longWaitMs = 5_000

export interface Blocked {
  readonly routing: Routing
  /** The ranges that have not resolved the change. */
  readonly ranges: () => ReadonlyArray<Range>
  /** Ends the locks of transactions that do not run any more. Returns a lock that stays. */
  readonly clearLocks: (range: Range) => Effect.Effect<kvrpcpb.LockInfo | undefined, KvError>
  /** Called in each iteration in which the change has waited long, and a running transaction holds it back. */
  readonly onLongWait: ((lock: kvrpcpb.LockInfo, waitedMs: number) => void) | undefined
  /** Sends a new timestamp of the scheduler to the stores of those ranges. */
  readonly offer: (ts: bigint) => void
}

/** Returns when no range is left. What fails is repeated in the next iteration. */
export const unblock = Effect.fnUntraced(function* ({ clearLocks, offer, onLongWait, ranges, routing }: Blocked) {
  const sinceMs = routing.runner.nowMs()
  yield* Effect.sleep(blockedMs)
  if (ranges().length === 0) return
  const heldIn = (range: Range) => Effect.orElseSucceed(clearLocks(range), () => undefined)
  const clearing = Effect.gen(function* () {
    for (;;) {
      for (const range of ranges()) {
        const waitedMs = routing.runner.nowMs() - sinceMs
        // Before 0.5, every lock of the region holds the range back.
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
