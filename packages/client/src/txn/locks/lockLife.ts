/**
 * Sends heartbeats that keep a running transaction's locks from expiring, and removes locks that it no longer needs.
 */
import { Effect, type Fiber } from "effect"
import type { KeyItem } from "../../contract/keys.ts"
import { heartBeatCommand, unlockCommand, type Writing } from "../requests/commands.ts"
import type { TxnRequests } from "../requests/TxnRequests.ts"

/** The TTL of locks. Other transactions wait this long for the locks of a client that has crashed. */
export const lockTtlMs = 3_000
/**
 * The longest TTL of locks. A large transaction needs a longer TTL, because its heartbeats queue behind its own
 * requests.
 */
export const lockTtlMsMax = 10_000
/**
 * The interval of heartbeats, which is short enough for a slow heartbeat to arrive in time. Locks with a short TTL get
 * three heartbeats per TTL.
 */
const heartBeatMs = 1_000

/** Sends heartbeats to the primary keys until the fiber is interrupted. */
export const keepAlive = (
  { routing }: TxnRequests,
  primaries: () => ReadonlyArray<Writing>,
  ttlMs: () => number = () => lockTtlMs
): Fiber.Fiber<void> => {
  // Ignore failures. A lost heartbeat is followed by the next one, and the commit detects a lost lock.
  const beat = (txn: Writing) => Effect.ignore(routing.runner.run(heartBeatCommand(routing.codec, txn), ttlMs() / 3))
  const beats = Effect.suspend(() => {
    const all = primaries()
    return Effect.forEach(all, beat, { concurrency: Math.max(1, all.length), discard: true })
  })
  return routing.fork(Effect.forever(Effect.andThen(Effect.sleep(Math.min(heartBeatMs, ttlMs() / 3)), beats)))
}

/** Removes, in the background, the pessimistic locks that were taken up to `forUpdateTs`. */
export const unlockLater = (
  parts: TxnRequests,
  items: ReadonlyArray<KeyItem>,
  startTs: bigint,
  forUpdateTs: bigint
): void => {
  if (items.length === 0) return
  const { codec, runner, settings } = parts.routing
  const deadlineMs = runner.nowMs() + settings.timeoutMs
  const removed = parts.each(items, deadlineMs, (group) => unlockCommand(codec, group, startTs, forUpdateTs))
  // Ignore failures, because any remaining locks expire.
  parts.finish(Effect.ignore(removed))
}
