/**
 * Implements `Servers` for a network client, which detects whether the stores are ReefKV's or TiKV's. An embedded store
 * must not import this file, because it loads gRPC.
 */
import { Security } from "@reefkv/rpc"
import { Clock, Duration, Effect, Semaphore } from "effect"
import { KvError } from "../contract/KvError.ts"
import { reefKv, type ServerKind, type Servers } from "../contract/Servers.ts"
import { monotonicMs } from "../time/monotonicMs.ts"
import { type Answers, type AskedScheduler, askApiVersion } from "./askApiVersion.ts"
import { areOwnStores, ownStoreIdsIn } from "./storeKinds.ts"

/** The pause between attempts while no store answers. */
const againMs = 100

export interface AskedServers extends Servers {
  /** Called when the probe for the API version also reveals whether the stores are ReefKV's or TiKV's. */
  readonly onKind: (kind: ServerKind) => void
  /**
   * Lists the stores, and detects their kind from that list if it can. The first connection to a store uses this, so
   * that a later stale read needs no scheduler to learn the kind.
   */
  readonly allStores: AskedScheduler["allStores"]
  readonly answers: Answers
  /** Describes what `learn` is waiting for, once it has asked a store. */
  readonly waitsFor: () => string | undefined
}

export const askServers = Effect.fnUntraced(function* (
  pd: AskedScheduler,
  keepsProcess: boolean
): Effect.fn.Return<AskedServers> {
  // Capture the certificates, the token and the clock now, because calls may later run in fibers that lack them.
  const security = yield* Security
  const clock = yield* Clock.Clock
  const asking = yield* Semaphore.make(1)
  const answers: Answers = new Map()
  let kind: ServerKind | undefined
  let waitsFor: string | undefined
  const onKind = (found: ServerKind): void => {
    kind ??= found
  }
  const onWait = (what: string): void => {
    waitsFor = what
  }
  const ask = Effect.fnUntraced(function* (deadlineMs: number): Effect.fn.Return<ServerKind, KvError> {
    while (kind === undefined) {
      yield* Effect.catchIf(
        askApiVersion({ pd, answers, keepsProcess, deadlineMs, onKind, onWait, needsOnlyKind: true }),
        ({ reason }) => reason === "unavailable",
        ({ message }) =>
          Effect.andThen(
            Effect.sync(() => onWait(message)),
            clock.sleep(Duration.millis(againMs))
          )
      )
    }
    return kind
  })
  const learn: Servers["learn"] = (deadlineMs) =>
    Effect.suspend(() => {
      if (kind !== undefined) return Effect.succeed(kind)
      const over = clock.sleep(Duration.millis(Math.max(1, deadlineMs - monotonicMs(clock))))
      return Effect.raceFirst(
        Effect.provideService(asking.withPermit(ask(deadlineMs)), Security, security),
        Effect.flatMap(over, () =>
          Effect.fail(
            new KvError({ reason: "unavailable", message: waitsFor ?? "the scheduler has not named the stores" })
          )
        )
      )
    })
  const allStores: AskedScheduler["allStores"] = (deadlineMs) =>
    Effect.map(pd.allStores(deadlineMs), (stores) => {
      if (areOwnStores(stores)) onKind(reefKv)
      if (kind?.name === "TiKV" && kind.ownStoreIds?.length)
        kind = { ...kind, ownStoreIds: [...new Set([...kind.ownStoreIds, ...ownStoreIdsIn(stores)])] }
      return stores
    })
  return {
    known: () => kind,
    learn,
    onKind,
    allStores,
    answers,
    waitsFor: () => (kind === undefined ? waitsFor : undefined)
  }
})
