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
import type { ClientCall, Done } from "../command/ClientCall.ts"
import type { CommandRequest } from "../command/Command.ts"
import type { TakeTimestamp } from "../command/CommitTimestamps.ts"
import { type keyFilterOf, setKeyFilter } from "../command/keyFilter.ts"
import { expiryTimestamp } from "../gc/endExpired.ts"
import type { OldLocks } from "../gc/OldLocks.ts"
import type { LockSample } from "../gc/ResolvedRanges.ts"
import type { Fork } from "../region/SlicedReads.ts"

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

/** Returns the function that makes the callback for the reply to a ResolveLock request of a client with limited rights. */
export const endingForeignLocks = (locks: OldLocks, timestamp: TakeTimestamp, fork: Fork) => {
  let waiting = 0
  const end = ({ key, lock }: ForeignLock): Effect.Effect<void> =>
    expiryTimestamp(timestamp).pipe(
      Effect.flatMap((ts) => locks.resolveAt(key, lock, ts)),
      Effect.timeout(endMsMax),
      // Ignore a failure, because the client's next request tries again.
      Effect.orElseSucceed(() => false),
      Effect.flatMap((isEnded) => (isEnded ? Effect.void : Effect.sleep(pauseMs)))
    )

  return <Request extends CommandRequest, Response>(
    { command, request }: ClientCall<Request, Response>,
    mayWrite: NonNullable<ReturnType<typeof keyFilterOf>>,
    done: Done<Response>
  ): Done<Response> => {
    let hasWritable = false
    let foreign: ForeignLock | undefined
    setKeyFilter(request, (key, lock) => {
      const isWritable = mayWrite(key)
      if (isWritable) hasWritable = true
      else if (lock !== undefined) foreign ??= { key, lock: { ...lock, primary: Uint8Array.from(lock.primary) } }
      return isWritable
    })
    return (reply) => {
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
  }
}
