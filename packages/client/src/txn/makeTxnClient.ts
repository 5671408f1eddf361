/**
 * Runs transactions: the body, then the commit, and both again after a conflict.
 *
 *   body ─▶ commit ─▶ done
 *    ▲  └─────┴─▶ conflict ─▶ remove the locks, pause, wait for the turn (RetryTurns.ts) ─┐
 *    └────────────────────────────────────────────────────────────────────────────────────┘
 */
import { makeAllKeyspacesCodec, mapKey } from "@reefkv/wire"
import { Cause, Effect, Exit, FiberSet, Random, type Scope } from "effect"
import { countOf, keyItems, timeoutOf } from "../arguments.ts"
import { checkedKey, toKey } from "../Bytes.ts"
import type { KvError } from "../KvError.ts"
import type { TransactionOptions } from "../options.ts"
import { Backoff } from "../routing/backoff.ts"
import type { Routing } from "../routing/makeRouting.ts"
import { makeWatch } from "../watch/makeWatch.ts"
import { makeClearLocks } from "./clearLocks.ts"
import { collectGarbage } from "./collectGarbage.ts"
import { makeCommit } from "./commit.ts"
import { type Begun, commitAtOnce } from "./commitAtOnce.ts"
import { OpenTransaction } from "./OpenTransaction.ts"
import { ReadTimestamp } from "./ReadTimestamp.ts"
import { RetryTurns } from "./RetryTurns.ts"
import { SnapshotReads } from "./SnapshotReads.ts"
import { ownSafePoints } from "./safePoints.ts"
import type { Transaction, TxnClientService } from "./TxnClient.ts"
import { TxnParts } from "./TxnParts.ts"

/** How long closing the client waits for the second phase of its last transactions. */
const finishMsMax = 1_000

interface Limits {
  readonly deadlineMs: number
  readonly attemptsMax: number
}

/** An attempt whose body has ended, and the part of its commit that is done. */
interface Attempt<A, E> {
  readonly open: OpenTransaction
  readonly exit: Exit.Exit<A, E>
  readonly begun: Begun | undefined
}

/** An error of a body, as opposed to one of the client. */
class Thrown {
  readonly error: unknown
  constructor(error: unknown) {
    this.error = error
  }
}

const exitOf = async <A>(body: () => A | Promise<A>): Promise<Exit.Exit<A, Thrown>> => {
  try {
    return Exit.succeed(await body())
  } catch (error) {
    return Exit.fail(new Thrown(error))
  }
}

