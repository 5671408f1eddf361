/**
 * Starts the `pd-server` and `tikv-server` of the PATH, on loopback and in a new temporary folder. No option takes the
 * address or the folder of an existing cluster, so none can be erased. The settings are the servers' defaults, except
 * those that let several stores share a machine.
 *
 * `await using` kills the processes and deletes the folder. It rejects if a server has panicked or ended by itself.
 */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import {
  type Flags,
  flagArgs,
  freeAddresses,
  makeWorkplace,
  type RealProcess,
  spawnProcess
} from "@reefkv/node/testing"
import { PdApi, pemFiles, request, until } from "./PdApi.ts"

/** Keys of a configuration file with their sections, such as `storage.api-version`. */
export type Settings = Readonly<Record<string, string | number | boolean>>

export interface TikvOptions {
  /** Default 1. Regions get as many replicas, up to three. */
  readonly stores?: number
  readonly apiVersion?: "V1" | "V2"
  /** A folder that `ctl certs` has filled. Without it there is no TLS. */
  readonly certificates?: string
  /** Where the new folder of TiKV and PD is created, to choose their disk. */
  readonly parent?: string
  readonly storeSettings?: Settings
  readonly pdSettings?: Settings
  /** Starts ReefKV's scheduler with these flags, in place of PD. */
  readonly schedulerFlags?: Flags
}

export const serverNames = ["pd-server", "tikv-server"] as const

export const whyNoTikv = (): string | undefined => {
  const missing = serverNames.filter((name) => Bun.which(name) === null)
  if (missing.length === 0) return undefined
  return (
    `The PATH has no ${missing.join(" and no ")}. TiUP installs them: run \`tiup install pd:v8.5.7 tikv:v8.5.7\`, ` +
    "and add their folders under ~/.tiup/components to the PATH."
  )
}

/** By default a store reserves 5 GB of the disk, takes 45% of the memory, and demands over 80,000 open files. */
const sharedMachine: Settings = {
  "storage.reserve-space": "0KB",
  "storage.reserve-raft-space": "0KB",
  "storage.block-cache.capacity": "256MB",
  "raftstore.capacity": "20GB",
  "rocksdb.max-open-files": 256,
  "raftdb.max-open-files": 256
}

/** PD does not read dotted keys. Sorting puts the keys without a section first. */
const tomlOf = (settings: Settings): string =>
  [...Map.groupBy(Object.entries(settings), ([key]) => key.split(".").slice(0, -1).join("."))]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .flatMap(([section, entries]) => [
      section === "" ? "" : `[${section}]`,
      ...entries.map(([key, value]) => `${key.split(".").at(-1)} = ${JSON.stringify(value)}`)
    ])
    .join("\n")

/** TiKV logs a panic as FATAL. The other forms are those of Rust and Go on the standard error. */
const isPanic = (line: string): boolean => /^\[[^\]]+\] \[(FATAL|PANIC)\]|panicked at|^panic: /.test(line)

const shownLinesMax = 5

interface ServerOptions {
  readonly name: string
  readonly address: string
  readonly logFolder: string
  readonly main: string
  readonly flags: Flags
  /** Rejects until the server is ready. */
  readonly probe: () => Promise<unknown>
}

/** One server, over all its restarts. */
export class Server {
  readonly name: string
  readonly address: string
  private readonly options: ServerOptions
  private readonly runs: Array<RealProcess> = []
  private readonly killed = new Set<RealProcess>()

  constructor(options: ServerOptions) {
    this.name = options.name
    this.address = options.address
    this.options = options
  }

  /** The process id of the last start. */
  get pid(): number {
    const run = this.runs.at(-1)
    if (run === undefined) throw new Error(`${this.name} was never started`)
    return run.pid
  }

  /** Resolves when the server is ready. */
  async start(): Promise<void> {
    const { flags, logFolder, main, name, probe } = this.options
    // TiKV locks a temporary file for its port, which a cluster in another network namespace may use too.
    const env = { TMPDIR: dirname(logFolder), no_proxy: "*", NO_PROXY: "*" }
    const run = spawnProcess({ name, main, args: flagArgs(flags), env })
    this.runs.push(run)
    await until(`${name} is ready`, () => !run.isRunning() || probe().then(() => true))
    if (run.isRunning()) return
    await run.ended
    const complaints = this.log().filter((line) => line !== "" && !line.includes("[INFO]"))
    throw new Error(`${name} did not start:\n${complaints.slice(-shownLinesMax).join("\n")}`)
  }

  /** Sends SIGKILL. */
  async kill(): Promise<void> {
    const run = this.runs.at(-1)
    if (!run?.isRunning()) return
    this.killed.add(run)
    await run.kill()
  }

  /** The lines of its log files, then those that it has printed. */
  log(): ReadonlyArray<string> {
    const { logFolder } = this.options
    const files = existsSync(logFolder) ? readdirSync(logFolder).sort() : []
    return [
      ...files.flatMap((file) => readFileSync(join(logFolder, file), "utf8").split("\n")),
      ...this.runs.flatMap(({ lines }) => lines.map(({ text }) => text))
    ]
  }

