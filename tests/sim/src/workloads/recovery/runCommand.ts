/** Runs the code of `ctl unsafe remove-failed-stores` in a simulation. */
import type { CtlError } from "@reefkv/ctl"
import type { SimStore } from "@reefkv/sim"
import { Cause, Effect, Exit } from "effect"
import type { Steps } from "../scenarios/steps.ts"

/** The command gives up after a minute without progress. */
const commandMsMax = 150_000

/** Runs a part of the command on the clients' host. An error of the command fails the run. */
export const runCommand = <A>(s: Steps, command: Effect.Effect<A, CtlError>): A => {
  const { clients } = s.cluster
  const exit = s.run.wait<Exit.Exit<A, CtlError>>(
    "the command ends",
    (done) => s.world.after(0, clients, () => clients.fork(command).addObserver(done)),
    commandMsMax
  )
  if (Exit.isFailure(exit)) throw s.world.fail(`the command failed: ${Cause.pretty(exit.cause)}`)
  return exit.value
}

/** Kills a store permanently. */
export const destroy = (s: Steps, store: SimStore): void => {
  store.leaving = true
  store.wanted = false
  s.kill(store)
}

/** `ctl remove-store --lost`. */
export const removeLost = (s: Steps, { storeId }: SimStore): void =>
  void s.scheduler("a lost store is a tombstone", (service) =>
    Effect.tap(service.removeStore(storeId, { force: true }), () =>
      Effect.map(service.stores, (all) => {
        for (const { store } of all) s.cluster.storeStates.onState(store.id, store.state)
      })
    )
  )
