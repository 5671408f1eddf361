/**
 * The loss of the only scheduler's data, and the guide's steps for it. Some good stores join the new scheduler late, and
 * an impatient administrator runs the recovery before they have.
 */
import { carryOutRecovery, dryRun } from "@reefkv/ctl"
import { SimScheduler, type SimStore } from "@reefkv/sim"
import { metapb } from "@reefkv/wire"
import { Effect, Result } from "effect"
import type { Steps } from "../scenarios/steps.ts"
import { runCommand } from "./runCommand.ts"
import { simAccess } from "./simAccess.ts"

/** The time in which the regions that still have a quorum elect a leader, and report to the new scheduler. */
const reportMs = 3_000

/** The command must change nothing if a replica lists a late store, or if it would recreate keys that one may have. */
const recoverTooEarly = (s: Steps, dead: ReadonlyArray<SimStore>, late: ReadonlyArray<SimStore>): void => {
  const access = simAccess(s)
  const ids = dead.map(({ storeId }) => storeId)
  const members = s.cluster.runningStores.flatMap(({ running }) =>
    running!.router.regions().flatMap(({ region }) => region.peers)
  )
  const listed = late.filter(({ storeId }) => members.some((peer) => peer.storeId === storeId))
  // Nothing tells the command of a store that no replica lists. It can only refuse to recreate keys.
  if (listed.length === 0 && runCommand(s, dryRun(access, ids, true)).lost.length === 0) return
  s.run.count(listed.length > 0 ? "refusedForLateStores" : "refusedToRecreate")
  let isEarly = true
  s.onEvent((event) => {
    if (isEarly && event.type === "ConfChangeApplied" && event.summary.endsWith("are given up"))
      s.world.fail(`region ${event.regionId} was forced before all stores had joined`)
  })
  const options = { ids, createsEmpty: true, discardsStranded: true, confirmsStores: listed.length > 0 }
  const result = runCommand(s, Effect.result(carryOutRecovery(access, options)))
  isEarly = false
  const refusal = Result.isFailure(result) ? result.failure.message : "success"
  s.assert(
    refusal.includes(listed.length > 0 ? "not joined this scheduler" : "--confirm-stores"),
    `the command was not refused before all stores had joined: ${refusal}`
  )
  const known = s.scheduler("the scheduler's stores", (service) => service.stores)
  s.assert(
    known.every(({ store }) => store.state !== metapb.StoreState.Tombstone),
    "a refused command has removed a store"
  )
}

/** Returns the stores to name as failed. They include those removed earlier, because their tombstones are lost. */
export const loseScheduler = (s: Steps): ReadonlyArray<SimStore> => {
  const { scheduler } = s.cluster
  if (!(scheduler instanceof SimScheduler)) throw s.world.fail("only a single scheduler can lose its data")
  s.run.count("lostSchedulers")
  const dead = s.stores.filter(({ leaving }) => leaving)
  const good = s.rng.shuffle(s.stores.filter(({ wanted }) => wanted))
  for (const store of good) s.kill(store, false)
  s.cluster.storeStates.forget()
  scheduler.startWithoutData()
  s.until("the new scheduler is up", () => scheduler.service !== undefined)
  s.haltScheduling(true)
  const late = good.splice(s.rng.between(1, good.length))
  for (const store of good) s.start(store)
  s.forMs(reportMs)
  if (late.length > 0) recoverTooEarly(s, dead, late)
  for (const store of late) s.start(store)
  s.forMs(reportMs)
  return dead
}

/** A store that was named as failed returns with its old data. The scheduler must turn it away before it runs. */
export const bringBack = (s: Steps, store: SimStore): void => {
  const before = store.comebacksRefused
  store.wanted = true
  store.start()
  s.until(`${store.host.name} is refused`, () => {
    s.assert(store.running === undefined, `${store.host.name} runs again, although it was named as failed`)
    return store.comebacksRefused > before
  })
  store.wanted = false
  s.run.count("refusedComebacks")
}
