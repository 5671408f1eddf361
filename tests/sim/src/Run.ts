/**
 * The cluster of one run, its faults, and methods for workloads that advance the virtual time until a condition holds. The
 * run fails if a condition does not hold in time, or if a checker finds a violation.
 */

import type { Rng, World } from "@reefkv/sim"
import { Cluster, LateRequests } from "@reefkv/sim"
import { whyLeftOver, whyPending } from "./checkers/Leftovers.ts"
import { leaseChecks } from "./checkers/leases/index.ts"
import { whyOversized } from "./checkers/oversizedRegions.ts"
import { PendingCounts } from "./checkers/PendingCounts.ts"
import { TransactionRecords } from "./checkers/TransactionRecords.ts"
import { untilFinishedOrNamed } from "./checkers/wantedChanges.ts"
import { KvClient, keyName, type Outcome } from "./workloads/KvClient.ts"
import { Nemesis } from "./workloads/nemesis.ts"
import type { RunOptions } from "./workloads/options.ts"
import { whyNotSettled } from "./workloads/settled.ts"

const startMaxMs = 30_000
const lastOperationsMaxMs = 20_000
/** A store waits ten intervals of the split check before it repeats a check, and a split can need another one. */
const lastSplitChecksMax = 25
const lastAnswersMaxMs = 5_000
/**
 * How long the stores' background tasks may take to end. The slowest is the stream of a dropped snapshot, which lasts
 * up to `snapshotTimeoutMs`.
 */
const lastTasksMaxMs = 25_000
/** Interval at which a condition is checked. */
const lookEveryMs = 20

export class Run {
  readonly world: World
  readonly options: RunOptions
  readonly cluster: Cluster
  readonly nemesis: Nemesis
  /** The source of the workload's random choices. */
  readonly rng: Rng
  /** What the workload has counted, for the result of the run. */
  readonly counts: Record<string, number> = {}
  readonly records: TransactionRecords | undefined
  private readonly clients: Array<KvClient> = []

  constructor(world: World, options: RunOptions) {
    this.world = world
    this.options = options
    this.cluster = new Cluster(world, options)
    this.nemesis = new Nemesis(this.cluster, options.faults, this.lateRequests())
    this.records = options.hasLateRequests === true ? new TransactionRecords(this.cluster) : undefined
    this.rng = world.rng("workload")
    if (options.checksLeases === true) this.afterEveryStep(leaseChecks(this.cluster))
  }

  /** Calls `check` after every event and task from now on. */
  afterEveryStep(check: () => void): void {
    const earlier = this.world.afterStep
    this.world.afterStep = () => {
      earlier?.()
      check()
    }
  }

  /** Starts the scheduler and all stores with empty disks, and waits until the first region has its replicas. */
  start(): void {
    const { cluster, world } = this
    const { faults } = cluster.network
    const { loss } = faults
    const lossEndsMs = world.nowMs + (loss > 0 ? startMaxMs : 0)
    cluster.start()
    // Turn packet loss off if the start takes too long. One lost chunk breaks a simulated snapshot, so a long snapshot
    // can fail repeatedly, and progress is only guaranteed without loss.
    const why = (): string | undefined => {
      if (world.nowMs >= lossEndsMs) faults.loss = 0
      return whyNotSettled(cluster)
    }
    this.until("the cluster has started", why, lossEndsMs - world.nowMs + startMaxMs)
    faults.loss = loss
    world.log("started")
  }

  /** A new client for one column family. `finish` waits for its operations. */
  client(name: string, cf = ""): KvClient {
    const client = new KvClient(this, name, cf)
    this.clients.push(client)
    return client
  }

  /**
   * Advances virtual time until `why` returns undefined. While the condition does not hold, `why` returns the reason.
   * The run fails with that reason after `boundMs`.
   */
  until(what: string, why: () => string | undefined, boundMs = 10_000, everyMs = lookEveryMs): void {
    const { world } = this
    const untilMs = world.nowMs + boundMs
    for (;;) {
      const missing = why()
      if (missing === undefined) return
      if (world.nowMs >= untilMs) throw world.fail(`not within ${boundMs} ms: ${what}: ${missing}`)
      if (world.run(Math.min(untilMs, world.nowMs + everyMs)) === "quiescent") {
        throw world.fail(`there are no more events, but this has not happened: ${what}: ${missing}`)
      }
    }
  }
  forMs(ms: number): void {
    this.world.run(this.world.nowMs + ms)
  }
  /** Calls `begin`, and waits until it calls `done`. */
  wait<A>(what: string, begin: (done: (value: A) => void) => void, boundMs = 10_000): A {
    const box: { value?: { readonly of: A } } = {}
    begin((value) => {
      box.value = { of: value }
    })
    this.until(what, () => (box.value === undefined ? "no answer yet" : undefined), boundMs)
    return box.value!.of
  }
  /**
   * Waits until no earlier request of a client can change data any more. A request whose client has timed out can still
   * be in the network, in a mailbox, in a lock's queue or in a log. This method waits until all frames have arrived, and
   * all requests are answered or lost with their process. A write is then either in the logs of all future leaders, or
   * will never be applied.
   */
  untilRequestsEnd(): void {
    const { cluster, options } = this
    this.nemesis.late?.stop()
    this.forMs(options.network.latencyMaxMs + options.network.longMs + 1)
    this.until("all requests of clients are answered", () => {
      const busy = cluster.stores.find(({ running }) => (running?.answers.open ?? 0) > 0)
      return busy === undefined ? undefined : `${busy.host.name} has ${busy.running!.answers.open} open requests`
    })
  }
  count(name: string): void {
    this.counts[name] = (this.counts[name] ?? 0) + 1
  }
  /** Fails the run with `otherwise` if the condition does not hold. */
  assert(holds: boolean, otherwise: string): asserts holds {
    if (!holds) throw this.world.fail(otherwise)
  }

