/**
 * Locks the keys of a large rerun lock (RerunLock.ts) in key order, with as few requests as other writers allow.
 *
 * A store locks all keys of a request or none, and refuses the request if one key is locked or was just written. Only a
 * request for a single key can keep a place in the store's queue and accept a newer version. So there are three kinds
 * of steps:
 *
 * - batch: requests the next keys of one region, without waiting. If the store refuses, the key that it names is marked
 *   busy.
 * - busy: requests one busy key. Only this step waits without a bound, and meanwhile the rerun holds no later key of
 *   the list.
 * - burst: used when batches keep being refused. It sends one request for each of the next keys, concurrently and with
 *   a short wait. If a key is refused, the keys after it are released again.
 *
 * Each refusal marks another key busy or removes an expired lock, so the loop terminates however often the keys are
 * written.
 */
import { type kvrpcpb, mapKey } from "@reefkv/wire"
import { Effect } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import { BYTES_MAX } from "../../routing/runBatch.ts"
import type { LockWait } from "../locks/LockWait.ts"
import { isExpired } from "../locks/TxnStatuses.ts"
import type { RerunStoreLocks } from "./RerunStoreLocks.ts"

const batchKeysMax = 512
const burstKeysMax = 256
/** The number of refused batches that triggers a burst. The count restarts after each `burstKeysMax` locked keys. */
const refusalsMax = 8

export interface BatchedLocking {
  readonly locks: RerunStoreLocks
  readonly wait: LockWait
  readonly timestamp: Effect.Effect<bigint, KvError>
  decodeKey(stored: Uint8Array): Uint8Array
  /** Locks one key, and waits for it as long as necessary. */
  lockKey(key: Uint8Array, forUpdateTs: bigint): Effect.Effect<void, KvError>
  isStopped(): boolean
}

/**
 * Locks `keys`, which must be sorted. The keys in `alone` are requested singly, because they are known to be busy or
 * the client may lack the right to lock them.
 */
export const lockInBatches = Effect.fnUntraced(function* (
  locking: BatchedLocking,
  keys: ReadonlyArray<Uint8Array>,
  alone: ReadonlyArray<Uint8Array>
): Effect.fn.Return<void, KvError> {
  const { locks, wait } = locking
  const busy = new Set(alone.map((key) => mapKey(key)))
  let [next, countedFrom, refusals] = [0, 0, 0]
  while (next < keys.length && !locking.isStopped()) {
    // Take a new timestamp for each step, because any version newer than `forUpdateTs` makes the store refuse a batch.
    const forUpdateTs = yield* locking.timestamp
    if (next - countedFrom >= burstKeysMax) [countedFrom, refusals] = [next, 0]
    if (refusals >= refusalsMax) {
      const burst = keys.slice(next, next + burstKeysMax)
      const errors = yield* Effect.forEach(burst, (key) => locks.ask(wait, key, forUpdateTs, false), {
        concurrency: burstKeysMax
      })
      const refused = errors.findIndex((error) => error !== undefined)
      if (refused !== -1) {
        busy.add(mapKey(burst[refused] as Uint8Array))
        locks.unlock(burst.slice(refused + 1))
      }
      next += refused === -1 ? burst.length : refused
      // The following keys are probably contended too, so let a single refusal start the next burst.
      countedFrom = next
      refusals = refusalsMax - 1
      continue
    }
    const batch = batchFrom(keys, next, busy)
    if (batch.length === 0) {
      yield* locking.lockKey(keys[next++] as Uint8Array, forUpdateTs)
      continue
    }
    const { count, error } = yield* locks.askForBatch(batch, forUpdateTs)
    const stored = error?.locked?.key ?? error?.conflict?.key
    // After an error of another kind the rerun goes on without these locks, and its commit reports the cause.
    if (stored === undefined) next += count
    else if (!(yield* removeIfExpired(wait, error?.locked, forUpdateTs))) {
      busy.add(mapKey(locking.decodeKey(stored)))
      refusals++
    }
  }
})

/** Returns the batch that begins at `start`. The batch ends at the size limits, or before the first busy key. */
const batchFrom = (keys: ReadonlyArray<Uint8Array>, start: number, busy: ReadonlySet<string>): Array<Uint8Array> => {
  const batch: Array<Uint8Array> = []
  let bytes = 0
  for (const key of keys.slice(start, start + batchKeysMax)) {
    if (bytes >= BYTES_MAX || busy.has(mapKey(key))) break
    batch.push(key)
    bytes += key.length
  }
  return batch
}

/**
 * Resolves an expired lock right away, and returns true if it is gone. A killed client can leave thousands of locks,
 * and waiting in the store's queue for each of them would take minutes.
 */
const removeIfExpired = (
  wait: LockWait,
  lock: kvrpcpb.LockInfo | undefined,
  nowTs: bigint
): Effect.Effect<boolean, KvError> =>
  lock !== undefined && isExpired(lock.lockVersion, lock.lockTtl, nowTs)
    ? Effect.map(wait.heldOf([lock]), (held) => held === undefined)
    : Effect.succeed(false)
