/** One region on three stores in the simulator's world. The first store has real files, and the others stay in memory. */
import { cpSync } from "node:fs"
import { join } from "node:path"
import { isDeepStrictEqual } from "node:util"
import { Engine, RaftLog } from "@reefkv/engine"
import { Cause, Context, Effect, Exit, Layer, Scheduler, Scope } from "effect"
import type { AdminRequest, RegionStatus, StoreEvent, WriteCommand } from "../../../../packages/core/src/index.ts"
import type { Cluster, SimStore } from "../../../../packages/sim/src/index.ts"
import { inCheckout } from "../product.ts"
import { type EngineName, type Limits, setLimits, storeLayer } from "./engines.ts"
import { afterFirstCheckMs, type Findings, noFindings, patienceMs, type Subject } from "./Subject.ts"
import { threadsAsleep } from "./time.ts"

const sim: typeof import("../../../../packages/sim/src/index.ts") = await import(inCheckout("sim/src/index.ts"))
const { defaultStoreConfig } = await import(inCheckout("core/src/index.ts"))

const pollMs = 5
const everything = { start: new Uint8Array(), end: new Uint8Array(), limit: 1_000 }
const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString()

/** The stopped cluster from which the cases of an engine start. */
const samples = new Map<EngineName, Replicas>()

export class Replicas implements Subject {
  readonly reports: Array<string> = []
  readonly events: Array<StoreEvent> = []
  readonly stores: ReadonlyArray<SimStore>
  /** The store with real files. */
  readonly first: SimStore
  private readonly cluster: Cluster
  private model = new Map<string, string>()
  private root = ""
  private files: Scope.Closeable | undefined
  /** Opening and closing files waits for the real event loop. The world stands still meanwhile. */
  private realWork: Promise<unknown> | undefined

  private constructor(engine: EngineName, scrubIntervalMs: number) {
    // Fixed seed: the name of a case must always mean the same call.
    const seed = 1
    const world = new sim.World({ seed, trace: new sim.Trace(), preemption: 0, budget: 5_000_000 })
    this.cluster = new sim.Cluster(world, {
      seed,
      stores: 3,
      hasProductionTimes: true,
      network: { latencyMinMs: 1, latencyMaxMs: 1, loss: 0, duplication: 0, long: 0, longMs: 0, reorder: false },
      disk: { syncMaxMs: 0, writeMaxMs: 0 },
      clockDrift: 0,
      store: {
        ...defaultStoreConfig,
        regionHeartbeatIntervalMs: 500,
        // The simulated network does not tell the receiver that a stream has broken.
        snapshotTimeoutMs: 2_000,
        logGcThreshold: 10_000,
        consistencyCheckIntervalMs: 0,
        scrubIntervalMs
      },
      scheduler: { patrolIntervalMs: 200, schedulers: [] }
    })
    this.cluster.checkers.splice(0, Number.POSITIVE_INFINITY, {
      onStoreEvent: (event) => {
        this.events.push(event)
        if (event.type === "PeerDamaged") this.reports.push(event.message)
        if (event.type === "ReplicasDiffer") this.reports.push(event.hashes)
      }
    })
    this.stores = this.cluster.stores
    this.first = this.stores[0]!
    this.first.onEnd = (cause) => {
      this.reports.push(`the store has stopped: ${Cause.squash(cause).message}`)
      this.first.kill(false)
    }
    this.first.disk.open = (host) =>
      Effect.gen({ self: this }, function* () {
        yield* Effect.addFinalizer(() => this.inRealTime(this.closeFiles))
        this.files = Scope.makeUnsafe()
        const build = Layer.buildWithScope(storeLayer(engine, join(this.root, "store")), this.files)
        const context = yield* this.inRealTime(
          Effect.provideContext(build, Context.omit(Scheduler.Scheduler)(host.context))
        )
        const files = { engine: Context.get(context, Engine), raftLog: Context.get(context, RaftLog) }
        return { ...files, reliable: files }
      })
  }

  /** Returns a cluster whose first store leads, has all rows in its files, and has finished the check after its start. */
  static async from(root: string, engine: EngineName, { limits = {} as Limits, scrubIntervalMs = 0 } = {}) {
    if (!samples.has(engine)) samples.set(engine, await Replicas.sample(join(root, `../../${engine}-replica`), engine))
    const sample = samples.get(engine)!
    setLimits(limits)
    const replicas = Object.assign(new Replicas(engine, scrubIntervalMs), { root, model: new Map(sample.model) })
    cpSync(sample.root, root, { recursive: true })
    for (const [i, { disk }] of replicas.processes.entries()) disk.putBack(sample.processes[i]!.disk.disk.fork())
    replicas.cluster.startProcesses()
    await replicas.leadOn(replicas.first)
    await replicas.until(() => replicas.cluster.world.nowMs > afterFirstCheckMs, afterFirstCheckMs)
    await threadsAsleep()
    return replicas
  }

  private static async sample(root: string, engine: EngineName): Promise<Replicas> {
    setLimits()
    const sample = Object.assign(new Replicas(engine, 0), { root })
    sample.cluster.startProcesses()
    await sample.leadOn(sample.first)
    await sample.writeRound(0)
    await sample.expect("the replication", () => sample.isWhole())
    // RocksDB merges its first file in the next run, which must not be that of a case.
    await sample.stop()
    await sample.start(root)
    await sample.leadOn(sample.first)
    await sample.write()
    await sample.until(() => false, 2 * afterFirstCheckMs)
    await threadsAsleep()
    for (const process of sample.processes) process.stop(() => {})
    await sample.expect("the stop", () => sample.processes.every(({ host }) => host.phase === "down"))
    return sample
  }

