/**
 * Checks that a temporary fault that destroys no data has no lasting effect. Each workload repeats one kind of
 * disturbance on a cluster with production timeouts, and then checks:
 *
 * - The status becomes healthy, with no intervention except a restart.
 * - No protected call has failed (checkers/Bystanders.ts), and the number of replica moves is within the disturbance's
 *   limit.
 * - Every key can be read and written, a backup has the same values, and the history is linearizable.
 */
import { defaultStoreConfig } from "@reefkv/core"
import { Rng, type SimStore } from "@reefkv/sim"
import { Bystanders } from "../../checkers/Bystanders.ts"
import type { Run } from "../../Run.ts"
import type { Workload } from "../../Workload.ts"
import { stopped } from "../faults.ts"
import { regionPrefixes } from "../health/Load.ts"
import { Status } from "../health/Status.ts"
import type { RunOptions } from "../options.ts"
import { calmOptions } from "../scenarios/calm.ts"
import { Steps } from "../scenarios/steps.ts"
import { Transacting } from "../scenarios/transactions/transacting.ts"
import { whyNotSettled } from "../settled.ts"
import { backUpAndRestore } from "./backUp.ts"
import { Callers, keys, machineOf } from "./Callers.ts"
import { type Disturbance, disturbances } from "./disturbances.ts"

/**
 * How long the status may take to become healthy. It keeps reporting a fault for up to a minute after the fault has
 * ended.
 */
const recoveryMsMax = 90_000
const wellMs = 3_000
/** A wait in which the balancer runs at least once. Its interval is at most five seconds. */
const balancedMs = 6_000
/** A wait in which each region sends a heartbeat, from which the balancer learns the region's size. */
const measuredMs = 1.5 * defaultStoreConfig.regionHeartbeatIntervalMs
/** The interval at which a simulated supervisor restarts processes that have exited. */
const superviseEveryMs = 1_000
const lookEveryMs = 250

const draw = (seed: number, disturbance: Disturbance): RunOptions => {
  const rng = new Rng(`disturbed options ${seed}`)
  const stores = rng.pick(disturbance.stores)
  const hasGroup = rng.chance(0.3) && disturbance.hasLoneScheduler !== true
  return {
    ...calmOptions(seed, { stores, network: { duplication: 0, reorder: false } }),
    settleMs: 120_000,
    store: { ...defaultStoreConfig, scrubIntervalMs: rng.pick([200, 1_000]) },
    // Disable merges, because they move replicas for reasons unrelated to the disturbance.
    scheduler: { mergeScheduleLimit: 0 },
    group: hasGroup ? { size: 3, spares: 0, sharesMachines: true, member: {} } : undefined,
    hasProductionTimes: true,
    apiVersion: "DUAL",
    disk: { syncMaxMs: rng.pick([1, 4]), writeMaxMs: 1, hasDigests: true },
    clockDrift: 0.0001
  }
}

class Plot {
  private readonly run: Run
  private readonly disturbance: Disturbance
  private readonly status: Status
  private readonly steps: Steps

  constructor(run: Run, disturbance: Disturbance) {
    this.run = run
    this.disturbance = disturbance
    this.status = new Status(run)
    this.steps = new Steps(run)
  }

  play(): void {
    const { disturbance, run } = this
    const { cluster, rng, world } = run
    const victims = rng.shuffle(cluster.stores).slice(0, rng.pick(disturbance.victims))
    const { hasLargeRows = false } = disturbance
    const callers = this.start(hasLargeRows)
    const bystanders = new Bystanders(victims.map(machineOf), { excusesElections: false })
    callers.start(bystanders, hasLargeRows)
    world.repeat(
      () => superviseEveryMs,
      () => {
        for (const victim of victims) victim.start()
      }
    )

    const repeats = rng.between(...disturbance.repeats)
    const { begin, lastsMs } = disturbance.fault({ victims, callers })
    for (let i = 1; i <= repeats; i++) {
      run.forMs(rng.between(...disturbance.pauseMs))
      world.log(`disturbance ${i} of ${repeats} begins on [${victims.map(({ host }) => host.name)}]`)
      run.count("disturbances")
      const end = begin(cluster, rng)
      run.forMs(rng.between(...lastsMs))
      world.log("the disturbance ends")
      end()
    }
    this.recover(victims)
    callers.stop()
    this.judge(bystanders, disturbance.movesMax(repeats) * regionPrefixes.length * victims.length)

    // Sometimes restart the victims, because wrongly persisted state only shows after a store's next start.
    if (rng.chance(0.5)) this.restart(victims)
    this.checkData(callers)
    run.until("the status is healthy at the end", () => this.whyNotWell(), recoveryMsMax, lookEveryMs)
    const processes = [...victims, ...cluster.scheduler.processes]
    run.counts["failedReads"] = processes.reduce((sum, { disk }) => sum + disk.readErrors.failed, 0)
    run.counts["exits"] = victims.reduce((sum, { diskFailures }) => sum + diskFailures, 0)
  }

