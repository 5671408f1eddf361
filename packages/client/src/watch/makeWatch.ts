/** Implements `TxnClient.watch`, which exposes a reader of SharedWatchers.ts as a stream. */
import { isOverLimit, kvrpcpb, printable } from "@reefkv/wire"
import { Cause, Effect, Exit, Fiber, Option, Random, References, Schedule, type Scope, Stream } from "effect"
import { rangeOf, sinceOf } from "../contract/arguments.ts"
import { invalidArgument, KvError } from "../contract/KvError.ts"
import { type Range, usualKeyBytesMax } from "../contract/keys.ts"
import type { Change, WatchOptions } from "../contract/options.ts"
import { isTokenOutage } from "../contract/tokenOutage.ts"
import type { HistoryStart } from "../txn/history/HistoryStart.ts"
import type { ClearLocks } from "../txn/locks/clearLocks.ts"
import { get } from "../txn/reads/effectReads.ts"
import type { ReadParts } from "../txn/reads/ReadParts.ts"
import { ReadTimestamp } from "../txn/reads/ReadTimestamp.ts"
import { StoreReader } from "../txn/reads/StoreReader.ts"
import { getCommand, plainRead, scanLockCommand } from "../txn/requests/commands.ts"
import { lacksValue, type OnUnordered, type OrderedRow } from "./ChangeOrder.ts"
import { commitFeedsOf, type OpenCommitFeed, valuesAtOnce } from "./CommitFeed.ts"
import { FeedMonitor } from "./FeedMonitor.ts"
import type { WatcherParts } from "./Registration.ts"
import { SharedWatchers } from "./SharedWatchers.ts"
import { Watcher } from "./Watcher.ts"
import type { WatchReader } from "./WatchReader.ts"

/** The number of locks that one ScanLock request asks for. */
const locksAtOnce = 1_024
const againLater = Schedule.spaced(200)
/** The minimum time between two warnings, for all watches of a client together. */
const warnEveryMs = 60_000

const printWarning = (message: string): void => globalThis.process?.emitWarning(`reefkv: ${message}`)

/**
 * Returns the next changes of a watch, or an empty list after its scope was closed. Only one call may be pending at a
 * time. Rejects with KvError.
 */
export type NextChanges = () => Promise<ReadonlyArray<Change>>

export interface Watches {
  /**
   * Streams every change that transactions commit in the range, exactly once and in commit timestamp order. The stream
   * never ends and has no deadline: after an outage of stores or of the scheduler, it resumes where it stopped. It
   * fails with `too-old` if the stores have deleted changes that it has not delivered yet, because it began at an old
   * revision or its reader was too slow. Without `since`, it starts at the time when the stream is run.
   */
  readonly watch: (options?: WatchOptions) => Stream.Stream<Change, KvError>
  /** The promise-based form of `watch`. It ends with the scope. */
  readonly openWatch: (options: WatchOptions) => Effect.Effect<NextChanges, KvError, Scope.Scope>
  readonly openCommitFeed: OpenCommitFeed
}

/**
 * The key of an internal option for a watch whose `since` the client itself obtained from this database. Such a watch
 * skips the check for a restore, and sees a later restore as ordinary changes.
 */
export const hasOwnSince = Symbol("hasOwnSince")
/**
 * The key of an internal option for a watch that only wakes a loop, and so needs no ordering. On TiKV, the option's
 * callback is called as soon as a commit arrives. The change itself follows with the next resolved timestamp.
 */
export const onUnordered = Symbol("onUnordered")
/**
 * The key of an internal option for a reader that can cheaply read its keys again. Its watch also fails with
 * `history-restored` if a store cannot tell whether history was lost, which happens in healthy clusters too.
 */
export const needsKnownHistory = Symbol("needsKnownHistory")
interface InternalOptions {
  readonly [hasOwnSince]?: boolean
  readonly [onUnordered]?: OnUnordered
  readonly [needsKnownHistory]?: boolean
}

const changeOf = ({ key, revision, type, value }: OrderedRow): Change => ({ type, key, value, revision })

