/**
 * Under load and faults, one store joins late, one is drained and removed, and one fails for good. The removed store tries to
 * join again, and must be rejected. At the end all regions must have all their replicas on the remaining stores.
 */

import type { SimStore } from "@reefkv/sim"
import { Rng } from "@reefkv/sim"
import { Effect } from "effect"
import type { Run } from "../Run.ts"
import type { Workload } from "../Workload.ts"
import type { FaultName } from "./faults.ts"
import { drawOptions, type RunOptions } from "./options.ts"
import { beginTrouble } from "./trouble.ts"

const storeCount = 5
const joinMaxMs = 20_000
/** The time limit of a drain. A drain moves all replicas of a store, a few at a time, and faults interrupt it. */
const drainMaxMs = 90_000
const refusalMaxMs = 20_000
const askEveryMs = 300

/**
 * The faults of this workload. Disk failures are left out, because they end processes, and the workload is about the
 * states of stores.
 */
const faults: ReadonlyArray<FaultName> = [
  "kill",
  "killAtWrite",
  "restart",
  "pause",
  "partition",
  "oneWay",
  "slowLink",
  "clockJump",
  "schedulerKill",
  "schedulerRestart",
  "schedulerCut"
]

const draw = (seed: number): RunOptions => {
  const drawn = drawOptions(seed)
  const rng = new Rng(`lifecycle options ${seed}`)
  return {
    ...drawn,
    stores: storeCount,
    clients: 2,
    keys: rng.pick([6, 12]),
    faults: faults.filter(() => rng.chance(0.5)).map((name) => [name, 0.2 + rng.double()] as const),
    faultEveryMs: rng.pick([400, 800, 2_000]),
    admin: [
      ["split", 1],
      ["transferLeader", 1],
      ["compactLog", 1],
      ["allocId", 1]
    ],
    adminEveryMs: rng.pick([300, 1_000]),
    thinkMs: rng.pick([20, 60]),
    scheduler: {
      ...drawn.scheduler,
      maxReplicas: 3,
      maxStoreDownMs: rng.pick([2_000, 4_000]),
      // Set these timeouts to only three heartbeats. The scheduler waits for this time after each start, and may
      // restart every second.
      storeDisconnectedMs: 600,
      storeUnhealthyMs: 600,
      regionOperatorTimeoutMs: 4_000
    }
  }
}

export const lifecycle: Workload = {
  name: "lifecycle",
  what: "a store joins, one is drained, one fails for good, under load and faults",
  options: draw,
  play: (run) => {
    const { cluster, rng, world } = run
    const [late, ...first] = rng.shuffle(cluster.stores) as [SimStore, ...Array<SimStore>]
    const [leaving, dying] = first as [SimStore, SimStore, ...Array<SimStore>]
    late.wanted = false
    run.start()
    const load = beginTrouble(run)
    run.forMs(rng.between(0, 1_000))

    world.log(`${late.host.name} joins`)
    late.wanted = true
    late.start()
    // Drain one store and kill another store in random order, sometimes before the late store has joined.
    const tasks = rng.shuffle([() => drain(run, leaving), () => bury(run, dying)])
    if (rng.chance(0.5)) run.until("the late store has joined", () => notJoined(late), joinMaxMs)
    for (const task of tasks) task()
    run.until("the late store has joined", () => notJoined(late), joinMaxMs)
    load.stop()
  }
}

const notJoined = (store: SimStore): string | undefined => (store.storeId === 0 ? "it has no id" : undefined)

/** Removes the store and waits until it is a tombstone. Then starts it again: the scheduler must reject it. */
export const drain = (run: Run, store: SimStore): void => {
  const { cluster, rng, world } = run
  const { storeId } = store
  world.log(`${store.host.name} is drained`)
  store.leaving = true
  let going = true
  // Repeat the request, because the scheduler may be down, or may reject the removal while too few stores have joined.
  world.repeat(
    () => (going ? askEveryMs : undefined),
    () => {
      cluster.scheduler.ask((service) => service.removeStore(storeId, { force: false }))
      cluster.scheduler.ask((service) =>
        Effect.map(service.stores, (stores) => {
          for (const { store: one } of stores) cluster.storeStates.onState(one.id, one.state)
        })
      )
    }
  )
  run.until(
    `${store.host.name} is a tombstone`,
    () => (cluster.storeStates.isTombstone(storeId) ? undefined : `store ${storeId} still has replicas`),
    drainMaxMs
  )
  going = false
  if (rng.chance(0.5)) run.forMs(rng.between(0, 1_000))
  if (store.host.phase !== "down") store.kill(rng.chance(0.5))
  const before = store.comebacksRefused
  store.start()
  run.until(
    `the start of ${store.host.name} is rejected`,
    () => {
      // Start the store again, because a fault may have ended its process before it contacted the scheduler.
      store.start()
      return store.comebacksRefused > before ? undefined : "the scheduler has not rejected it"
    },
    refusalMaxMs
  )
  store.wanted = false
  if (store.host.phase !== "down") store.kill(true)
}

/** Kills the store for good. The scheduler must replace its replicas on other stores. */
const bury = (run: Run, store: SimStore): void => {
  const { cluster, rng, world } = run
  const { storeId } = store
  world.log(`${store.host.name} fails for good`)
  store.wanted = false
  if (store.host.phase !== "down") store.kill(true)
  run.until(
    `the replicas of ${store.host.name} are replaced`,
    () => {
      const held = cluster.knownRegions().find(({ peers }) => peers.some((peer) => peer.storeId === storeId))
      return held === undefined ? undefined : `region ${held.id} still has a peer on store ${storeId}`
    },
    drainMaxMs
  )
  if (rng.chance(0.5)) {
    cluster.scheduler.ask((service) => service.removeStore(storeId, { force: rng.chance(0.5) }))
    run.forMs(rng.between(0, 500))
  }
}
