/**
 * The storage commands of one store. Each door asks in its own way, and all ways lead to the one runner:
 *
 *   run        a command by its value: unary calls, tests, the embedded store
 *   runBatched a member of a BatchCommands frame
 *   openFeed   a client's stream of changes (feed/ChangeFeed.ts)
 */

import type { WriteTrace } from "@reefkv/core"
import type { kvrpcpb } from "@reefkv/wire"
import type { Reservation } from "@reefkv/wire/internal/replies"
import { Cause, Effect, FiberSet, type Scope } from "effect"
import type { BatchReply, BatchRequest } from "./command/batchMember.ts"
import type { Command, CommandRequest } from "./command/Command.ts"
import { everyCommand } from "./command/commands.ts"
import { Runner, type RunnerParts } from "./command/Runner.ts"
import { withinReplyMemory } from "./command/withinReplyMemory.ts"
import type { FeedInput } from "./feed/ChangeFeed.ts"
import type { FeedOutput } from "./feed/FeedStream.ts"
import { checkLeader } from "./gc/checkLeader.ts"
import { OldLocks } from "./gc/OldLocks.ts"
import { noOtherStores } from "./gc/OtherStores.ts"
import { type Cleaned, startCleaning } from "./gc/startCleaning.ts"
import { endExpired } from "./locks/endExpired.ts"
import { endingForeignLocks } from "./locks/endingForeignLocks.ts"
import { keepingCommits } from "./locks/keepingCommits.ts"
import type { Fork } from "./region/SlicedReads.ts"
import type { StorageConfig } from "./StorageConfig.ts"

/** Takes the one reply to a request. Must not throw. */
export type Done<Response> = (response: Response) => void

/** The reply to a request that must not run; undefined: it may. For servers that give rights to their clients. */
export type ReplyInstead = <Request extends CommandRequest, Response>(
  command: Command<Request, Response>,
  request: Request
) => Response | undefined

type RunBatched = (
  request: BatchRequest,
  deadlineMs: number,
  done: Done<BatchReply>,
  replyInstead: ReplyInstead | undefined,
  reservation: Reservation | undefined
) => void

export interface Storage {
  readonly config: StorageConfig
  /** `deadlineMs` as in RequestHeader: monotonic, 0 for the store's own limit. Calls `done` exactly once, now or later. */
  readonly run: <Request extends CommandRequest, Response>(
    command: Command<Request, Response>,
    request: Request,
    deadlineMs: number,
    done: Done<Response>,
    /** For the writes of a request that is traced. */
    trace?: WriteTrace,
    /** For a reply that goes to a socket. The caller releases it when `done` is called. */
    reservation?: Reservation
  ) => void
  /** False when no command serves this member: `done` is never called. */
  readonly runBatched: (
    request: BatchRequest,
    deadlineMs: number,
    done: Done<BatchReply>,
    replyInstead?: ReplyInstead,
    reservation?: Reservation
  ) => boolean
  readonly openFeed: (output: FeedOutput) => FeedInput
  readonly stats: Runner["stats"]
  readonly waits: Runner["waits"]
  /** Expired raw values that this store has deleted as leader since its start. */
  readonly expiredKeysDeleted: () => number
  readonly cleaned: () => Cleaned
  /** Answers another store: see gc/checkLeader.ts. */
  readonly checkLeader: (request: kvrpcpb.CheckLeaderRequest) => kvrpcpb.CheckLeaderResponse
  /** The timestamp up to which stale reads need no leader; 0n if there were none lately. */
  readonly safeTs: () => bigint
}

/** Nothing joins the fibers of requests, so a bug in one would leave no trace. */
const logDefect = (defect: unknown) => Effect.logError("internal error in a request", Cause.die(defect))

/** Closing the scope answers the long reads that are under way. */
export const makeStorage = Effect.fnUntraced(function* (
  parts: RunnerParts
): Effect.fn.Return<Storage, never, Scope.Scope> {
  const fork = yield* FiberSet.makeRuntime<never, void, never>()
  const forkLogged: Fork = (effect) => fork(Effect.tapDefect(effect, logDefect))
  const { others = noOtherStores, router, scheduler } = parts
  const runner = new Runner(parts, forkLogged, (regionId, expired) => onExpired(regionId, expired))
  const locks: OldLocks = new OldLocks(router, runner, others, scheduler.getRegion ?? (() => Effect.undefined))
  const onExpired = endExpired(locks, scheduler.timestamp, forkLogged)
  const withLocks = endingForeignLocks(
    keepingCommits(runner, locks, forkLogged),
    locks,
    scheduler.timestamp,
    forkLogged
  )
  const run = withinReplyMemory(withLocks, parts.clocks.monotonicMs)
  const cleaned = yield* startCleaning(parts, runner, locks)
  const batched = new Map<string, RunBatched>()
  everyCommand((command, batch) => {
    if (batch === undefined) return
    batched.set(batch.case, (member, deadlineMs, done, replyInstead, reservation) => {
      const request = batch.requestOf(member)
      if (request === undefined) throw new Error(`${batch.case} was given ${member.case}`)
      const instead = replyInstead?.(command, request)
      if (instead !== undefined) done(batch.replyWith(instead))
      else run(command, request, deadlineMs, (response) => done(batch.replyWith(response)), undefined, reservation)
    })
  })
  return {
    config: parts.config,
    run,
    runBatched: (request, deadlineMs, done, replyInstead, reservation) => {
      const run = batched.get(request.case)
      run?.(request, deadlineMs, done, replyInstead, reservation)
      return run !== undefined
    },
    openFeed: (output) => runner.feed.open(output),
    stats: () => runner.stats(),
    waits: () => runner.waits(),
    expiredKeysDeleted: () => cleaned().expiredKeys,
    cleaned,
    checkLeader: (request) => checkLeader(parts.router, request),
    safeTs: () => runner.safeTs
  }
})