  /** Ends all faults, waits until the cluster has settled, reads and writes every key, and runs the final checks. */
  finish(): void {
    const { cluster, world, options, nemesis } = this
    nemesis.calm()
    cluster.wires.end()
    cluster.network.hand = undefined
    cluster.network.release()
    this.until(
      "the cluster is at rest",
      () => (this.clients.some(({ busy }) => busy) ? "an operation of a client has not ended" : whyNotSettled(cluster)),
      options.settleMs
    )
    world.log("settled")
    this.askAllClients()
    this.touchAllKeys()
    this.until(
      "the cluster is at rest again, nothing is left behind, and no region is too large",
      () => whyNotSettled(cluster) ?? whyLeftOver(cluster.stores) ?? whyOversized(cluster),
      lastOperationsMaxMs + lastSplitChecksMax * options.store.splitCheckIntervalMs
    )
    untilFinishedOrNamed(this)
    // Requests that a workload sent directly to a store can still wait for their deadline.
    this.until(
      "every request is answered",
      () => {
        const waiting = cluster.stores.find(({ running }) => (running?.answers.open ?? 0) > 0)
        return waiting === undefined
          ? undefined
          : `${waiting.host.name} has ${waiting.running!.answers.open} unanswered requests`
      },
      lastAnswersMaxMs
    )
    const counts = new PendingCounts()
    let pending = cluster.stores
    // Check each store separately and every millisecond, because the counts may be 0 only briefly. Consistency checks
    // keep filling the logs, so a store gets its next log truncation a few milliseconds after it has handed over the
    // previous truncation.
    this.until(
      "all pending counts of the stores return to 0",
      () => {
        const whys = pending.map((store) => whyPending([store], counts))
        pending = pending.filter((_, i) => whys[i] !== undefined)
        return whys.find((why) => why !== undefined)
      },
      lastTasksMaxMs,
      1
    )
    cluster.probe()
    this.records?.check()
    for (const { running } of cluster.stores) {
      running?.handle.invariants()
      running?.observed.check(cluster.world)
    }
    cluster.history.check(world)
    if (world.violation !== undefined) throw world.violation
  }

  private lateRequests(): LateRequests | undefined {
    if (this.options.hasLateRequests !== true) return undefined
    return new LateRequests(this.cluster, {
      mayHit: () => true,
      onEvent: (event, host, text) => {
        this.count(event)
        this.world.log(`${host.name}: ${text}`)
      }
    })
  }

  /** Checks that each client can read a key, even though its region cache dates from before the cluster settled. */
  private askAllClients(): void {
    const { clients, cluster, options, rng, world } = this
    let asked = clients.length
    for (const client of clients) {
      const key = keyName(rng.below(options.keys))
      const ended = ({ type }: Outcome): void => {
        if (type !== "found") world.fail(`${client.name} cannot read ${key}: ${type}`)
        asked--
      }
      world.after(0, cluster.clients, () => client.get(key, ended))
    }
    this.until(
      "every client has read a key",
      () => (asked > 0 ? `${asked} reads have not ended` : undefined),
      lastOperationsMaxMs
    )
  }

  private touchAllKeys(): void {
    const { cluster, options, world } = this
    const client = this.client("last")
    let left = options.keys
    const touch = (): void => {
      if (left === 0) return
      const key = keyName(--left)
      const last = (outcome: Outcome): void => {
        if (outcome.type === "given up") world.fail(`${key} cannot be used: the last client gave up`)
        touch()
      }
      client.get(key, () => client.put(key, () => client.get(key, last)))
    }
    world.after(0, cluster.clients, touch)
    this.until(
      "every key is read and written",
      () => (left > 0 || client.busy ? "the last reads and writes have not ended" : undefined),
      lastOperationsMaxMs
    )
  }
}