  private start(hasLargeRows: boolean): Callers {
    const { run, steps } = this
    run.start()
    for (const prefix of regionPrefixes.slice(1)) new Transacting(steps).split(prefix)
    const callers = new Callers(run, steps)
    callers.writeAll()
    if (hasLargeRows) {
      callers.writeLargeRows()
      run.forMs(measuredMs)
    }
    const why = () => this.whyNotWell() ?? whyNotSettled(run.cluster)
    let before: number
    do {
      before = run.cluster.regions.confChanges
      run.forMs(balancedMs)
      run.until("the cluster is healthy before the disturbance", why, recoveryMsMax)
    } while (run.cluster.regions.confChanges !== before)
    return callers
  }

  private recover(victims: ReadonlyArray<SimStore>): void {
    const { disturbance, run } = this
    const endedMs = run.world.nowMs
    const why = () => this.whyNotWell(endedMs)
    if (disturbance.mayNeedRestart === true) {
      while (why() !== undefined && run.world.nowMs < endedMs + recoveryMsMax / 3) run.forMs(lookEveryMs)
      if (why() !== undefined) {
        run.count("restartsNeeded")
        this.restart(victims)
      }
    }
    run.until("the status is healthy after the disturbance", why, recoveryMsMax, lookEveryMs)
  }

  private restart(stores: ReadonlyArray<SimStore>): void {
    for (const store of stores) {
      const { generation } = store.host
      this.run.world.log(`${store.host.name} is restarted`)
      stopped(this.run.cluster, store)()
      const isBack = () => store.host.generation !== generation && store.running?.handle.phase === "running"
      this.run.until(
        `${store.host.name} has restarted`,
        () => (isBack() ? undefined : "it does not run"),
        recoveryMsMax
      )
    }
  }

  private whyNotWell(sinceMs = 0): string | undefined {
    const { run, status } = this
    return Math.min(status.wellForMs, run.world.nowMs - sinceMs) >= wellMs ? undefined : status.text
  }

  private judge(bystanders: Bystanders, movesMax: number): void {
    const { excusedErrors, harmed, moves, protectedCalls } = bystanders.verdict()
    Object.assign(this.run.counts, { protectedCalls, excusedErrors, moves })
    this.run.assert(harmed.length === 0, `${harmed.length} protected calls failed: ${harmed[0]}`)
    this.run.assert(moves <= movesMax, `${moves} replicas were moved or rebuilt, and at most ${movesMax} may be`)
  }

  private checkData(callers: Callers): void {
    callers.readAll()
    callers.writeAll()
    const values = callers.readAll()
    const restored = backUpAndRestore(this.run)
    for (const [i, { kind, name }] of keys.entries()) {
      const found = restored[kind].get(name)
      this.run.assert(found === values[i], `the backup has ${found} under ${name}, and the cluster ${values[i]}`)
    }
    this.run.count("backups")
  }
}

export const disturbedWorkloads: ReadonlyArray<Workload> = Object.entries<Disturbance>(disturbances).map(
  ([name, disturbance]) => ({
    name: `disturbed/${name}`,
    what: `${disturbance.what}: other callers are not harmed, and the cluster recovers`,
    options: (seed) => draw(seed, disturbance),
    play: (run) => new Plot(run, disturbance).play()
  })
)
