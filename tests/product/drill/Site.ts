/** Installs the application with its certificates and rows, and observes the cluster of its three instances. */
import { cpSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { awaitCondition } from "@reefkv/node/testing"
import { run, writeTarball } from "../installable.ts"
import { hangMs, Instance } from "./Instance.ts"
import { Report, say } from "./Report.ts"

const names = ["a", "b", "c"]
/** Each instance has a scheduler, a store, the store's status and its own server. */
export const addressCount = 4 * names.length
/** The answers cost the instances CPU time, so the drill asks rarely. */
const lookEveryMs = 3_000

export interface SiteOptions {
  readonly folder: string
  readonly tarball: string | undefined
  readonly rows: number
  readonly addresses: ReadonlyArray<string>
}

export class Site {
  readonly instances: ReadonlyArray<Instance>
  report = new Report("setup")
  private readonly tls: Readonly<Record<"ca" | "cert" | "key", string>>

  constructor({ addresses, folder, rows, tarball }: SiteOptions) {
    const app = join(folder, "app")
    cpSync(join(import.meta.dir, "app"), app, { recursive: true })
    run([process.execPath, "install", "--frozen-lockfile"], app)
    run([process.execPath, "add", tarball ?? writeTarball(folder)], app)
    const reefkv = (...args: Array<string>) => run(["node", "node_modules/reefkv/reefkv.js", ...args], app).trim()
    reefkv("ctl", "certs", "certs", "--hosts", "127.0.0.1")
    const pem = (name: string) => readFileSync(join(app, "certs", `${name}.pem`), "utf8")
    this.tls = { ca: pem("ca"), cert: pem("client"), key: pem("client-key") }
    say(`loading ${rows} rows with ${reefkv("--version")} on Node ${run(["node", "--version"], app).trim()}`)
    run(["node", "load.mjs", join(folder, names[0]!), String(rows)], app)

    const tls = { ca: `${app}/certs/ca.pem`, cert: `${app}/certs/server.pem`, key: `${app}/certs/server-key.pem` }
    const peers = addresses.slice(0, names.length)
    const portOf = (address: string) => Number(address.split(":")[1])
    this.instances = names.map((name, at) => {
      const [host, store, status, address] = addresses.filter((_, index) => index % names.length === at)
      const settings = { "node.store-port": portOf(store), "node.status-port": portOf(status), "log.level": "info" }
      const cluster = { host, peers, tls, settings }
      return new Instance({
        name,
        app,
        address,
        cluster,
        directory: join(folder, name),
        report: () => this.report
      })
    })
  }

  limit(cores: number | undefined): void {
    for (const { group } of this.instances) group.limit(cores)
  }

  async awaitReplicas(): Promise<void> {
    const look = async () => {
      await Bun.sleep(lookEveryMs)
      const { regions } = await this.ask("regions")
      const { stores } = await this.ask("stores")
      const up = stores.filter(({ store }) => store.state_name === "Up").map(({ store }) => store.id)
      const isVoter = ({ role_name, store_id }) => role_name === "Voter" && up.includes(store_id)
      const isWhole = ({ peers, pending_peers }) => peers.filter(isVoter).length === 3 && !pending_peers?.length
      return (regions.length > 0 && regions.every(isWhole)) || undefined
    }
    await awaitCondition("each region has three voters that have caught up", look, hangMs)
    say("each region has three replicas")
  }

  /** The instance that leads the largest region. */
  regionLeader(): Promise<Instance> {
    return awaitCondition("the largest region has a leader", async () => {
      const { stores } = await this.ask("stores")
      const { regions } = await this.ask("regions")
      const [{ leader }] = regions.sort((a, b) => b.approximate_size - a.approximate_size)
      const { store } = stores.find(({ store }) => store.id === leader.store_id)
      return this.instanceAt(store.node_address)
    })
  }

  schedulerLeader(): Promise<Instance> {
    return awaitCondition("the schedulers have a leader", async () =>
      this.instanceAt(new URL((await this.ask("members")).leader.client_urls[0]).host)
    )
  }

  async close(): Promise<void> {
    await Promise.all(this.instances.map((instance) => instance.kill()))
    for (const { group } of this.instances) group.remove()
  }

  private instanceAt(host: string): Instance | undefined {
    return this.instances.find(({ options }) => options.cluster.host === host)
  }

  private async ask(route: string) {
    const response = await fetch(`https://${this.instances[0]!.options.cluster.host}/pd/api/v1/${route}`, {
      tls: this.tls
    })
    if (!response.ok) throw new Error(`${route}: ${await response.text()}`)
    return response.json()
  }
}
