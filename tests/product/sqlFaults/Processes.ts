/** The other processes of one database: its nodes or the owner of its directory, and a writer. */
import { cpSync, renameSync, rmSync } from "node:fs"
import { join } from "node:path"
import { flagArgs, freeAddresses, type RealProcess, spawnProcess } from "@reefkv/node/testing"
import type { Place } from "./openPlace.ts"

export const ownCheckout = join(import.meta.dir, "../../..")

export class Processes {
  readonly place: Place
  private readonly folder: string
  private readonly checkout: string
  private readonly hosts: ReadonlyArray<string>
  private readonly running = new Map<number | "writer", RealProcess>()

  /** Without nodes, the database is a shared directory. The servers run the code of `checkout`. */
  constructor(folder: string, nodes: number, checkout: string) {
    this.folder = folder
    this.checkout = checkout
    this.hosts = freeAddresses(nodes)
    this.place = nodes === 0 ? folder : this.hosts
  }

  get servers(): Array<number> {
    return this.hosts.length === 0 ? [0] : [...this.hosts.keys()]
  }

  async startServers(numbers = this.servers): Promise<void> {
    const { checkout, folder, hosts } = this
    const start = (at: number) => {
      const flags = { data: join(folder, `${at}`), host: hosts[at]!, peers: hosts.join() }
      const main = join(checkout, "packages/reefkv/src/cli/reefkv.ts")
      const node = checkout === ownCheckout ? [main] : [process.execPath, main]
      const owner = [join(import.meta.dir, "owner.ts"), join(checkout, "packages/reefkv/src/index.ts"), folder]
      return this.start(
        at,
        hosts.length === 0 ? owner : [...node, "node", ...flagArgs(flags)],
        /^open$|node of cluster/
      )
    }
    await Promise.all(numbers.map(start))
  }

  startWriter(seed: number): Promise<void> {
    return this.start("writer", [join(import.meta.dir, "writer.ts"), JSON.stringify(this.place), `${seed}`], /^writes$/)
  }

  /** Throws if one of them has ended by itself. */
  async kill(names: ReadonlyArray<number | "writer">): Promise<void> {
    for (const one of names.map((name) => this.running.get(name)!)) {
      if (!one.isRunning()) throw new Error(`${one.name} has ended:\n${(await one.ended).stderr}`)
      await one.kill()
    }
  }

  /** Copies the nodes' directories. The result puts the copies back. Each restarts the nodes. */
  async copyDirectories(): Promise<() => Promise<void>> {
    const copy = `${this.folder}-copy`
    await this.kill(this.servers)
    cpSync(this.folder, copy, { recursive: true })
    await this.startServers()
    return async () => {
      await this.kill(this.servers)
      rmSync(this.folder, { recursive: true })
      renameSync(copy, this.folder)
      await this.startServers()
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.running.values().map((one) => one.kill()))
  }

  private async start(name: number | "writer", [main, ...args]: ReadonlyArray<string>, ready: RegExp): Promise<void> {
    const started = spawnProcess({ name: name === "writer" ? name : `server ${name}`, main: main!, args })
    this.running.set(name, started)
    await started.waitForLine(ready)
  }
}
