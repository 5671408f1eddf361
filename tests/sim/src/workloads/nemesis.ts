/**
 * The fault injector. It starts random faults and ends each fault after its duration. All remaining faults end when the
 * final checks begin.
 */
import type { Cluster, LateRequests, Rng } from "@reefkv/sim"
import { type End, type Fault, faults } from "./faults.ts"
import { groupFaults } from "./group/faults.ts"
import type { GroupTrouble, RunOptions } from "./options.ts"

export class Nemesis {
  /** Number of faults so far. */
  faults = 0
  /** Undefined in a run without late requests. */
  readonly late: LateRequests | undefined
  private isOver = false
  private readonly ends = new Set<End>()
  private readonly cluster: Cluster
  private readonly weights: RunOptions["faults"]
  private readonly rng: Rng

  constructor(cluster: Cluster, weights: RunOptions["faults"], late?: LateRequests) {
    this.late = late
    this.cluster = cluster
    this.weights = weights
    this.rng = cluster.world.rng("nemesis")
  }

  act(): void {
    const { cluster, rng, weights } = this
    if (this.isOver || weights.length === 0) return
    this.faults++
    const name = rng.weighted(weights)
    cluster.world.log(`nemesis ${name}`)
    this.begin(faults[name])
  }

  /**
   * Starts a random fault of the scheduler group. This is separate from `act`, so that the group's faults do not make
   * the stores' faults less frequent.
   */
  actOnGroup(weights: GroupTrouble["faults"]): void {
    if (this.isOver || weights.length === 0) return
    this.faults++
    const name = this.rng.weighted(weights)
    this.cluster.world.log(`nemesis ${name}`)
    this.begin(groupFaults[name])
  }

  begin({ begin, lastsMs }: Fault): void {
    const { cluster, rng } = this
    const stop = begin(cluster, rng)
    const end = (): void => {
      if (this.ends.delete(end)) stop()
    }
    this.ends.add(end)
    cluster.world.after(rng.between(...lastsMs), undefined, end)
  }

  /** Ends all faults, starts no more, and starts all hosts that are down. */
  calm(): void {
    const { world, network, scheduler, stores } = this.cluster
    this.isOver = true
    world.log("calm")
    this.late?.end()
    for (const end of this.ends) end()
    Object.assign(network.faults, { loss: 0, duplication: 0, long: 0 })
    const start = (): void => {
      scheduler.start()
      for (const store of stores) store.start()
    }
    start()
    // Keep restarting hosts, because a process may still be stopping, or may exit later because of an earlier disk
    // failure.
    world.repeat(() => 100, start)
  }
}
