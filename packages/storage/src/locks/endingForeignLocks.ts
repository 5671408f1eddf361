/**
 * Completes a ResolveLock that has found only locks on keys that its client may not write. The request must succeed, because
 * another client may just have removed the lock that this one has met. But after a success the Rust client reads again without
 * a pause, and would meet a foreign lock forever.
 *
 * So the store ends that lock before it replies. Only the primary key decides how, and a running transaction keeps its locks.
 */
import { regionError } from "@reefkv/wire"
import { Effect } from "effect"
import type { TakeTimestamp } from "../command/CommitTimestamps.ts"
import { keyFilterOf, setKeyFilter } from "../command/keyFilter.ts"
import type { Runner } from "../command/Runner.ts"
import type { OldLocks } from "../gc/OldLocks.ts"
import type { LockSample } from "../gc/ResolvedRanges.ts"
import type { Fork } from "../region/SlicedReads.ts"
import { kvResolveLock } from "../txn/resolveLock.ts"
import { expiryTimestamp } from "./endExpired.ts"

/** Replies that wait for the end of a lock; further requests get ServerIsBusy. */
const waitingMax = 4_096
/** The longest wait for the primary key. Clients wait two seconds or longer for an answer. */
const endMsMax = 1_000
/** Delays the reply if the lock stays, which slows down a client that repeats its request. */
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
      // The client's next request tries again.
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
