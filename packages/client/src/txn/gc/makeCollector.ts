/** Provides `collectGarbage`, and runs the background garbage collection that the option `tikvHistoryMs` enables. */
import { Context, Deferred, Effect, References, type Scope } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import { learnAbility } from "../../servers/abilities.ts"
import { ownSafePoints } from "../history/safePoints.ts"
import type { TxnRequests } from "../requests/TxnRequests.ts"
import { collectGarbage } from "./collectGarbage.ts"

const againMs = 60_000

/** The callback for failures of background work. The work is retried afterwards. */
export const OnFailure = Context.Reference<(work: string, error: KvError) => void>("reefkv/OnFailure", {
  defaultValue: () => (work, error) => process.emitWarning(`reefkv: ${work}: ${error.message}; it will be retried`)
})

const onTikv = Effect.promise(() => import("./tikv/collect.ts"))

/**
 * Starts the background collection if it is enabled, and returns the client's `collectGarbage`. `partsOf` returns a
 * client for all keys that share the safe points: those of the keyspace if it has its own safe points, and otherwise
 * those of the cluster.
 */
export const makeCollector = Effect.fnUntraced(function* (
  parts: TxnRequests,
  partsOf: (hasOwnSafePoints: boolean) => TxnRequests,
  tikvHistoryMs: number | undefined
): Effect.fn.Return<(historyMs: number, deadlineMs: number) => Effect.Effect<bigint, KvError>, never, Scope.Scope> {
  const { routing } = parts
  const isAutomatic = (deadlineMs: number) => learnAbility(routing, "automaticGc", deadlineMs)
  if (tikvHistoryMs !== undefined) {
    const onFailure = yield* OnFailure
    const round = Effect.gen(function* () {
      const automatic = yield* Effect.result(isAutomatic(routing.runner.nowMs() + routing.settings.timeoutMs))
      // If the kind of cluster cannot be determined, retry without a warning. It may be ReefKV, where the option has no
      // effect, and the program's own calls report the error anyway.
      if (automatic._tag === "Failure") return againMs
      return automatic.success ? undefined : yield* (yield* onTikv).collectIfDue(parts, partsOf, tikvHistoryMs)
    }).pipe(
      Effect.tapError((error) => Effect.sync(() => onFailure("collecting old versions on TiKV", error))),
      Effect.tapDefect(Effect.logError),
      Effect.provideService(References.LogToStderr, true),
      Effect.orElseSucceed(() => againMs),
      Effect.catchDefect(() => Effect.succeed(againMs))
    )
    // Register the first round as background work, so that a short program waits for it before exiting, as it does for
    // the second phase of a commit.
    const first = Deferred.makeUnsafe<number | undefined>()
    parts.finish(Effect.asVoid(Deferred.into(round, first)))
    yield* Effect.forkScoped(
      Effect.gen(function* () {
        for (let ms = yield* Deferred.await(first); ms !== undefined; ms = yield* round) yield* Effect.sleep(ms)
      })
    )
  }
  return Effect.fnUntraced(function* (historyMs, deadlineMs) {
    yield* routing.formKnown(deadlineMs)
    if (!(yield* isAutomatic(deadlineMs)))
      return yield* (yield* onTikv).collectNow(parts, partsOf, historyMs, deadlineMs)
    const own = yield* ownSafePoints(routing, deadlineMs)
    return yield* collectGarbage(partsOf(own !== undefined), own ?? routing.pd, historyMs, deadlineMs)
  })
})
