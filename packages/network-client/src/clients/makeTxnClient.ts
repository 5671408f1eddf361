/**
 * Runs transactions: the body (runBody.ts), then the commit, and both again after a conflict.
 *
 *   body ─▶ commit ─▶ done
 *    ▲  └─────┴─▶ conflict ─▶ remove the locks, wait for the rerun lock (Reruns.ts) ──────┐
 *    └────────────────────────────────────────────────────────────────────────────────────┘
 */
import { makeAllKeyspacesCodec, mapKey, TIMESTAMP_MAX } from "@reefkv/wire"
import { Cause, Effect, Exit, Random, type Scope } from "effect"
import { ifServed } from "../backup/blocks.ts"
import { countOf, isolationOf, keyItems, signalOf, timeoutOf } from "../contract/arguments.ts"
import { checkedKey, toKey } from "../contract/Bytes.ts"
import { KvError } from "../contract/KvError.ts"
import type { TransactionOptions } from "../contract/options.ts"
import type { Routing } from "../routing/makeRouting.ts"
import { learnAbility } from "../servers/abilities.ts"
import { OpenTransaction } from "../txn/attempt/OpenTransaction.ts"
import {
  CallingTransaction,
  callingTransaction,
  ownTransaction,
  runAsyncBody,
  runEffectBody,
  Thrown
} from "../txn/attempt/runBody.ts"
import { TxnParts } from "../txn/attempt/TxnParts.ts"
import type { Call } from "../txn/call/Call.ts"
import { Contention } from "../txn/call/Contention.ts"
import { Nesting } from "../txn/call/Nesting.ts"
import { TimeLimit } from "../txn/call/TimeLimit.ts"
import { makeCommit } from "../txn/commit/commit.ts"
import { staleView } from "../txn/commit/commitConditions.ts"
import { type Begun, commitAtOnce } from "../txn/commit/fastPath.ts"
import type { TxnClientService } from "../txn/contract/TxnClient.ts"
import { makeCollector } from "../txn/gc/makeCollector.ts"
import { givenTimestampOf, makeCheckGiven } from "../txn/history/checkGiven.ts"
import { HistoryStart } from "../txn/history/HistoryStart.ts"
import { makeClearLocks } from "../txn/locks/clearLocks.ts"
import { DirectReads, directReads } from "../txn/reads/DirectReads.ts"
import { lookUpNow } from "../txn/reads/Lookup.ts"
import { GivenTimestamp, MomentTimestamp, ofThisMoment, ReadTimestamp } from "../txn/reads/ReadTimestamp.ts"
import { RecordedReads, readSetOf } from "../txn/reads/RecordedReads.ts"
import { SnapshotReads } from "../txn/reads/SnapshotReads.ts"
import { plainRead } from "../txn/requests/commands.ts"
import { makeSecondPhases } from "../txn/requests/secondPhases.ts"
import { Reruns } from "../txn/retries/Reruns.ts"
import { makeWatch } from "../watch/makeWatch.ts"

/** An attempt whose body has ended. `begun` is the prewrite that it has already sent, if any. */
interface Attempt<A, E> {
  readonly open: OpenTransaction
  readonly exit: Exit.Exit<A, E>
  readonly begun: Begun | undefined
}

/**
 * Returns true if the body failed with an error of its own, which may be based on what it read. An interruption or a
 * failed request does not count.
 */
const isOwnFailure = (exit: Exit.Exit<unknown, unknown>): boolean => {
  if (Exit.isSuccess(exit) || Cause.hasInterrupts(exit.cause)) return false
  const error = Cause.squash(exit.cause)
  return !((error instanceof Thrown ? error.error : error) instanceof KvError)
}

