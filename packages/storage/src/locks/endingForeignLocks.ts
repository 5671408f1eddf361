/**
 * Handles a ResolveLock request that found only foreign locks, which are locks on keys that its client may not write.
 * The request must succeed, because another client may just have removed the lock that this client met. But after a
 * success the Rust client reads again without a backoff, and would meet a foreign lock forever.
 *
 * So the store resolves that lock itself before it replies. The status at the primary key alone decides the outcome,
 * and a running transaction keeps its locks.
 */
import { regionError } from "@reefkv/wire"
import { Effect } from "effect"
import type { TakeTimestamp } from "../command/CommitTimestamps.ts"
import { keyFilterOf, setKeyFilter } from "../command/keyFilter.ts"
import { expiryTimestamp } from "../gc/endExpired.ts"
import type { OldLocks } from "../gc/OldLocks.ts"
import type { LockSample } from "../gc/ResolvedRanges.ts"
import type { Fork } from "../region/SlicedReads.ts"
import type { Runner } from "../runner/Runner.ts"
import { kvResolveLock } from "../txn/resolveLock.ts"

/** The maximum number of replies that wait for a lock to be resolved. Further requests get ServerIsBusy. */
const waitingMax = 4_096
/** The timeout for resolving a lock. It is below the clients' own timeouts, which are two seconds or more. */
const endMsMax = 1_000
/** The delay of the reply if the lock remains, which slows down a client that keeps retrying. */
const pauseMs = 100

interface ForeignLock {
  readonly key: Uint8Array
  readonly lock: LockSample
}

export const endingForeignLocks = (
  run: Runner["run"],
  locks: OldLocks,
  timestamp: TakeTimestamp,
  fork: Fork
): Runner["run"] => {
  let waiting = 0
  const end = ({ key, lock }: ForeignLock): Effect.Effect<void> =>
    expiryTimestamp(timestamp).pipe(
      Effect.flatMap((ts) => locks.resolveAt(key, lock, ts)),
      Effect.timeout(endMsMax),
      // Ignore a failure, because the client's next request tries again.
      Effect.orElseSucceed(() => false),
      Effect.flatMap((isEnded) => (isEnded ? Effect.void : Effect.sleep(pauseMs)))
    )

  return (command, request, deadlineMs, done, trace, reservation) => {
    const mayWrite = command.method.path === kvResolveLock.method.path ? keyFilterOf(request) : undefined
    if (mayWrite === undefined) return run(command, request, deadlineMs, done, trace, reservation)
    let hasWritable = false
    let foreign: ForeignLock | undefined
    setKeyFilter(request, (key, lock) => {
      const isWritable = mayWrite(key)
      if (isWritable) hasWritable = true
      else if (lock !== undefined) foreign ??= { key, lock: { ...lock, primary: Uint8Array.from(lock.primary) } }
      return isWritable
    })
    const onReply: typeof done = (reply) => {
      if (hasWritable || foreign === undefined) return done(reply)
      if (waiting >= waitingMax)
        return done(command.regionError(regionError.serverIsBusy(`${waitingMax} requests wait for the end of a lock`)))
      waiting++
      const answer = Effect.sync(() => {
        waiting--
        done(reply)
      })
      fork(Effect.ensuring(end(foreign), answer))
    }
    run(command, request, deadlineMs, onReply, trace, reservation)
  }
}