  private get processes() {
    return [...this.stores, ...this.cluster.scheduler.processes]
  }

  private readonly closeFiles = Effect.suspend(() => (this.files ? Scope.close(this.files, Exit.void) : Effect.void))

  private inRealTime<A, E>(work: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.callback((resume) => {
      this.realWork = Effect.runPromiseExit(work).then(async (exit) => {
        await threadsAsleep()
        this.realWork = undefined
        resume(exit)
      })
    })
  }

  async until(condition: () => boolean, ms: number): Promise<boolean> {
    const { world } = this.cluster
    for (const endMs = world.nowMs + ms; ; await this.realWork) {
      // Asking after each event would take longer than the events.
      while (this.realWork === undefined && world.nowMs < endMs && !condition())
        world.run(Math.min(endMs, world.nowMs + pollMs), () => this.realWork !== undefined)
      if (this.realWork === undefined) return condition()
    }
  }

  private async expect(what: string, condition: () => boolean): Promise<void> {
    if (!(await this.until(condition, patienceMs))) throw new Error(`waited in vain for ${what}`)
  }

  replicaOn({ running }: SimStore): RegionStatus | undefined {
    return running?.handle.phase === "running" ? running.router.regions()[0] : undefined
  }
  private leader(): SimStore | undefined {
    return this.stores.find((store) => this.replicaOn(store)?.role === "leader")
  }

  /** True if all three stores vote, and have applied all entries. */
  isWhole(): boolean {
    const leader = this.leader()
    if (leader === undefined) return false
    const { lastIndex, region } = this.replicaOn(leader)!
    const voters = region.peers.filter(({ role }) => role === 0)
    return voters.length === 3 && this.stores.every((store) => this.replicaOn(store)?.appliedIndex === lastIndex)
  }

  /** Like a client, it repeats a request that the region has rejected. */
  private async ask(method: "admin" | "write", body: object): Promise<void> {
    let answer: { readonly _tag: string } | undefined
    for (let tries = 0; tries < 20; tries++) {
      await this.expect("a leader", () => this.leader() !== undefined)
      const { host, running } = this.leader()!
      const { region } = running!.router.regions()[0]!
      const header = { regionId: region.id, epoch: region.regionEpoch, term: 0, deadlineMs: host.monotonicMs() + 5_000 }
      answer = undefined
      running!.router[method]({ header, ...body }, (result) => {
        answer = result
      })
      await this.until(() => answer !== undefined, 6_000)
      if (answer?._tag === "Written" || answer?._tag === "AdminDone") return
      await this.until(() => false, 500)
    }
    throw new Error(`a request was answered with ${JSON.stringify(answer)}`)
  }

  admin(command: AdminRequest["command"]): Promise<void> {
    return this.ask("admin", { command })
  }

  peerOn(store: SimStore) {
    return this.replicaOn(this.leader()!)!.region.peers.find(({ storeId }) => storeId === store.storeId)!
  }

  async leadOn(store: SimStore): Promise<void> {
    await this.expect("three replicas", () => this.isWhole())
    if (this.leader() !== store) await this.admin({ type: "transferLeader", peer: this.peerOn(store) })
    await this.expect("the new leader", () => this.leader() === store && this.isWhole())
  }

  private async put(rows: ReadonlyArray<readonly [string, string]>): Promise<void> {
    const commands = rows.map(
      ([key, value]): WriteCommand => ({ type: "put", cf: "default", key: Buffer.from(key), value: Buffer.from(value) })
    )
    await this.ask("write", { commands })
    for (const [key, value] of rows) this.model.set(key, value)
  }

  /** Values are short, long, and longer than a page. */
  async writeRound(round: number): Promise<void> {
    for (const [entry, bytes] of [40, 900, 5_000].entries()) {
      const keys = Array.from({ length: bytes > 1_000 ? 1 : 5 }, (_, i) => `row ${entry}/${i}`)
      await this.put(keys.map((key) => [key, `${key} of round ${round}`.padEnd(bytes, "x")]))
    }
  }

  write(): Promise<void> {
    return this.put([["last", `write ${this.events.length}`]])
  }

  get isRunning(): boolean {
    return this.first.host.isUp
  }

  async start(root: string): Promise<void> {
    const { first, reports } = this
    await Effect.runPromise(this.closeFiles)
    this.root = root
    const known = reports.length
    first.start()
    await this.expect("the start", () => first.running?.storage !== undefined || first.host.phase === "down")
    if (first.host.phase === "down") throw new Error(reports.splice(known).join("; "))
  }

  async stop(): Promise<void> {
    this.first.stop(() => {})
    await this.expect("the stop", () => this.first.host.phase === "down")
  }

  /** Reads the rows of each replica. The first store may be wrong after a report, but no other. */
  async inspect(): Promise<Findings> {
    const findings = noFindings()
    await this.until(() => this.isWhole() || this.first.host.phase === "down", patienceMs)
    if (!this.isWhole()) findings.failed.push("the region lacks a replica")
    for (const store of this.stores.filter((one) => this.replicaOn(one) !== undefined)) {
      const rows = new Map<string, string>()
      try {
        store.running!.engine.latest.scan("default", everything, (key, value) => void rows.set(text(key), text(value)))
        if (!isDeepStrictEqual(rows, this.model))
          findings[store === this.first ? "wrong" : "spread"].push(`${store.host.name} has wrong rows`)
      } catch (error) {
        findings.failed.push(`${store.host.name} cannot read its rows: ${error.message}`)
      }
    }
    return findings
  }

  [Symbol.asyncDispose](): Promise<void> {
    return Effect.runPromise(this.closeFiles)
  }
}