/** Creates the transactional client. `routing` must be configured for transactional keys. */
export const makeTxnClient = Effect.fnUntraced(function* (
  routing: Routing,
  tikvHistoryMs?: number,
  onWatch?: () => void
): Effect.fn.Return<TxnClientService, never, Scope.Scope> {
  const { runner, settings } = routing
  const finish = yield* makeSecondPhases()
  const random = yield* Random.Random
  const parts = new TxnParts(routing, random, finish, tikvHistoryMs)
  // This finalizer runs before that of `makeSecondPhases`, which then waits until the locks of the abandoned
  // transactions are removed.
  yield* Effect.addFinalizer(() => Effect.sync(() => parts.bodies.close()))
  yield* Effect.forkScoped(parts.holds.run())
  const clearLocks = makeClearLocks(parts)
  const commit = makeCommit(parts, clearLocks)
  const history = new HistoryStart(routing)
  const checkGiven = makeCheckGiven(routing, history)
  const watch = yield* makeWatch(parts, clearLocks, history, onWatch)
  let collecting: TxnParts | undefined
  /**
   * Returns the client parts for garbage collection. Keyspaces without their own safe points share the cluster's, so
   * old transactions must then be ended in all keyspaces.
   */
  const partsForGarbage = (hasOwnSafePoints: boolean): TxnParts => {
    if (hasOwnSafePoints || routing.codec.api !== "V2") return parts
    collecting ??= new TxnParts(routing.forKeys(makeAllKeyspacesCodec("txn")), random, finish)
    return collecting
  }
  const collect = yield* makeCollector(parts, partsForGarbage, tikvHistoryMs)

  /** Commits a transaction. It tries the fast path without a fiber first, and falls back to `commit`. */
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
    runBody: (open: OpenTransaction) => Effect.Effect<A, E, R>,
    call: Call,
    /** The first attempt, if the caller has already run its body. */
    ended?: Attempt<A, E>
  ): Effect.fn.Return<A, E | KvError, R> {
    const { attemptsMax, contention, nesting, time } = call
    let known = ended
    let reruns: Reruns | undefined
    const all = Effect.gen(function* () {
      for (;;) {
        const open = known?.open ?? new OpenTransaction(parts, clearLocks, call, reruns?.rerunLock)
        const exit = known?.exit ?? (yield* Effect.exit(restore(runBody(open))))
        open.end()
        if (open.abandoned !== undefined) return yield* open.abandoned
        let { conflict } = open
        if (conflict === undefined && open.holdsLocks && isOwnFailure(exit)) {
          conflict = yield* Effect.onError(open.holding(staleView(open)), () => Effect.sync(() => open.unlock()))
        }
        if (conflict === undefined) {
          if (Exit.isFailure(exit)) {
            open.unlock()
            return yield* exit
          }
          const mistake = known?.begun === undefined ? nesting.checkCommit(open.writes) : undefined
          if (mistake !== undefined) {
            open.unlock()
            return yield* mistake
          }
          conflict = yield* known === undefined ? end(open) : commit(open, known.begun)
          if (conflict === undefined) {
            open.rerunLock?.onCommitted(open.writes)
            nesting.onCommitted(open.writes)
            return exit.value
          }
        } else open.unlock()
        known = undefined
        if (open.isPresuming) continue
        reruns ??= new Reruns(parts, clearLocks, call)
        reruns.onLost(open, conflict)
        if (contention.attempts === attemptsMax) return yield* contention.named(conflict)
        yield* restore(reruns.next(open, conflict))
      }
    })
    const explain = <Other>(error: Other | KvError): Other | KvError => {
      const cause = error instanceof Thrown ? error.error : error
      const explained =
        cause instanceof KvError ? contention.explained(cause, runner.nowMs() - time.startMs) : undefined
      return explained === undefined || explained === cause ? error : explained
    }
    return yield* Effect.ensuring(
      Effect.mapError(all, explain<E>),
      Effect.sync(() => {
        reruns?.end()
        nesting.end()
      })
    )
  })

  const callOf = (options: TransactionOptions | undefined, outer: OpenTransaction | undefined): Call => ({
    time: new TimeLimit(
      runner.nowMs(),
      timeoutOf(options, settings.timeoutMs),
      routing.hasDefaultTimeout && options?.timeoutMs === undefined
    ),
    // An outer transaction of another client is ignored, because the same key there may belong to another database.
    nesting: new Nesting(outer?.isOpen === true && outer.parts === parts ? outer : undefined),
    contention: new Contention(),
    attemptsMax: countOf("attempts", options?.attempts ?? Number.MAX_SAFE_INTEGER, 1),
    isolation:
      options === ownTransaction ? "snapshot" : (isolationOf(options?.isolation) ?? settings.isolation ?? "snapshot"),
    signal: signalOf("transaction", options?.signal)
  })

  const transactionAsync: TxnClientService["transactionAsync"] = async (body, options) => {
    runner.check()
    const call = callOf(options, callingTransaction())
    const { nesting } = call
    const open = new OpenTransaction(parts, clearLocks, call)
    const exit = await runAsyncBody(open, body, options !== ownTransaction)
    let begun: Begun | undefined
    if (Exit.isSuccess(exit) && open.conflict === undefined && nesting.checkCommit(open.writes) === undefined) {
      const answer = await new Promise<Begun | "committed" | undefined>((resolve) =>
        commitAtOnce(parts, open, open.writes.mutations(), () => resolve("committed"), resolve)
      )
      if (answer === "committed") {
        nesting.onCommitted(open.writes)
        nesting.end()
        return exit.value
      }
      begun = answer
    }
    // Give each retry its own async context, because a fiber runs in the context of whichever call resumed it.
    const inFiber = (next: OpenTransaction) => Effect.flatten(Effect.promise(() => runAsyncBody(next, body, true)))
    const rest = await Effect.runPromiseExit(
      Effect.uninterruptibleMask((restore) => attempts(restore, inFiber, call, { open, exit, begun })),
      routing.runOptions
    )
    if (Exit.isSuccess(rest)) return rest.value
    const error = Cause.squash(rest.cause)
    throw error instanceof Thrown ? error.error : error
  }

  const newest = plainRead(TIMESTAMP_MAX)
  const leadMs = Effect.suspend(() => routing.pd.leadMs(runner.nowMs() + settings.timeoutMs))

  return {
    transactionAsync,
    transaction: (body, options) =>
      Effect.uninterruptibleMask((restore) =>
        Effect.flatMap(
          CallingTransaction.use((outer) => runner.started(() => Effect.succeed(callOf(options, outer)))),
          (call) => attempts(restore, (open) => runEffectBody(open, body), call)
        )
      ),
    snapshot: (options = {}) => {
      const deadlineMs = () => runner.nowMs() + timeoutOf(options, settings.timeoutMs)
      const { fromReplicas: isReplicaRead = false } = options
      const timestamp = givenTimestampOf(options.timestamp)
      const ts =
        timestamp === undefined
          ? new (ofThisMoment in options ? MomentTimestamp : ReadTimestamp)(parts, deadlineMs)
          : new GivenTimestamp(parts, deadlineMs, timestamp, () => checkGiven(timestamp, deadlineMs()))
      const how = { isReplicaRead, isStale: timestamp !== undefined }
      const readSet = readSetOf(options)
      const reads =
        readSet === undefined
          ? new SnapshotReads(parts, clearLocks, ts, deadlineMs, how)
          : new RecordedReads(readSet, parts, clearLocks, ts, deadlineMs, how)
      return {
        timestamp: timestamp === undefined ? ts.take : Effect.succeed(timestamp),
        leadMs,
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
        scan: (range = {}) => reads.scan(range),
        hold: (key) => {
          // Start validating the given timestamp, because the hold only takes effect after that. If it fails, the first
          // read validates again and reports the error.
          if (timestamp !== undefined && ts.held === undefined) routing.fork(Effect.ignore(ts.take))
          return reads.hold(key === undefined || key.length === 0 ? undefined : toKey(key))
        },
        // Keep this computed property last, because V8 adds every property after a computed one with a slow call.
        [directReads]: new DirectReads(runner, () => reads)
      }
    },
    newestNow: (key) => {
      runner.check()
      if (parts.timestamps.hasWaitingMoment) return undefined
      const values = lookUpNow(routing, { keys: [key] }, newest)?.values
      return values?.length === 1 ? { value: values[0] } : undefined
    },
    readBlock: (range, timestamp, since) =>
      runner.started(() => {
        const deadlineMs = () => runner.nowMs() + settings.timeoutMs
        const ts = new ReadTimestamp(parts, deadlineMs, timestamp)
        return ifServed(routing, new SnapshotReads(parts, clearLocks, ts, deadlineMs).block(range, since))
      }),
    commitTsAt: (key, timestamp) =>
      runner.started(() => {
        const deadlineMs = () => runner.nowMs() + settings.timeoutMs
        const ts = new ReadTimestamp(parts, deadlineMs, timestamp)
        const checked = Effect.flatMap(learnAbility(routing, "futureReadCheck", deadlineMs()), (storesCheck) =>
          storesCheck ? Effect.void : checkGiven(timestamp, deadlineMs())
        )
        return Effect.flatMap(checked, () => new SnapshotReads(parts, clearLocks, ts, deadlineMs).commitTsOf(key))
      }),
    watch,
    collectGarbage: (options) =>
      runner.started(() => {
        const historyMs = countOf("historyMs", options.historyMs)
        return collect(historyMs, runner.nowMs() + timeoutOf(options, settings.timeoutMs))
      })
  }
})
