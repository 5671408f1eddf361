/**
 * A simulated cluster that a person plays with. Time moves only in `advance`; whatever is done happens between two calls of it, at a
 * whole millisecond. So the seed, the number of stores and the list of what was done give the same cluster again.
 */
import { type Cluster, guarded, Cluster as SimCluster, type SimStore, Trace, World } from "@reefkv/sim"
import { messageOf } from "@reefkv/wire"
import { labOptions } from "./labOptions.ts"
import { Observer } from "./Observer.ts"
import { People } from "./People.ts"
import type { Deed, Frame, Recipe } from "./protocol.ts"

/** The first stores start when the scheduler answers, one after the other. With equal latencies they get the ids 1, 2, 3, … */
const firstStartMs = 30
const startGapMs = 2
const startLatencyMs = 1
const equalLatenciesMs = 100
/** Added to each message of a slow store, and to each call of its disk. */
const slowNetworkMs = 120
const slowDiskMs = 60

export class Lab {
  readonly cluster: Cluster
  readonly people: People
  readonly deeds: Array<Deed> = []
  readonly observer: Observer
  /** The rule that was broken. Nothing happens afterwards. */
  violation: string | undefined
  private readonly trace = new Trace(0)
  private readonly cut = new Set<SimStore>()
  private readonly slow = new Set<SimStore>()

  constructor({ seed, stores }: Pick<Recipe, "seed" | "stores">) {
    const options = labOptions(seed)
    const world = new World({
      seed,
      trace: this.trace,
      preemption: options.preemption,
      budget: Number.POSITIVE_INFINITY
    })
    this.cluster = new SimCluster(world, options)
    this.observer = new Observer(this.cluster, (store) => ({
      isCut: this.cut.has(store),
      isSlow: this.slow.has(store)
    }))
    this.people = new People(this.cluster, this.observer)
    // Its rules are those of clusters with enough stores. A person can also move the only replica of a region to a new store, which
    // then has two voters for a moment.
    this.cluster.checkers.splice(this.cluster.checkers.indexOf(this.cluster.operators), 1)
    this.cluster.regions.mayBeDamaged = (storeId) => this.cluster.storeOf(storeId)?.disk.hasRotted === true
    const first = this.cluster.stores.slice(0, stores)
    for (const store of this.cluster.stores) store.wanted = false
    guarded(() => {
      this.cluster.start()
      const { faults } = this.cluster.network
      const { latencyMaxMs, latencyMinMs } = faults
      Object.assign(faults, { latencyMinMs: startLatencyMs, latencyMaxMs: startLatencyMs })
      world.after(equalLatenciesMs, undefined, () => Object.assign(faults, { latencyMinMs, latencyMaxMs }))
      first.forEach((store, i) => {
        world.after(firstStartMs + i * startGapMs, undefined, () => this.startStore(store))
      })
    })
  }

  get nowMs(): number {
    return this.cluster.world.nowMs
  }
  get hash(): string {
    return this.trace.hash()
  }

  /** Ends earlier, at the next whole millisecond, when `isDone` returns true. */
  advance(untilMs: number, isDone?: () => boolean): void {
    if (this.violation !== undefined) return
    try {
      guarded(() => {
        const { world } = this.cluster
        if (world.run(untilMs, isDone) === "done") world.run(Math.ceil(world.nowMs))
      })
    } catch (error) {
      this.violation = messageOf(error)
      this.observer.say(
        "error",
        `An invariant is violated, so the cluster stops here. The link to this page reproduces the violation. ${this.violation}`
      )
    }
  }

  /** Remembers the command, unless `carryOut` refuses it by an error: then this returns false. */
  do(command: string, carryOut: () => void): boolean {
    this.observer.say("command", command)
    try {
      guarded(carryOut)
      this.deeds.push({ atMs: this.nowMs, command })
      return true
    } catch (error) {
      this.observer.say("error", messageOf(error))
      return false
    }
  }

  frame(): Frame {
    return this.observer.frame()
  }

  startStore(store: SimStore): void {
    store.wanted = true
    store.start()
  }
  /** Cuts the store off from the other stores and the scheduler. Clients still reach it. */
  setCut(store: SimStore, isCut: boolean): void {
    if (isCut) this.cut.add(store)
    else this.cut.delete(store)
    this.changeNetwork()
  }
  setSlow(store: SimStore, isSlow: boolean): void {
    if (isSlow) this.slow.add(store)
    else this.slow.delete(store)
    store.disk.stallLogMs = isSlow ? slowDiskMs : 0
    store.disk.stallDataMs = isSlow ? slowDiskMs : 0
    this.changeNetwork()
  }

  isCut(store: SimStore): boolean {
    return this.cut.has(store)
  }

  private changeNetwork(): void {
    const { network, scheduler, stores } = this.cluster
    network.heal()
    for (const store of this.cut) {
      const others = stores.filter((one) => one !== store).map(({ host }) => host)
      network.partition([[store.host], [scheduler.host, ...others]])
    }
    for (const { host } of this.slow) {
      for (const other of [scheduler.host, this.people.host, ...stores.map((one) => one.host)]) {
        if (other === host) continue
        network.slowDown(host, other, slowNetworkMs)
        network.slowDown(other, host, slowNetworkMs)
      }
    }
  }
}
