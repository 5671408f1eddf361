/**
 * Ends the transactions of a killed owner of the directory, whose locks would otherwise block other calls for seconds.
 * The next owner lists the transactions with locks before it serves requests, and later ends those that no guest
 * reports as its own.
 */

import { type KvError, makeClearLocks, makeRouting, refusalOf, scanLockCommand, TxnParts } from "@reefkv/client"
import { EMPTY, type kvrpcpb, nextKey, TIMESTAMP_MAX } from "@reefkv/wire"
import { Effect, Random } from "effect"
import { formOf, type StorePart } from "../../inProcess/StorePart.ts"

/** The time limit of the lock scan. Locks that it does not reach expire by their TTL, as in a cluster. */
const scanMsMax = 1_000
const locksAtOnce = 1_024

type OnLocks = (
  locks: ReadonlyArray<kvrpcpb.LockInfo>,
  parts: TxnParts,
  deadlineMs: number
) => Effect.Effect<unknown, KvError>

const scanLocks = Effect.fnUntraced(
  function* (part: StorePart, onLocks: OnLocks) {
    const { context, txnCodec: codec } = formOf(part)
    const makeStores = () => Effect.succeed(part.stores)
    const routing = yield* makeRouting({ pd: part.pd, makeStores, codec, context, options: {} })
    const parts = new TxnParts(routing, yield* Random.Random, routing.fork)
    const deadlineMs = routing.runner.nowMs() + scanMsMax
    for (let start: Uint8Array = EMPTY; routing.runner.nowMs() < deadlineMs;) {
      const command = scanLockCommand(codec, { start, end: EMPTY }, TIMESTAMP_MAX, locksAtOnce)
      const { region, reply } = yield* routing.runner.runUntil(command, deadlineMs)
      const { error, locks } = reply.value
      if (error !== undefined) return yield* refusalOf(error)
      yield* onLocks(locks, parts, deadlineMs)
      const last = locks[locksAtOnce - 1]
      start = last === undefined ? region.end : nextKey(codec.decodeKey(last.key))
      if (start.length === 0) return
    }
  },
  Effect.scoped,
  (scan) => Effect.ignore(scan)
)

/** The start timestamps of the transactions that have locks. */
export const lockingTransactions = (part: StorePart): Effect.Effect<Set<bigint>> =>
  Effect.suspend(() => {
    const found = new Set<bigint>()
    const note: OnLocks = (locks) =>
      Effect.sync(() => {
        for (const { lockVersion } of locks) found.add(lockVersion)
      })
    return Effect.as(scanLocks(part, note), found)
  })

/**
 * Resolves the locks of the given transactions. Each transaction is rolled back, unless it turns out to be committed.
 */
export const endTransactions = (part: StorePart, startTimestamps: ReadonlySet<bigint>): Effect.Effect<void> =>
  scanLocks(part, (locks, parts, deadlineMs) => {
    const ended = locks.filter(({ lockVersion }) => startTimestamps.has(lockVersion))
    return makeClearLocks(parts)(ended, 0n, deadlineMs, true)
  })
