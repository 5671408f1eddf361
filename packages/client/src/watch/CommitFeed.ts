/**
 * Delivers all commits of a client's keys, for a continuous backup or a SQL copy. It differs from a watch in three
 * ways:
 *
 * - The stores send resolved timestamps only on demand, and not after each commit, which makes the feed cheap under
 *   load. TiKV does not support that, so there a demand waits for up to `cdc.min-ts-interval`.
 * - The reader learns up to which timestamp it has all commits, even if there were none.
 * - The feed does not protect old versions from garbage collection while it waits. The backup has its own durable
 *   protection.
 */

import { batchSize, EMPTY, Memory } from "@reefkv/wire"
import { Effect, type Scope } from "effect"
import { KvError } from "../contract/KvError.ts"
import type { Range } from "../contract/keys.ts"
import { lacksValue, type OrderedRow } from "./ChangeOrder.ts"
import type { FeedMonitor } from "./FeedMonitor.ts"
import type { WatcherParts } from "./Registration.ts"
import { type RawWriteNotes, Watcher } from "./Watcher.ts"

/**
 * The memory limit for changes that the reader has not taken. Changes beyond it are dropped, and the stores send them
 * again later.
 */
const usualBytesMax = 32 * 1_048_576
/** The number of concurrent reads of values that a feed has left out. */
export const valuesAtOnce = 16

export interface Commits {
  /**
   * The changes, in commit order. A change without a value is a delete. The bytes must not be changed, because a store
   * may still use them.
   */
  readonly changes: ReadonlyArray<Pick<OrderedRow, "commitTs" | "key" | "value">>
  /** With these changes the reader has all commits up to this timestamp. */
  readonly untilTs: bigint
}

export interface CommitFeed {
  readonly rawWrites: RawWriteNotes
  /** The approximate memory of the changes that have arrived and were not taken. */
  readonly waitingBytes: () => number
  /** Returns true if waiting longer is pointless: the feed has all commits up to `ts`, is full, or has failed. */
  readonly hasReached: (ts: bigint) => boolean
  /**
   * Returns true if the feed has dropped later commits for lack of memory. It fetches them again after the next `take`.
   */
  readonly isFull: () => boolean
  readonly hasFailed: () => boolean
  /** Returns false while the feed is still looking for the leader of some region. */
  readonly isRegistered: () => boolean
  /** The feed's first key in the region that is furthest behind. */
  readonly slowestKey: () => Uint8Array
  /**
   * Returns true if a stream to a store has ended. Reads that were made alongside the feed may then have come from
   * another copy of that store. The expiry of a token counts only if the same leader does not continue the stream.
   */
  readonly wasInterrupted: () => boolean
  /**
   * Call it after the reads that rely on `wasInterrupted`. If a stream is waiting for a new token now, and is not
   * continued later, `hasLostStore` becomes true.
   */
  readonly onScanEnded: () => void
  /**
   * Returns true if a stream has ended, and the stores cannot prove that they still have the commits that it delivered.
   * This is known before the feed returns a later commit of the same keys. If the stores prove a loss, `take` fails
   * with `history-restored`.
   */
  readonly hasLostStore: () => boolean
  /**
   * Rises whenever a ReefKV store cannot prove the commits of a stream that has ended. Unlike `hasLostStore`, it ignores
   * TiKV, which never proves any.
   */
  readonly unknownHistories: () => number
  /**
   * Asks the stores for all commits up to `ts`, which must come from the scheduler. An urgent demand does not wait for
   * their next round.
   */
  readonly demand: (ts: bigint, isUrgent?: boolean) => void
  /**
   * Returns the changes that are ready, without waiting for more. Fails with `too-old` if the stores have deleted
   * changes that the reader has not received.
   */
  readonly take: Effect.Effect<Commits, KvError>
}

/** Opens a feed. `onProgress` is called whenever the result of one of the feed's methods may have changed. */
export type OpenCommitFeed = (
  sinceTs: bigint,
  onProgress: () => void,
  range?: Range
) => Effect.Effect<CommitFeed, never, Scope.Scope>

export const commitFeedsOf = (
  parts: WatcherParts & { readonly monitor: FeedMonitor },
  readValue: (row: OrderedRow) => Effect.Effect<Uint8Array, KvError>
): OpenCommitFeed =>
  Effect.fnUntraced(function* (sinceTs, onProgress, range = { start: EMPTY, end: EMPTY }) {
    const bytesMax = batchSize(yield* Memory, usualBytesMax)
    const rawWrites: RawWriteNotes = { regions: new Set(), reporting: new Set() }
    const watcher = new Watcher(parts, range, sinceTs, { bytesMax, onProgress, rawWrites })
    parts.monitor.add(watcher)
    yield* Effect.addFinalizer(() =>
      Effect.sync(() => {
        parts.monitor.delete(watcher)
        watcher.close()
      })
    )
    const withValue = (row: OrderedRow) =>
      lacksValue(row) ? Effect.map(readValue(row), (value) => ({ ...row, value })) : Effect.succeed(row)
    const take: CommitFeed["take"] = Effect.suspend(() => {
      const rows = watcher.take(() => {}) ?? []
      if (rows instanceof KvError) return Effect.fail(rows)
      const untilTs = watcher.orderedTs
      return rows.some(lacksValue)
        ? Effect.map(Effect.forEach(rows, withValue, { concurrency: valuesAtOnce }), (changes) => ({
            changes,
            untilTs
          }))
        : Effect.succeed({ changes: rows, untilTs })
    })
    const feed: CommitFeed = {
      rawWrites,
      waitingBytes: () => watcher.waitingBytes,
      hasReached: (ts) => watcher.hasEnded || watcher.orderedTs >= ts || watcher.isFull,
      isFull: () => watcher.isFull,
      hasFailed: () => watcher.hasEnded,
      isRegistered: () => watcher.isRegistered,
      slowestKey: () => watcher.slowestKey,
      wasInterrupted: () => watcher.histories.wasInterrupted,
      onScanEnded: () => watcher.requireContinuations(),
      hasLostStore: () => watcher.histories.isInDoubt,
      unknownHistories: () => watcher.histories.unknownHistories,
      demand: (ts, isUrgent) => watcher.demand(ts, isUrgent),
      take: Effect.suspend(() => {
        const { gate } = parts.routing.slot
        return gate?.isOpen() === false ? Effect.andThen(gate.pass(), take) : take
      })
    }
    return feed
  })