  crashes(): ReadonlyArray<string> {
    const hasEnded = this.runs.some((run) => !run.isRunning() && !this.killed.has(run))
    const found = [...this.log().filter(isPanic).slice(0, shownLinesMax), ...(hasEnded ? ["ended by itself"] : [])]
    return found.map((line) => `${this.name}: ${line}`)
  }
}

export class TikvCluster implements AsyncDisposable {
  readonly workplace = makeWorkplace()
  readonly options: TikvOptions
  /** Of PD, for `connect`. */
  readonly address: string
  readonly api: PdApi
  readonly pd: Server
  readonly stores: Array<Server> = []
  private readonly folder: string

  private constructor(options: TikvOptions) {
    const [address = ""] = freeAddresses(1)
    this.options = options
    this.folder = options.parent === undefined ? this.workplace.directory : mkdtempSync(join(options.parent, "tikv-"))
    this.address = address
    this.api = new PdApi(address, options.certificates)
    this.pd = options.schedulerFlags === undefined ? this.makePd() : this.makeScheduler(options.schedulerFlags)
  }

  /** Resolves when every region has its replicas. */
  static async start(options: TikvOptions = {}): Promise<TikvCluster> {
    const missing = whyNoTikv()
    if (missing !== undefined) throw new Error(missing)
    const cluster = new TikvCluster(options)
    try {
      await cluster.pd.start()
      for (let i = 0; i < (options.stores ?? 1); i++) await cluster.addStore()
      if (cluster.stores.length > 0) await cluster.api.awaitReplicas(cluster.replicas)
      return cluster
    } catch (error) {
      await cluster.stop()
      throw error
    }
  }

  /** A store that does not start makes this call reject, and does not become a part of the cluster. */
  async addStore(): Promise<Server> {
    const { apiVersion, certificates, storeSettings } = this.options
    const [address = "", status = ""] = freeAddresses(2)
    const { flags, ...place } = this.configure(`tikv-${address.split(":")[1]}`, {
      ...sharedMachine,
      ...(apiVersion === "V2" && { "storage.api-version": 2, "storage.enable-ttl": true }),
      ...this.tlsSettings("ca-path"),
      ...storeSettings
    })
    const store = new Server({
      ...place,
      address,
      main: "tikv-server",
      flags: { ...flags, addr: address, "status-addr": status, "pd-endpoints": this.address },
      probe: () => request(status, "/status", certificates)
    })
    try {
      await store.start()
    } catch (error) {
      await store.kill()
      throw error
    }
    this.stores.push(store)
    return store
  }

  dataFolderOf(serverName: string): string {
    return join(this.folder, serverName, "data")
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const crashes = await this.stop()
    if (crashes.length > 0) throw new Error(`a server has crashed:\n${crashes.join("\n")}`)
  }

  private async stop(): Promise<ReadonlyArray<string>> {
    const servers = [...this.stores, this.pd]
    await Promise.all(servers.map((server) => server.kill()))
    const crashes = servers.flatMap((server) => server.crashes())
    await this.workplace[Symbol.asyncDispose]()
    if (this.options.parent !== undefined) rmSync(this.folder, { recursive: true, force: true })
    return crashes
  }

  private get replicas(): number {
    return Math.min(3, this.options.stores || 1)
  }

  private makePd(): Server {
    const { address } = this
    const scheme = this.options.certificates === undefined ? "http" : "https"
    const { flags, ...place } = this.configure("pd", {
      "dashboard.enable-telemetry": false,
      "pd-server.dashboard-address": "none",
      "replication.max-replicas": this.replicas,
      ...this.tlsSettings("cacert-path"),
      ...this.options.pdSettings
    })
    const urls = { "client-urls": `${scheme}://${address}`, "peer-urls": `${scheme}://${freeAddresses(1)[0]}` }
    const probe = () => this.api.call("v1/cluster/status")
    return new Server({ ...place, address, main: "pd-server", flags: { ...flags, ...urls, name: "pd" }, probe })
  }

  private makeScheduler(flags: Flags): Server {
    const folder = join(this.workplace.directory, "scheduler")
    mkdirSync(folder)
    return new Server({
      name: "scheduler",
      address: this.address,
      logFolder: join(folder, "log"),
      main: join(import.meta.dir, "../../../apps/scheduler/src/main.ts"),
      flags: { "server.addr": this.address, "storage.data-dir": join(folder, "data"), ...flags },
      probe: () => this.api.call("v1/members")
    })
  }

  private tlsSettings(caKey: string): Settings {
    if (this.options.certificates === undefined) return {}
    const { ca, cert, key } = pemFiles(this.options.certificates, "server")
    return { [`security.${caKey}`]: ca, "security.cert-path": cert, "security.key-path": key }
  }

  /** Creates a server's folder and its configuration file. */
  private configure(name: string, settings: Settings) {
    const folder = join(this.folder, name)
    const [config, logFolder] = [join(folder, "config.toml"), join(folder, "log")]
    mkdirSync(logFolder, { recursive: true })
    writeFileSync(config, `${tomlOf(settings)}\n`)
    const flags = { config, "data-dir": this.dataFolderOf(name), "log-file": join(logFolder, "server.log") }
    return { name, logFolder, flags }
  }
}
