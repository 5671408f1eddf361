/** Puts the transactional client together from the parts in txn/. docs/internals/commit.md lists them. */
import { makeAllKeyspacesCodec } from "@reefkv/wire"
import { Effect, Random, type Scope } from "effect"
import { countOf, timeoutOf } from "../contract/arguments.ts"
import type { Routing } from "../routing/makeRouting.ts"
import { TxnParts } from "../txn/attempt/TxnParts.ts"
import { makeCollector } from "../txn/gc/makeCollector.ts"
import { HistoryStart } from "../txn/history/HistoryStart.ts"
import { makeClearLocks } from "../txn/locks/clearLocks.ts"
import { makeReads } from "../txn/reads/makeReads.ts"
import { makeSecondPhases } from "../txn/requests/secondPhases.ts"
import { makeTransactions } from "../txn/run/makeTransactions.ts"
import { makeWatch } from "../watch/makeWatch.ts"
import type { TxnClientService } from "./TxnClient.ts"

/** Creates the transactional client. `routing` must be configured for transactional keys. */
export const makeTxnClient = Effect.fnUntraced(function* (
  routing: Routing,
  scheduler: TxnClientService["scheduler"],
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
  const history = new HistoryStart(routing)
  const watches = yield* makeWatch(parts, clearLocks, history, onWatch)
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

  return {
    ...makeTransactions(parts, clearLocks),
    ...makeReads(parts, clearLocks, history),
    ...watches,
    scheduler,
    routing,
    collectGarbage: (options) =>
      runner.started(() => {
        const historyMs = countOf("historyMs", options.historyMs)
        return collect(historyMs, runner.nowMs() + timeoutOf(options, settings.timeoutMs))
      })
  }
})