/** The routing must be for transactional keys. */
export const makeTxnClient = Effect.fnUntraced(function* (
  routing: Routing
): Effect.fn.Return<TxnClientService, never, Scope.Scope> {
  const { runner, settings } = routing
  const unfinished = yield* FiberSet.make<void>()
  const run = yield* FiberSet.runtime(unfinished)()
  yield* Effect.addFinalizer(() => Effect.timeoutOption(FiberSet.awaitEmpty(unfinished), finishMsMax))
  const random = yield* Random.Random
  const parts = new TxnParts(routing, random, (effect) => void run(effect))
  yield* Effect.forkScoped(parts.holds.run())
  const clearLocks = makeClearLocks(parts)
  const commit = makeCommit(parts, clearLocks)
  const retries = new RetryTurns(routing.fork)
  const watch = yield* makeWatch(parts, clearLocks)
  let collecting: TxnParts | undefined
  /** Keyspaces share the cluster's safe point, so old transactions end in each of them. */
  const partsForGarbage = (): TxnParts =>
    routing.codec.api === "V2"
      ? new TxnParts(routing.forKeys(makeAllKeyspacesCodec("txn")), random, (effect) => void run(effect))
      : parts

  /** As Commit, and without a fiber if nothing is in the way. */
  const end = (open: OpenTransaction): Effect.Effect<KvError | undefined, KvError> =>
    Effect.callback((resume) =>
      commitAtOnce(
        parts,
        open,
        open.writes.mutations(),
        () => resume(Effect.undefined),
        (begun) => resume(commit(open, begun))
      )
    )

  const attempts = Effect.fnUntraced(function* <A, E, R>(
    restore: <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>,
    body: (txn: Transaction) => Effect.Effect<A, E, R>,
    { attemptsMax, deadlineMs }: Limits,
    /** An attempt whose body has ended. */
    ended?: Attempt<A, E>
  ): Effect.fn.Return<A, E | KvError, R> {
    const backoff = new Backoff()
    let known = ended
    let endTurn: (() => void) | undefined
    const turnAfter = (conflict: KvError): Effect.Effect<void, KvError> => {
      if (conflict.keyHex === undefined) return Effect.void
      const turn = retries.take(conflict.keyHex, (end) => {
        endTurn = end
      })
      return Effect.timeoutOrElse(turn, { duration: deadlineMs - runner.nowMs(), orElse: () => Effect.fail(conflict) })
    }
    const all = Effect.gen(function* () {
      for (let attempt = 1; ; attempt++) {
        const open = known?.open ?? new OpenTransaction(parts, clearLocks, deadlineMs)
        const exit = known?.exit ?? (yield* Effect.exit(restore(Effect.suspend(() => body(open)))))
        open.end()
        let { conflict } = open
        if (conflict === undefined) {
          if (Exit.isFailure(exit)) {
            open.unlock()
            return yield* exit
          }
          conflict = yield* known === undefined ? end(open) : commit(open, known.begun)
          if (conflict === undefined) return exit.value
        } else open.unlock()
        endTurn?.()
        known = undefined
        const error = conflict
        if (attempt === attemptsMax) return yield* error
        yield* restore(parts.pause(backoff, deadlineMs, () => error))
        yield* restore(turnAfter(error))
      }
    })
    return yield* Effect.ensuring(
      all,
      Effect.sync(() => endTurn?.())
    )
  })

  const limitsOf = (options: TransactionOptions = {}): Limits => ({
    deadlineMs: runner.nowMs() + timeoutOf(options, settings.timeoutMs),
    attemptsMax: countOf("attempts", options.attempts ?? Number.MAX_SAFE_INTEGER, 1)
  })

  const transactionAsync: TxnClientService["transactionAsync"] = async (body, options) => {
    runner.check()
    const limits = limitsOf(options)
    const open = new OpenTransaction(parts, clearLocks, limits.deadlineMs)
    const exit = await exitOf(() => body(open))
    open.end()
    let begun: Begun | undefined
    if (Exit.isSuccess(exit) && open.conflict === undefined) {
      const answer = await new Promise<Begun | "committed" | undefined>((resolve) =>
        commitAtOnce(parts, open, open.writes.mutations(), () => resolve("committed"), resolve)
      )
      if (answer === "committed") return exit.value
      begun = answer
    }
    const inFiber = (txn: Transaction) => Effect.flatten(Effect.promise(() => exitOf(() => body(txn))))
    const rest = await Effect.runPromiseExit(
      Effect.uninterruptibleMask((restore) => attempts(restore, inFiber, limits, { open, exit, begun })),
      routing.runOptions
    )
    if (Exit.isSuccess(rest)) return rest.value
    const error = Cause.squash(rest.cause)
    throw error instanceof Thrown ? error.error : error
  }

  return {
    transactionAsync,
    transaction: (body, options) =>
      Effect.uninterruptibleMask((restore) =>
        Effect.flatMap(
          runner.started(() => Effect.succeed(limitsOf(options))),
          (limits) => attempts(restore, body, limits)
        )
      ),
    snapshot: (options = {}) => {
      const deadlineMs = () => runner.nowMs() + timeoutOf(options, settings.timeoutMs)
      const { fromReplicas: isReplicaRead = false, timestamp } = options
      const ts = new ReadTimestamp(parts, deadlineMs, timestamp)
      const reads = new SnapshotReads(parts, clearLocks, ts, deadlineMs, {
        isReplicaRead,
        isStale: timestamp !== undefined
      })
      return {
        timestamp: ts.take,
        get: (key) => runner.started(() => reads.get(toKey(key))),
        getAsync: async (key) => reads.getAsync(toKey(key)),
        getNow: (key) => {
          runner.check()
          return reads.getNow(checkedKey(key))
        },
        batchGet: (keys) =>
          runner.started(() => {
            const items = keyItems(keys)
            return Effect.map(reads.batchGet(items), (found) => items.map(({ key }) => found.get(mapKey(key))))
          }),
        scan: (range = {}) => reads.scan(range)
      }
    },
    newestNow: (key) => {
      runner.check()
      return routing.stores.newestNow?.(routing.codec.encodeKey(key))
    },
    readBlock: (range, timestamp, since) =>
      runner.started(() => {
        const deadlineMs = () => runner.nowMs() + settings.timeoutMs
        const ts = new ReadTimestamp(parts, deadlineMs, timestamp)
        return new SnapshotReads(parts, clearLocks, ts, deadlineMs).block(range, since)
      }),
    watch,
    collectGarbage: (options) =>
      runner.started(() => {
        const historyMs = countOf("historyMs", options.historyMs)
        const deadlineMs = runner.nowMs() + timeoutOf(options, settings.timeoutMs)
        return Effect.gen(function* () {
          yield* routing.formKnown(deadlineMs)
          const own = yield* ownSafePoints(routing, deadlineMs)
          if (own !== undefined) return yield* collectGarbage(parts, own, historyMs, deadlineMs)
          collecting ??= partsForGarbage()
          return yield* collectGarbage(collecting, routing.pd, historyMs, deadlineMs)
        })
      })
  }
})
