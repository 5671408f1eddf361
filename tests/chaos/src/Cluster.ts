/**
 * A scheduler and three stores as real processes. A proxy in front of each process has the only address that the others
 * know, so that faults can be added to the connections between any two of them. The clients run in the test process,
 * and their connections go through the proxies too.
 *
 * Or three nodes, each a store and a scheduler. A node listens on the address that the others know, so it has no proxy.
 */
import { mkdirSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { flagArgs, type StoreRegion, storeRegions } from "@reefkv/node/testing"
import { Rng } from "@reefkv/sim"
import { mountVolume, unmountVolume } from "./disturb/volumes.ts"
import { Link } from "./Link.ts"
import { freePort, Member } from "./Member.ts"
import { Proxy } from "./Proxy.ts"

export const storeCount = 3
export const schedulerName = "scheduler"
export const clientsName = "clients"
export const elsewhere = "elsewhere"

/**
 * Election timeouts of 1 to 2 s and a lease well below: faults of a few seconds cause elections, a slow machine does
 * not. Regions are small and logs short, so that splits and snapshots are frequent. Replicas are compared by hash all
 * the time.
 */
const storeFlags: Readonly<Record<string, string>> = {
  // Raw requests and transactions.
  "storage.api-version": "v2",
  "raftstore.raft-tick": "100ms",
  "raftstore.heartbeat-ticks": "2",
  "raftstore.election-ticks": "10",
  "raftstore.lease": "800ms",
  "raftstore.split-check-interval": "1s",
  "raftstore.region-heartbeat-interval": "1s",
  "raftstore.store-heartbeat-interval": "1s",
  "raftstore.region-max-size": "768KiB",
  "raftstore.region-split-size": "512KiB",
  "raftstore.log-gc-interval": "500ms",
  "raftstore.log-gc-count-limit": "200",
  "raftstore.log-gc-threshold": "20",
  "raftstore.log-gc-bytes-limit": "64KiB",
  "raftstore.max-inflight-messages": "16",
  "raftstore.snapshot-chunk-size": "32KiB",
  "raftstore.snapshot-timeout": "30s",
  "raftstore.stale-peer-check": "10s",
  "raftstore.consistency-check-interval": "500ms",
  "raftstore.hibernate-after-ticks": "50",
  "raftstore.disk-reserve-size": "1MiB"
}
const schedulerFlags: Readonly<Record<string, string>> = {
  "schedule.store-disconnected": "5s",
  "schedule.leader-operator-timeout": "5s",
  "schedule.prepare-timeout": "5s"
}

export interface ClusterSetup {
  readonly storeFlags: Readonly<Record<string, string>>
  readonly schedulerFlags: Readonly<Record<string, string>>
  /** If true, each store has a small volume of its own. Nodes have none. */
  readonly hasVolumes: boolean
}

const thisCheckout = fileURLToPath(new URL("../../..", import.meta.url))

export const nodeMain = "packages/reefkv/src/cli/reefkv.ts"

/** `apart`: a scheduler and stores. */
export type Layout = "apart" | "nodes"

interface NodePorts {
  readonly port: number
  readonly storePort: number
  readonly statusPort: number
}

const freeNodePorts = (): ReadonlyArray<NodePorts> =>
  Array.from({ length: storeCount }, () => ({ port: freePort(), storePort: freePort(), statusPort: freePort() }))

/** REEFKV_ variables of this process must not change the configuration of the stores and the scheduler. */
const environment = (): Record<string, string> => {
  const kept: Record<string, string> = {}
  for (const [name, value] of Object.entries(process.env)) {
    if (value !== undefined && !name.startsWith("REEFKV_") && name !== "NODE_ENV") kept[name] = value
  }
  return kept
}

export class Cluster {
  readonly directory: string
  private readonly engines: ReadonlyArray<string>
  private readonly checkouts: ReadonlyArray<string>
  /** Undefined among nodes. */
  private readonly scheduler: Member | undefined
  /** The processes with a store. */
  readonly stores: ReadonlyArray<Member>
  readonly links: ReadonlyArray<Link>
  private readonly proxies = new Map<string, Proxy>()
  private readonly setup: ClusterSetup
  private readonly volumes: Array<string> = []
  private readonly nodeAddresses = new Map<string, string>()

  /** `engines` and `checkouts` are those of the stores, the first one also that of the scheduler. `nodePorts` is empty without nodes. */
  private constructor(
    seed: string,
    engines: ReadonlyArray<string>,
    onDeath: (sentence: string) => void,
    nodePorts: ReadonlyArray<NodePorts>,
    checkouts: ReadonlyArray<string>,
    setup: ClusterSetup
  ) {
    this.setup = setup
    this.checkouts = checkouts
    this.engines = engines
    this.directory = mkdtempSync(join(tmpdir(), "reefkv-chaos-"))
    if (nodePorts.length > 0) {
      this.stores = nodePorts.map((ports, i) => this.makeNode(i, ports, onDeath))
      this.links = []
      return
    }
    const member = (
      app: string,
      name: string,
      index: number,
      args: (port: number, statusPort: number) => Array<string>
    ): Member => {
      const directory = join(this.directory, name)
      mkdirSync(directory)
      if (setup.hasVolumes && app === "store") {
        mountVolume(directory)
        this.volumes.push(directory)
      }
      return new Member({
        name,
        main: this.fileOf(index, `apps/${app}/src/main.ts`),
        logPath: join(this.directory, `${name}.log`),
        env: environment(),
        args: (port, statusPort) => [
          ...args(port, statusPort),
          ...flagArgs({
            "server.addr": `127.0.0.1:${port}`,
            "server.advertise-addr": this.addressOf(name),
            "storage.engine": this.engineOf(index),
            "storage.data-dir": join(directory, "data")
          })
        ],
        onDeath
      })
    }
    this.scheduler = member("scheduler", schedulerName, 0, () => flagArgs(setup.schedulerFlags))
    this.stores = Array.from({ length: storeCount }, (_, i) =>
      member("store", `store-${i + 1}`, i, (_port, statusPort) =>
        flagArgs({
          ...setup.storeFlags,
          "server.status-addr": `127.0.0.1:${statusPort}`,
          "pd.endpoints": this.addressOf(schedulerName)
        })
      )
    )
    const callers = [...this.stores.map(({ name }) => name), clientsName, elsewhere]
    this.links = this.members.flatMap(({ name: to }) =>
      callers.filter((from) => from !== to).map((from) => new Link(from, to, new Rng(`${seed}/${from}/${to}`)))
    )
  }

  private makeNode(
    index: number,
    { port, statusPort, storePort }: NodePorts,
    onDeath: (sentence: string) => void
  ): Member {
    const name = `node-${index + 1}`
    this.nodeAddresses.set(name, `127.0.0.1:${port}`)
    const flags = () => ({
      ...this.setup.storeFlags,
      ...this.setup.schedulerFlags,
      "storage.engine": this.engineOf(index),
      "node.data-dir": join(this.directory, name),
      "node.host": this.addressOf(name),
      "node.peers": this.endpoints.join(),
      "node.store-port": String(storePort),
      "node.status-port": String(statusPort)
    })
    return new Member({
      name,
      main: this.fileOf(index, nodeMain),
      logPath: join(this.directory, `${name}.log`),
      env: environment(),
      ports: [port, statusPort],
      args: () => ["node", ...flagArgs(flags())],
      onDeath
    })
  }

  private fileOf(store: number, path: string): string {
    return join(this.checkouts[store % this.checkouts.length]!, path)
  }

  /** The engine of a store, counted from 0. */
  engineOf(store: number): string {
    return this.engines[store % this.engines.length]!
  }

  /** Starts all processes; rejects if one of them does not listen within `timeoutMs`. */
  static async start(
    seed: string,
    engines: ReadonlyArray<string>,
    onDeath: (sentence: string) => void,
    timeoutMs: number,
    layout: Layout = "apart",
    checkouts: ReadonlyArray<string> = [thisCheckout],
    setup: ClusterSetup = { storeFlags, schedulerFlags, hasVolumes: false }
  ): Promise<Cluster> {
    const cluster = new Cluster(seed, engines, onDeath, layout === "nodes" ? freeNodePorts() : [], checkouts, setup)
    for (const member of layout === "nodes" ? [] : cluster.members) {
      const proxy = await Proxy.start({
        targetPort: () => member.port,
        callers: () => cluster.callersOf(member.name),
        otherwise: cluster.link(elsewhere, member.name)
      })
      cluster.proxies.set(member.name, proxy)
    }
    try {
      // Nodes wait for each other. Otherwise the first store bootstraps the cluster, and the others join it.
      if (layout === "nodes") await cluster.heal()
      for (const member of [cluster.scheduler ?? [], cluster.stores].flat()) {
        await member.start()
        await within(timeoutMs, `${member.name} to listen`, () => member.isListening)
      }
      return cluster
    } catch (error) {
      await cluster.close()
      throw new Error(`${String(error)}; logs in ${cluster.directory}`)
    }
  }

  get members(): ReadonlyArray<Member> {
    return [this.stores, this.scheduler ?? []].flat()
  }

  /** The addresses of the schedulers, for clients. */
  get endpoints(): ReadonlyArray<string> {
    return this.scheduler === undefined ? [...this.nodeAddresses.values()] : [this.addressOf(schedulerName)]
  }

  /** Of a scheduler that runs, if there is one; not through its proxy. */
  get schedulerUrl(): string {
    const member = this.scheduler ?? this.stores.find(({ isDown, paused }) => !isDown && !paused)
    return `http://127.0.0.1:${member?.port ?? 0}`
  }

  storeDirectory(name: string): string {
    return join(this.directory, name, this.scheduler === undefined ? "store" : "data")
  }

  addressOf(name: string): string {
    return this.nodeAddresses.get(name) ?? this.proxies.get(name)!.address
  }

  link(from: string, to: string): Link {
    return this.links.find((link) => link.from === from && link.to === to)!
  }

  /** The regions of each store, from its status port; rejects if a store does not answer. */
  regions(): Promise<ReadonlyArray<ReadonlyArray<StoreRegion>>> {
    return Promise.all(this.stores.map(({ statusAddress }) => storeRegions(statusAddress)))
  }

  /** Ends all faults on links, resumes paused processes and starts those that are down. */
  async heal(): Promise<void> {
    for (const link of this.links) link.heal()
    for (const member of this.members) if (member.paused) member.resume()
    for (const member of this.members) await member.start()
  }

  /** Kills all processes at once. Their files stay. */
  async close(): Promise<void> {
    for (const link of this.links) link.reset()
    for (const proxy of this.proxies.values()) proxy.close()
    await Promise.all(this.members.map((member) => member.kill()))
    this.unmountVolumes()
  }

  removeFiles(): void {
    this.unmountVolumes()
    rmSync(this.directory, { recursive: true, force: true })
  }

  private unmountVolumes(): void {
    for (const directory of this.volumes.splice(0)) unmountVolume(directory)
  }

  private callersOf(to: string): ReadonlyMap<number, Link> {
    const known = new Map<number, Link>([[process.pid, this.link(clientsName, to)]])
    for (const { name, pid } of this.members) {
      if (name !== to && name !== schedulerName && pid !== undefined) known.set(pid, this.link(name, to))
    }
    return known
  }
}

const lookIntervalMs = 100

/**
 * Waits until `holds` returns true; after `timeoutMs` it rejects with `what`. An exception of `holds` counts as false.
 */
export const within = async (
  timeoutMs: number,
  what: string,
  holds: () => boolean | Promise<boolean>
): Promise<void> => {
  const deadlineMs = performance.now() + timeoutMs
  let trouble = ""
  while (performance.now() < deadlineMs) {
    try {
      if (await holds()) return
      trouble = ""
    } catch (error) {
      trouble = ` (${String(error)})`
    }
    await Bun.sleep(lookIntervalMs)
  }
  throw new Error(`not within ${timeoutMs / 1_000} s: ${what}${trouble}`)
}
