/** Counts the expiries that are due, which a program with the database open has still to process. */
import type { KvError } from "@reefkv/wire"
import { Effect } from "effect"
import { countersDueBetween, expiriesBetween } from "../../format/layout.ts"
import { msOf } from "../../format/timestamps.ts"
import { countKeys, type Reads } from "./ranges.ts"

/** The count ends here, because it is a scan. */
export const expiredCountMax = 100_000

/** Counts rows and counters. A row that was written again with another expiry can count once more. */
export const countExpired = Effect.fnUntraced(function* (reads: Reads): Effect.fn.Return<number, KvError> {
  const nowMs = msOf(yield* reads.timestamp)
  const rows = yield* countKeys(reads, expiriesBetween(0, nowMs), expiredCountMax)
  if (rows === expiredCountMax) return rows
  return rows + (yield* countKeys(reads, countersDueBetween(0, nowMs), expiredCountMax - rows))
})
