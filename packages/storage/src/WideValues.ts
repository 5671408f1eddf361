/**
 * A store's copy of the cluster's switch for wide values (docs/internals/decisions/0039-no-cluster-version.md).
 *
 * Invariant: the switch is durable in a store before that store writes or receives its first wide record, and it never
 * goes off. A store that has it sends release 0.14 no message (raftStreams.ts of the server). So a wide record reaches no
 * process of 0.14, whatever a scheduler has forgotten or does not understand.
 *
 * A store turns the switch on when the scheduler or another store shows it. PD never does. The store's reports carry the
 * switch back to a scheduler that has lost its record.
 */
import { readEngine, type SchedulerClientService } from "@reefkv/core"
import { type EngineError, type EngineService, WriteBatch } from "@reefkv/engine"
import { EMPTY, type metapb } from "@reefkv/wire"
import { Effect, Latch, type Scope, Semaphore } from "effect"

const switchKey = new TextEncoder().encode("store/wide-values")
const retryMs = 1_000

export interface WideValues {
  /** True once the switch is durable in this store. */
  readonly isOn: () => boolean
  /** Turns the switch on in the background. Call it only when the store has its id. */
  readonly request: () => void
  /** Wraps the store's client, so that the store reports the switch and learns it. */
  readonly sharedWith: (scheduler: SchedulerClientService) => SchedulerClientService
}

export const makeWideValues = Effect.fnUntraced(function* (
  engine: EngineService
): Effect.fn.Return<WideValues, EngineError, Scope.Scope> {
  let isOn = yield* readEngine(() => engine.latest.get("raft", switchKey) !== undefined)
  const isRequested = Latch.makeUnsafe(false)
  const request = (): void => void isRequested.openUnsafe()
  const save = Effect.gen(function* () {
    if (isOn) return
    yield* engine.write(new WriteBatch().put("raft", switchKey, EMPTY), { sync: true })
    isOn = true
  }).pipe(Semaphore.makeUnsafe(1).withPermit, Effect.uninterruptible)
  const saveUntilDone = Effect.gen(function* () {
    yield* isRequested.await
    yield* Effect.catch(save, ({ message }) =>
      Effect.logWarning(`the switch for wide values is not saved yet: ${message}`)
    )
    while (!isOn) yield* Effect.delay(Effect.ignore(save), retryMs)
  })
  if (!isOn) yield* Effect.forkScoped(saveUntilDone)

  const reported = (run: metapb.StoreRun | undefined) => run && { ...run, hasWideValues: isOn }
  return {
    isOn: () => isOn,
    request,
    sharedWith: (scheduler) => ({
      ...scheduler,
      putStore: (store) => Effect.suspend(() => scheduler.putStore({ ...store, run: reported(store.run) })),
      // The registration reads the store's record. It waits for the write, because a store that was an embedded database
      // has wide records already. `saveUntilDone` reports and repeats a failed write.
      getStore: (storeId) =>
        Effect.tap(scheduler.getStore(storeId), ({ run }) =>
          run?.hasWideValues === true ? Effect.catch(save, () => Effect.sync(request)) : Effect.void
        ),
      storeHeartbeat: (stats) =>
        Effect.tap(
          Effect.suspend(() => scheduler.storeHeartbeat({ ...stats, run: reported(stats.run) })),
          (answer) => (answer?.hasWideValues === true ? Effect.sync(request) : Effect.void)
        )
    })
  }
})
