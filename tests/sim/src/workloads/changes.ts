/**
 * Blocks cluster changes, such as the removal of a store, with an obstacle. The stores have disks of different sizes,
 * and there are load and faults. While the obstacle lasts, the cluster's status must report the change as stalled.
 * Afterwards the change must finish and disappear from the status.
 */
import type { SimStore } from "@reefkv/sim"
import { Rng } from "@reefkv/sim"
import { untilFinishedOrNamed } from "../checkers/wantedChanges.ts"
import type { Run } from "../Run.ts"
import type { Workload } from "../Workload.ts"
import { drain, lifecycle } from "./lifecycle.ts"
import type { RunOptions } from "./options.ts"
import { Steps } from "./scenarios/steps.ts"
import { trouble } from "./trouble.ts"

const kib = 1024
const moveMaxMs = 60_000
/** A wait that is longer than `operatorHistoryMs`, so that the scheduler forgets its earlier moves. */
const restMs = 4_000

const draw = (seed: number): RunOptions => {
  const drawn = lifecycle.options(seed)
  const rng = new Rng(`changes options ${seed}`)
  return {
    ...drawn,
    stores: 4,
    troubleMs: 2_000,
    diskBytes: Array.from({ length: 4 }, () => rng.pick([256, 1_024, 65_536]) * kib),
    scheduler: {
      ...drawn.scheduler,
      maxStoreDownMs: 60_000,
      operatorHistoryMs: 2_000,
      schedulers: ["balance-leader", "balance-region"]
    }
  }
}

const replicasOn = ({ running }: SimStore): number => running?.router.regions().length ?? 0

/**
 * Fills the store's disk with unrelated files up to `usedRatio`, and waits until all replicas have left the store.
 * Returns a function that deletes the files.
 */
const fillDisk = (run: Run, store: SimStore, usedRatio: number): (() => void) => {
  const { disk, host } = store
  run.world.log(`the disk of ${host.name} fills up`)
  run.count("disksFilled")
  disk.otherBytes = Math.ceil((usedRatio - disk.usedRatio) * disk.capacityBytes)
  trouble(run)
  run.nemesis.calm()
  run.until(
    `the replicas have left ${host.name}`,
    () => (store.running !== undefined && replicasOn(store) === 0 ? undefined : `it has ${replicasOn(store)}`),
    moveMaxMs
  )
  return () => {
    disk.otherBytes = 0
  }
}

const beginRemoval = (steps: Steps, store: SimStore): void => {
  store.leaving = true
  steps.scheduler("the removal", (service) => service.removeStore(store.storeId, { force: false }))
}

const mustBeNamed = (run: Run, { storeId }: SimStore): void => {
  const isNamed = untilFinishedOrNamed(run).some(
    ({ kind, storeIds }) => kind === "stalled-change" && storeIds.includes(storeId)
  )
  run.assert(isNamed, `the change of store ${storeId} has finished in spite of its obstacle`)
  run.count("changesHeldUp")
}

const mustBeQuiet = (run: Run, steps: Steps): void => {
  const stalled = () =>
    steps.scheduler("the status", (service) => service.problems).find(({ kind }) => kind === "stalled-change")?.text
  run.until("the status names no stalled change", stalled, moveMaxMs, 250)
}

const fullestOf = (stores: ReadonlyArray<SimStore>): SimStore =>
  stores.reduce((a, b) => (replicasOn(b) > replicasOn(a) ? b : a))

/**
 * Builds a scenario that removes a store while an obstacle blocks the removal. `hinder` creates the obstacle and
 * returns a function that removes it.
 */
const heldUpRemoval =
  (hinder: (run: Run, steps: Steps) => () => void) =>
  (run: Run, steps: Steps): void => {
    trouble(run)
    run.nemesis.calm()
    steps.scheduler("the balancer pauses", (service) => service.disableScheduler("balance-region"))
    run.forMs(restMs)
    const end = hinder(run, steps)
    const leaving = fullestOf(run.cluster.stores)
    beginRemoval(steps, leaving)
    mustBeNamed(run, leaving)
    end()
    drain(run, leaving)
    mustBeQuiet(run, steps)
  }

const plots: Readonly<Record<string, (run: Run, steps: Steps) => void>> = {
  lowSpace: (run: Run, steps) => {
    const store = fullestOf(run.cluster.stores)
    fillDisk(run, store, run.rng.pick([0.92, 0.99, 1]))
    // Lower the disk usage to just below the limit. The empty store now has the lowest balance score, but must not
    // receive replicas that it would have to give away again.
    store.disk.otherBytes += Math.floor((0.8 - store.disk.usedRatio) * store.disk.capacityBytes) - 16
    for (let passedMs = 0; passedMs < restMs; passedMs += 50) {
      run.forMs(50)
      run.assert(replicasOn(store) === 0, `a replica has moved back to ${store.host.name}`)
    }
    mustBeQuiet(run, steps)
  },
  /**
   * Removes a store while another store's disk is too full to take its replicas. In half of the runs the removal never
   * finishes.
   */
  noSpaceForRemoval: (run, steps) => {
    const [full, leaving] = run.rng.shuffle(run.cluster.stores) as [SimStore, SimStore]
    const free = fillDisk(run, full, 0.95)
    beginRemoval(steps, leaving)
    mustBeNamed(run, leaving)
    if (run.rng.chance(0.5)) return
    free()
    drain(run, leaving)
    mustBeQuiet(run, steps)
  },
  brokenSnapshots: heldUpRemoval(({ cluster, rng }) => {
    const fate = rng.pick(["break", "hold"] as const)
    return cluster.wires.gate(() => fate).end
  }),
  pausedRepairs: heldUpRemoval(({ rng }, steps) => {
    const paused = rng.pick([{ haltScheduling: true }, { replicaScheduleLimit: 0 }])
    steps.scheduler("repairs pause", (service) => service.updateConfig(paused))
    return () => {
      steps.scheduler("repairs resume", (service) =>
        service.updateConfig({ haltScheduling: false, replicaScheduleLimit: 64 })
      )
    }
  })
}

export const changes: Workload = {
  name: "changes",
  what: "a disk fills up, or something holds up the removal of a store; each change finishes, or the status names it",
  options: draw,
  play: (run) => {
    const names = Object.keys(plots)
    const name = names[run.options.seed % names.length]!
    run.start()
    run.count(name)
    plots[name]!(run, new Steps(run))
  }
}
