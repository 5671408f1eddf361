/**
 * Ends the transactions whose expired locks hold back a region's resolved timestamp, on which change feeds and stale
 * reads depend. The store has to do this itself: those keys might never be read by a client, and a client that only
 * watches may lack the right to remove a lock.
 */
import { composeTimestamp, physicalMsOf } from "@reefkv/wire"
import { Context, Effect } from "effect"
import type { TakeTimestamp } from "../command/CommitTimestamps.ts"
import type { OnExpired } from "../command/ResolvedTimestamps.ts"
import type { Fork } from "../region/SlicedReads.ts"
import type { OldLocks } from "./OldLocks.ts"

/** The number of regions that are handled concurrently. A skipped region is reported again when it is next resolved. */
const regionsAtOnce = 64
const transactionsAtOnce = 8
/**
 * The minimum interval between two checks of a region. Heartbeats extend only the primary lock, so the other locks of a
 * running transaction keep looking expired.
 */
const againMs = 500

/**
 * Returns for how many milliseconds this store has recently kept clients from sending heartbeats. The TTL of locks is
 * extended by that time.
 */
export const ClientOutage = Context.Reference<() => number>("reefkv/storage/ClientOutage", {
  defaultValue: () => () => 0
})

/** The timestamp by which the store decides whether a lock has expired. */
export const expiryTimestamp = <E>(timestamp: Effect.Effect<bigint, E>): Effect.Effect<bigint, E> =>
  ClientOutage.use((outageMs) =>
    Effect.map(timestamp, (ts) => composeTimestamp(Math.max(0, physicalMsOf(ts) - outageMs()), 0))
  )

export const endExpired = (locks: OldLocks, timestamp: TakeTimestamp, fork: Fork): OnExpired => {
  const busy = new Set<number>()
  const currentTs = expiryTimestamp(timestamp)
  return (regionId, expired) => {
    if (busy.has(regionId) || busy.size >= regionsAtOnce) return
    busy.add(regionId)
    // Use a new timestamp from the scheduler, because the timestamp at which the locks looked expired may have come
    // from a client.
    const ended = Effect.flatMap(currentTs, (ts) =>
      Effect.forEach(expired, ({ key, lock }) => locks.resolveAt(key, lock, ts), {
        concurrency: transactionsAtOnce,
        discard: true
      })
    )
    // Ignore a failure to reach the scheduler. The locks then remain, and are reported again.
    fork(Effect.map(Effect.andThen(Effect.ignore(ended), Effect.sleep(againMs)), () => void busy.delete(regionId)))
  }
}
