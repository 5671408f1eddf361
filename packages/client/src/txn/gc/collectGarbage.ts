/**
 * Advances the safe point of garbage collection, in three steps:
 *
 * 1. Forbid new reads below the new safe point.
 * 2. End all transactions that began below it, and resolve their locks.
 * 3. Allow the stores to delete old versions.
 *
 * The locks must be resolved before anything is deleted. Resolving a lock needs the record of its transaction's primary
 * key, and that record may itself be garbage.
 */
import { composeTimestamp, EMPTY, KEYSPACE_ID_MAX, keyspaceEnd, physicalMsOf, splitKeyspace } from "@reefkv/wire"
import { Effect } from "effect"
import { nonEmpty } from "../../contract/arguments.ts"
import type { KvError } from "../../contract/KvError.ts"
import type { Range } from "../../contract/keys.ts"
import { Backoff } from "../../time/backoff.ts"
import { conflictAt, refusalOf } from "../contract/txnErrors.ts"
import { ownGcState, type SafePoints } from "../history/safePoints.ts"
import { makeClearLocks } from "../locks/clearLocks.ts"
import { scanLockCommand } from "../requests/commands.ts"
import type { TxnRequests } from "../requests/TxnRequests.ts"

/** The number of locks that one ScanLock request asks for. Source: client-go `GCScanLockLimit`. */
const locksAtOnce = 1_024

/** Returns the safe point. It can be older than `historyMs`, if another service needs older data. */
export const collectGarbage = Effect.fnUntraced(function* (
  parts: TxnRequests,
  safePoints: SafePoints,
  historyMs: number,
  deadlineMs: number
): Effect.fn.Return<bigint, KvError> {
  const { pd } = parts.routing
  const now = yield* parts.timestamp(deadlineMs)
  const wanted = composeTimestamp(Math.max(0, physicalMsOf(now) - historyMs), 0)
  const safePoint = yield* safePoints.advanceTxnSafePoint(wanted, deadlineMs)
  yield* endTransactionsBefore(parts, safePoint, deadlineMs, { sparesOwnGc: safePoints === pd })
  yield* safePoints.advanceGcSafePoint(safePoint, deadlineMs)
  return safePoint
})

/**
 * Ends all transactions that began at or before `ts`, even if they are still running, and removes their locks. If the
 * time `pauseMs` is reached first, it returns the key to pass as `from` to the next call.
 */
export const endTransactionsBefore = Effect.fnUntraced(function* (
  parts: TxnRequests,
  ts: bigint,
  deadlineMs: number,
  /**
   * `sparesOwnGc` skips the keyspaces that have their own safe points, to which the cluster's safe point does not
   * apply.
   */
  { sparesOwnGc = false, from = EMPTY as Uint8Array, pauseMs = Number.POSITIVE_INFINITY } = {}
): Effect.fn.Return<Uint8Array | undefined, KvError> {
  const { codec, pd, runner } = parts.routing
  const clearLocks = makeClearLocks(parts)
  const backoff = new Backoff()
  for (let rest: Range | undefined = { start: from, end: EMPTY }; rest !== undefined;) {
    if (runner.nowMs() >= pauseMs) return rest.start
    const command = scanLockCommand(codec, rest, ts, locksAtOnce)
    const { region, reply } = yield* runner.runUntil(command, deadlineMs)
    const { error } = reply.value
    if (error !== undefined && error.locked === undefined) return yield* refusalOf(error)
    // If a commit is not applied yet, TiKV returns only that commit's lock, as an error.
    const found = error?.locked === undefined ? reply.value.locks : [error.locked]
    const first = codec.api === "V2" && sparesOwnGc ? found[0] : undefined
    const keyspaceId = first && splitKeyspace(first.key)?.keyspaceId
    if (keyspaceId !== undefined && (yield* ownGcState(pd, keyspaceId, deadlineMs)) !== undefined) {
      const start = keyspaceEnd("txn", keyspaceId).subarray(1)
      rest = keyspaceId === KEYSPACE_ID_MAX ? undefined : { start, end: EMPTY }
      continue
    }
    const locks = found.filter(({ key }) => keyspaceId === undefined || splitKeyspace(key)?.keyspaceId === keyspaceId)
    const { held } = yield* clearLocks(locks, undefined, deadlineMs, true)
    if (held !== undefined) {
      const isLocked = () => conflictAt(codec.decodeKey(held.key), "stayed locked by an old transaction")
      yield* parts.pause(backoff, deadlineMs, isLocked)
      continue
    }
    // Move to the next region only if all its locks were found. Otherwise scan the range again, which now lacks the
    // resolved locks.
    if (error === undefined && found.length < locksAtOnce && locks.length === found.length)
      rest = region.end.length === 0 ? undefined : nonEmpty(region.end, rest.end)
  }
  return undefined
})
