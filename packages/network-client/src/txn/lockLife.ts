/** Keeps the locks of a running transaction from expiring, and removes those that it does not need. */
import { Effect, type Fiber } from "effect"
import type { KeyItem } from "../contract/keys.ts"
import { heartBeatCommand, unlockCommand, type Writing } from "./commands.ts"
import type { TxnParts } from "./TxnParts.ts"

/** How long other transactions wait for the locks of a client that has stopped. */
export const lockTtlMs = 3_000
/** The heartbeats of a large transaction wait behind its own requests, so its locks last longer, up to this time. */
export const lockTtlMsMax = 10_000
/** Often enough that a slow heartbeat still arrives in time. Locks with a short life get three in that time. */
const heartBeatMs = 1_000

/** Sends heartbeats to the primary keys until the fiber is interrupted. */
export const keepAlive = (
  { routing }: TxnParts,
  primaries: () => ReadonlyArray<Writing>,
  ttlMs: () => number = () => lockTtlMs
): Fiber.Fiber<void> => {
  // If one is lost, the next one follows. If the lock is gone, the commit finds out.
  const beat = (txn: Writing) => Effect.ignore(routing.runner.run(heartBeatCommand(routing.codec, txn), ttlMs() / 3))
  const beats = Effect.suspend(() => {
    const all = primaries()
    return Effect.forEach(all, beat, { concurrency: Math.max(1, all.length), discard: true })
  })
  return routing.fork(Effect.forever(Effect.andThen(Effect.sleep(Math.min(heartBeatMs, ttlMs() / 3)), beats)))
}

/** Removes the pessimistic locks that were taken up to `forUpdateTs`. No caller waits for it. */
export const unlockLater = (
  parts: TxnParts,
  items: ReadonlyArray<KeyItem>,
  startTs: bigint,
  forUpdateTs: bigint
): void => {
  if (items.length === 0) return
  const { codec, runner, settings } = parts.routing
  const deadlineMs = runner.nowMs() + settings.timeoutMs
  const removed = parts.each(items, deadlineMs, (group) => unlockCommand(codec, group, startTs, forUpdateTs))
  // Locks that stay expire.
  parts.finish(Effect.ignore(removed))
}