/** Closing the scope fails all watches with `closed`. */
export const makeWatch = Effect.fnUntraced(function* (
  parts: ReadParts,
  clearLocks: ClearLocks,
  history: HistoryStart,
  onStart?: () => void
): Effect.fn.Return<Watches, never, Scope.Scope> {
  const { routing } = parts
  const { codec, runner, settings } = routing
  const random = yield* Random.Random
  const deadlineMs = (): number => runner.nowMs() + settings.timeoutMs

  /**
   * Resolves the locks that one ScanLock request finds in the range's first region. Any remaining locks are found by
   * the next call.
   */
  const clearRange = Effect.fnUntraced(function* (range: Range, ts: bigint) {
    const { reply } = yield* runner.runUntil(scanLockCommand(codec, range, ts, locksAtOnce), deadlineMs())
    const { error, locks } = reply.value
    if (error !== undefined) {
      // TiKV answers with a lock error while a one-phase commit is being written, which is temporary.
      const reason = error.locked === undefined ? "refused" : "unavailable"
      return yield* new KvError({ reason, message: `watch: a store does not list its locks: ${error.abort}` })
    }
    // Ignore pessimistic locks unless there are very many. They hold back a resolved timestamp only if the store has
    // too many locks to scan.
    const inTheWay =
      locks.length < locksAtOnce ? locks.filter(({ lockType }) => lockType !== kvrpcpb.Op.PessimisticLock) : locks
    return (yield* clearLocks(inTheWay, undefined, deadlineMs())).held
  })
  let warnAgainMs = Number.NEGATIVE_INFINITY
  const onLongWait = ({ key, lockVersion }: kvrpcpb.LockInfo, waitedMs: number): void => {
    if (runner.nowMs() < warnAgainMs) return
    warnAgainMs = runner.nowMs() + warnEveryMs
    const message = `changes have waited ${Math.floor(waitedMs / 1_000)} s for transaction ${lockVersion}, which is committing and has locked ${printable(codec.decodeKey(key))}. Watches and live queries continue when it ends`
    // Call the program's listener in its own fiber, so that an exception cannot end the fiber that resolves locks.
    routing.fork(
      Effect.tapDefect(
        Effect.sync(() => (settings.onWatchWarning ?? printWarning)(message)),
        Effect.logError
      ).pipe(Effect.provideService(References.LogToStderr, true))
    )
  }
  const monitor = new FeedMonitor(routing)
  const watcherParts: WatcherParts = {
    routing,
    monitor,
    random: () => random.nextDoubleUnsafe(),
    clearLocks: clearRange
  }
  const shared = new SharedWatchers({
    backlogBytesMax: settings.watchBytesMax,
    holds: parts.holds,
    slot: routing.slot,
    start: (range, sinceTs, own) => {
      const watcher = new Watcher({ ...watcherParts, onLongWait, ...own }, range, sinceTs)
      parts.holds.add(watcher)
      monitor.add(watcher)
      return watcher
    },
    stop: (watcher) => {
      parts.holds.delete(watcher)
      monitor.delete(watcher)
      watcher.close()
    }
  })
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => shared.failAll(new KvError({ reason: "closed", message: "watch: the client was closed" })))
  )

  const readValue = ({ commitTs, key }: OrderedRow): Effect.Effect<Uint8Array, KvError> => {
    const message = `watch: the stores have deleted the value of ${printable(key)} at revision ${commitTs} before it was read`
    const tooOld = Effect.fail(new KvError({ reason: "too-old", code: "history-collected", message }))
    const reader = new StoreReader(parts, clearLocks, new ReadTimestamp(parts, deadlineMs, commitTs), deadlineMs)
    return get(reader, key).pipe(
      // Retry without limit while stores are unavailable, like every other part of a watch.
      Effect.retry({
        while: (error) => error.reason === "unavailable" || error.reason === "deadline" || isTokenOutage(error),
        schedule: againLater
      }),
      Effect.flatMap((value) => (value === undefined ? tooOld : Effect.succeed(value))),
      Effect.catch((error) => (error.reason === "refused" && error.code !== "damaged" ? tooOld : Effect.fail(error)))
    )
  }
  const changesOf = (rows: ReadonlyArray<OrderedRow>): Effect.Effect<ReadonlyArray<Change>, KvError> => {
    const changes = rows.map(changeOf)
    const unread = rows.flatMap((row, i) => (lacksValue(row) ? [{ row, i }] : []))
    const read = Effect.forEach(
      unread,
      ({ i, row }) =>
        Effect.map(readValue(row), (value) => {
          changes[i] = { ...(changes[i] as Change), value }
        }),
      { concurrency: valuesAtOnce, discard: true }
    )
    return unread.length === 0 ? Effect.succeed(changes) : Effect.as(read, changes)
  }

  /**
   * Refuses a prefix that is longer than any key can be. Only the stores know their limit, so a long prefix is tested
   * with a read.
   */
  const checkPrefix = Effect.fnUntraced(function* (prefix: Uint8Array, ts: bigint): Effect.fn.Return<void, KvError> {
    if (prefix.length <= usualKeyBytesMax) return
    const problem = yield* runner.runUntil(getCommand(codec, prefix, plainRead(ts)), deadlineMs()).pipe(
      Effect.map(({ reply }) => reply.value.error?.abort ?? ""),
      Effect.catchIf(
        ({ reason }) => reason === "refused",
        ({ message }) => Effect.succeed(message)
      )
    )
    if (isOverLimit(problem)) return yield* invalidArgument(`watch: the prefix is longer than a key can be: ${problem}`)
  })

  const start = (options: WatchOptions & InternalOptions): Effect.Effect<WatchReader, KvError, Scope.Scope> =>
    Effect.gen(function* () {
      const { range, since } = yield* runner.started(() =>
        Effect.succeed({ range: rangeOf(options), since: sinceOf(options) })
      )
      if (range === undefined)
        return yield* invalidArgument("watch: the range is empty, because its end is not after its start")
      onStart?.()
      const now = yield* since === undefined
        ? parts.timestamps.takeForMoment(deadlineMs())
        : parts.timestamp(deadlineMs())
      const { gate } = routing.slot
      if (gate?.isOpen() === false) yield* gate.pass()
      if (since !== undefined && since > now) {
        return yield* invalidArgument(`watch: revision ${since} is in the future of this cluster, which is at ${now}`)
      }
      if (since !== undefined && !options[hasOwnSince]) yield* history.check("watch", since, deadlineMs())
      if (options.prefix !== undefined) yield* checkPrefix(range.start, now)
      return yield* Effect.acquireRelease(
        Effect.sync(() => shared.add(range, since ?? now, options[onUnordered], options[needsKnownHistory])),
        (added) => Effect.sync(() => shared.remove(added))
      )
    })

  const streamOf = (reader: WatchReader): Stream.Stream<Change, KvError> => {
    const take = Effect.callback<ReadonlyArray<Change>, KvError>((resume) => {
      shared.take(reader, (taken) => resume(taken instanceof KvError ? Effect.fail(taken) : changesOf(taken)))
      return Effect.sync(() => {
        reader.wake = undefined
      })
    })
    return Stream.paginate(undefined, () =>
      Effect.map(take, (changes) => [changes, changes.length === 0 ? Option.none() : Option.some(undefined)] as const)
    )
  }

  const withValues = async (rows: ReadonlyArray<OrderedRow>, scope: Scope.Scope): Promise<ReadonlyArray<Change>> => {
    const reading = Effect.flatMap(Effect.forkIn(changesOf(rows), scope), Fiber.join)
    const exit = await Effect.runPromiseExit(reading, routing.runOptions)
    if (Exit.isSuccess(exit)) return exit.value
    if (Cause.hasInterruptsOnly(exit.cause)) return []
    throw Cause.squash(exit.cause)
  }
  const nextChanges = (reader: WatchReader, scope: Scope.Scope): Promise<ReadonlyArray<Change>> =>
    new Promise((resolve, reject) =>
      shared.take(reader, (taken) => {
        if (taken instanceof KvError) reject(taken)
        else resolve(taken.some(lacksValue) ? withValues(taken, scope) : taken.map(changeOf))
      })
    )

  return {
    watch: (options = {}) => Stream.unwrap(Effect.map(start(options), streamOf)),
    openWatch: (options) =>
      Effect.zipWith(start(options), Effect.scope, (reader, scope) => () => nextChanges(reader, scope)),
    openCommitFeed: commitFeedsOf({ ...watcherParts, monitor }, readValue)
  }
})
