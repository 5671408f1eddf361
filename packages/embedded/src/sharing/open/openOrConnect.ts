/** Opens the store of a directory as its owner. If another process holds the lock, connects to that process as a guest. */

import { KvError, monotonicMs } from "@reefkv/client"
import { Clock, Effect, Exit, Fiber, Random, Scope } from "effect"
import { cannotOpen } from "../../directory/fileErrors.ts"
import { lastUpgradeStep } from "../../directory/upgradeProgress.ts"
import { type HostedPart, isLocked, openHost } from "../../host/Host.ts"
import type { OwnerSession } from "../guest/connectToOwner.ts"
import type { InFlight } from "../guest/InFlight.ts"
import { Ownership } from "../owner/Ownership.ts"
import type { DirectoryOptions } from "../protocol/SharedDirectory.ts"
import { removeConnectRequest, requestConnection } from "../protocol/socketDiscovery.ts"

export type Access =
  | { readonly role: "owner"; readonly parts: ReadonlyArray<HostedPart>; readonly ownership: Ownership }
  | ({ readonly role: "guest" } & OwnerSession)

/**
 * The minimum pause between two attempts. Jitter is added, because each process that tries the lock holds it for a
 * moment, and could block the other processes.
 */
const retryMs = 15
const upgradeCheckMs = 1_000

/** Runs `attempt` in a scope that stays open only if it has a result. */
const keptIfDefined = <A, E>(
  attempt: Effect.Effect<A | undefined, E, Scope.Scope>
): Effect.Effect<A | undefined, E, Scope.Scope> =>
  Effect.gen(function* () {
    const own = yield* Scope.fork(yield* Effect.scope)
    return yield* Effect.onExit(Scope.provide(attempt, own), (exit) =>
      Exit.isSuccess(exit) && exit.value !== undefined ? Effect.void : Scope.close(own, exit)
    )
  })

const openAsOwner = Effect.fnUntraced(
  function* (options: DirectoryOptions, wasGuest: boolean) {
    const clock = yield* Clock.Clock
    const ownership = new Ownership(options, wasGuest, () => monotonicMs(clock))
    const parts = yield* openHost({ ...options, historyMs: () => ownership.historyMs(), sharing: ownership })
    yield* ownership.start(parts)
    const access: Access = { role: "owner", parts, ownership }
    return access
  },
  Effect.catchIf(isLocked, () => Effect.undefined),
  keptIfDefined
)

const noAnswer = (directory: string, waitedMs: number): KvError =>
  new KvError({
    reason: "unavailable",
    code: "in-use",
    message: `cannot open the store in ${directory}: another process has this directory open, and has not answered within ${waitedMs} ms. It is blocked or stopped, on another machine, or of an earlier version that does not share a directory; stop it first`
  })

/** Waits for `waitMs`, and again as long as another process upgrades the directory. After an upgrade, it gets the full time. */
const waitBesideUpgrade = Effect.fnUntraced(function* (directory: string, waitMs: number) {
  let step = lastUpgradeStep(directory)
  for (let leftMs = waitMs; leftMs > 0;) {
    const pauseMs = Math.min(leftMs, upgradeCheckMs)
    yield* Effect.sleep(pauseMs)
    const before = step
    step = lastUpgradeStep(directory)
    leftMs = step === before ? leftMs - pauseMs : waitMs
  }
})

/**
 * Opens the directory as its owner or as a guest. `waitMs` bounds the wait for another process, but not the recovery or
 * the upgrade of the store. While `defers` returns true, this process leaves a free directory to another process.
 */
export const openOrConnect = Effect.fnUntraced(function* (
  options: DirectoryOptions,
  waitMs: number,
  inFlight: InFlight,
  wasGuest: boolean,
  defers: () => boolean = () => false
): Effect.fn.Return<Access, KvError, Scope.Scope> {
  const { directory } = options
  const tryToOwn = Effect.suspend(() => (defers() ? Effect.undefined : openAsOwner(options, wasGuest)))
  const first = yield* tryToOwn
  if (first !== undefined) return first

  const { connectToOwner } = yield* Effect.promise(() => import("../guest/connectToOwner.ts"))
  const refuse = (why: string, cause?: unknown) =>
    cannotOpen(directory, `another process has this directory open, and ${why}`, cause)
  const deadline = yield* Effect.forkChild(
    Effect.andThen(waitBesideUpgrade(directory, waitMs), noAnswer(directory, waitMs))
  )
  const inTime = <A, R>(effect: Effect.Effect<A, KvError, R>) => Effect.raceFirst(effect, Fiber.join(deadline))
  return yield* Effect.gen(function* () {
    for (;;) {
      const found = yield* inTime(keptIfDefined(connectToOwner(directory, inFlight)))
      if (found !== undefined) return { role: "guest", ...found } as const
      const whyNot = yield* Effect.try({
        try: () => requestConnection(directory),
        catch: (cause) => refuse(`it cannot be asked to share it: ${cause}`, cause)
      })
      if (whyNot !== undefined) {
        return yield* refuse(`cannot share it: ${whyNot}. Use a local file system that has sockets, or a cluster`)
      }
      yield* inTime(Effect.sleep(retryMs * (1 + (yield* Random.next))))
      const owned = yield* tryToOwn
      if (owned !== undefined) return owned
    }
  }).pipe(
    // Remove the connect request; other waiting guests create it again. If the file cannot be removed, the owner only
    // listens needlessly for a moment.
    Effect.ensuring(
      Effect.andThen(Fiber.interrupt(deadline), Effect.ignore(Effect.try(() => removeConnectRequest(directory))))
    )
  )
})
