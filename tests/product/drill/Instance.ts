/** One instance of app/server.mjs over all its restarts: its process, its calls, its events and its use of the machine. */
import { appendFileSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { type RealProcess, spawnProcess } from "@reefkv/node/testing"
import type { ClusterOptions } from "../../../packages/reefkv/src/cluster/ClusterOptions.ts"
import { CpuGroup } from "./CpuGroup.ts"
import { type Report, say } from "./Report.ts"

/** A wait of this length counts as a hang. */
export const hangMs = 900_000
const callHangMs = 120_000
const startsMax = 5
const sampleEveryMs = 2_000
/** /proc counts CPU time in hundredths of a second. */
const msPerTick = 10

export interface InstanceOptions {
  readonly name: string
  /** The folder of the installed application. */
  readonly app: string
  readonly directory: string
  readonly address: string
  readonly cluster: ClusterOptions
  readonly report: () => Report
}

export class Instance {
  readonly name: string
  readonly group: CpuGroup
  /** Only a ready instance gets calls, as behind a load balancer. */
  isReady = false
  /** Counts the kills, which excuse the calls that they interrupt. */
  kills = 0
  private process: RealProcess | undefined
  private observed: Promise<void> | undefined
  private readonly openCalls = new Set<Promise<unknown>>()

  constructor(readonly options: InstanceOptions) {
    this.name = options.name
    this.group = new CpuGroup(options.name)
  }

  /** Like a service manager, starts the program again if it exits before it is ready. */
  async start(): Promise<void> {
    const { address, app, cluster, directory } = this.options
    const args = [join(app, "server.mjs"), JSON.stringify({ address, cluster, directory })]
    for (let starts = 0; starts < startsMax; starts++) {
      say(`starting ${this.name}`)
      const process = spawnProcess({ name: this.name, main: Bun.which("node"), args })
      this.process = process
      this.group.add(process.pid)
      this.observed = this.observe(process)
      this.isReady = (await this.step(process, "open", "opened")) && (await this.step(process, "sql.ready", "ready"))
      if (this.isReady) return say(`${this.name} is ready`)
    }
    throw new Error(`${this.name} is not ready after ${startsMax} starts`)
  }

  async stop(): Promise<void> {
    this.isReady = false
    await Promise.allSettled(this.openCalls)
    say(`stopping ${this.name}`)
    const startedMs = performance.now()
    this.process!.signal("SIGTERM")
    const { code, stderr } = await this.process!.awaitEnd(callHangMs)
    this.options.report().addCall(this.name, "stop", startedMs, code === 0 ? undefined : stderr)
  }

  async kill(): Promise<void> {
    this.isReady = false
    this.kills++
    await this.process?.kill()
    await this.observed
  }

  async call(name: string, argument: object = {}) {
    const request = { method: "POST", body: JSON.stringify(argument), signal: AbortSignal.timeout(callHangMs) }
    const answer = fetch(`http://${this.options.address}/${name}`, request).then((response) => response.json())
    this.openCalls.add(answer)
    const { error, value } = await answer.finally(() => this.openCalls.delete(answer))
    if (error !== undefined) throw new Error(error)
    return value
  }

  /** Returns false if the program exits by itself before it prints the event. */
  private async step(process: RealProcess, kind: "open" | "sql.ready", event: string): Promise<boolean> {
    const { kills } = this
    const startedMs = performance.now()
    let failure: string | undefined
    try {
      await process.waitForLine(new RegExp(`"type":"${event}"`), hangMs)
    } catch (error) {
      if (process.isRunning() || this.kills > kills) throw error
      const { stderr } = await process.ended
      failure = /^[\w$ []*Error\]?: .*/m.exec(stderr)?.[0] ?? stderr
    }
    this.options.report().addCall(this.name, kind, startedMs, failure)
    return failure === undefined
  }

  private async observe(process: RealProcess): Promise<void> {
    const { directory, report } = this.options
    let before = { atMs: process.startedMs, cpuMs: 0 }
    for (let next = 0, hasEnded = false; !hasEnded;) {
      hasEnded = (await Promise.race([process.ended, Bun.sleep(sampleEveryMs)])) !== undefined
      for (; next < process.lines.length; next++) {
        const { from, text } = process.lines[next]!
        appendFileSync(`${directory}.log`, `${text}\n`)
        const event = from === "stdout" ? JSON.parse(text) : {}
        if (event.type === "sql-build" && event.cause !== "first-use") report().rebuilds.push(event.cause)
        if (event.type === "job-failed") report().failedJobs++
        if (event.type === "node-stopped" || event.type === "damaged") report().faults.push(`${this.name}: ${text}`)
      }
      if (!process.isRunning()) continue
      const now = { atMs: performance.now(), ...usageOf(process.pid) }
      const used = { ms: now.atMs - before.atMs, cpuMs: now.cpuMs - before.cpuMs, residentBytes: now.residentBytes }
      report().usage.push({ instance: this.name, ...used })
      before = now
    }
    if (this.isReady) report().faults.push(`${this.name} has crashed: ${(await process.ended).stderr}`)
    this.isReady = false
  }
}

/** Source: proc_pid_stat(5) and proc_pid_status(5). A process that has just exited has no `VmRSS`. */
const usageOf = (pid: number) => {
  const [user, system] = readFileSync(`/proc/${pid}/stat`, "utf8").replace(/.*\) /, "").split(" ").slice(11)
  const [, kib = 0] = /^VmRSS:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8")) ?? []
  return { cpuMs: (Number(user) + Number(system)) * msPerTick, residentBytes: Number(kib) * 1_024 }
}
