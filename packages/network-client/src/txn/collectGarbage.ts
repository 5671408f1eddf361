/**
 * Moves the safe point of garbage collection:
 *
 *   no read may begin below it ─▶ end all transactions that began below it, with their locks ─▶ the stores may delete
 *
 * The locks go first. The primary key decides about all locks of a transaction, and its record may be garbage itself.
 */
import { composeTimestamp, EMPTY, KEYSPACE_ID_MAX, keyspaceEnd, physicalMsOf, splitKeyspace } from "@reefkv/wire"
import { Effect } from "effect"
import { nonEmpty } from "../contract/arguments.ts"
import type { KvError } from "../contract/KvError.ts"
import type { Range } from "../contract/keys.ts"
import { Backoff } from "../time/backoff.ts"
import { makeClearLocks } from "./clearLocks.ts"
import { scanLockCommand } from "./commands.ts"
import { ownGcState, type SafePoints } from "./safePoints.ts"
import { conflictAt, refusalOf, type TxnParts } from "./TxnParts.ts"

/** Locks in one answer of a store. Source: client-go `GCScanLockLimit`. */
const locksAtOnce = 1_024

/** Returns the safe point. It can be older than `historyMs`, if another service needs older data. */
export const collectGarbage = Effect.fnUntraced(function* (
  parts: TxnParts,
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

/** Removes all locks of transactions that began up to `ts`, also of running ones. After `pauseMs` it returns the next `from`. */
export const endTransactionsBefore = Effect.fnUntraced(function* (
  parts: TxnParts,
  ts: bigint,
  deadlineMs: number,
  /** The transactions of a keyspace with its own safe points do not end with the cluster's. */
  { sparesOwnGc = false, from = EMPTY as Uint8Array, pauseMs = Number.POSITIVE_INFINITY } = {}
): Effect.fn.Return<Uint8Array | undefined, KvError> {
  const { codec, pd, runner } = parts.routing
  const clearLocks = makeClearLocks(parts)
  const backoff = new Backoff()
  for (let rest: Range | undefined = { start: from, end: EMPTY }; rest !== undefined; ) {
    if (runner.nowMs() >= pauseMs) return rest.start
    const command = scanLockCommand(codec, rest, ts, locksAtOnce)
    const { region, reply } = yield* runner.runUntil(command, deadlineMs)
    const { error } = reply.value
    if (error !== undefined && error.locked === undefined) return yield* refusalOf(error)
    // TiKV answers with only the lock of a commit that it has not applied yet.
    const found = error?.locked === undefined ? reply.value.locks : [error.locked]
    const first = codec.api === "V2" && sparesOwnGc ? found[0] : undefined
    const keyspaceId = first && splitKeyspace(first.key)?.keyspaceId
    if (keyspaceId !== undefined && (yield* ownGcState(pd, keyspaceId, deadlineMs)) !== undefined) {
      const start = keyspaceEnd("txn", keyspaceId).subarray(1)
      rest = keyspaceId === KEYSPACE_ID_MAX ? undefined : { start, end: EMPTY }
      continue
    }
    const locks = found.filter(({ key }) => keyspaceId === undefined || splitKeyspace(key)?.keyspaceId === keyspaceId)
    const { held } = yield* clearLocks(locks, 0n, deadlineMs, true)
    if (held !== undefined) {
      const isLocked = () => conflictAt(codec.decodeKey(held.key), "stayed locked by an old transaction")
      yield* parts.pause(backoff, deadlineMs, isLocked)
      continue
    }
    // The locks that were found are gone, so a full page is followed by the same range again.
    if (error === undefined && found.length < locksAtOnce && locks.length === found.length)
      rest = region.end.length === 0 ? undefined : nonEmpty(region.end, rest.end)
  }
  return undefined
})
