/**
 * Ends the transactions whose expired locks hold back the resolved timestamp of a region, for change feeds and stale reads. No client
 * may ever read those keys, and one that only watches may lack the right to remove a lock.
 */
import { composeTimestamp, physicalMsOf } from "@reefkv/wire"
import { Context, Effect } from "effect"
import type { TakeTimestamp } from "../command/CommitTimestamps.ts"
import type { OnExpired } from "../command/ResolvedTimestamps.ts"
import type { OldLocks } from "../gc/OldLocks.ts"
import type { Fork } from "../region/SlicedReads.ts"

/** Further regions are reported again when they are next resolved. */
const regionsAtOnce = 64
const transactionsAtOnce = 8
/** Heartbeats prolong only the primary lock, so the other locks of a running transaction look expired. It is checked this often. */
const againMs = 500

/** For how many milliseconds clients have just been unable to send heartbeats, because of this store. Locks live that much longer. */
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
    // The timestamp by which the locks looked expired can be a client's.
    const ended = Effect.flatMap(currentTs, (ts) =>
      Effect.forEach(expired, ({ key, lock }) => locks.resolveAt(key, lock, ts), {
        concurrency: transactionsAtOnce,
        discard: true
      })
    )
    // Without the scheduler the locks stay, and are reported again.
    fork(Effect.map(Effect.andThen(Effect.ignore(ended), Effect.sleep(againMs)), () => void busy.delete(regionId)))
  }
}
