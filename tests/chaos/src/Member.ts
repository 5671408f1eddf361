/**
 * One process of the cluster, over all its restarts. Its output is written directly to a file, so that it is complete
 * even after a crash. Each start of a process behind a proxy uses new ports; the other processes use the address of the proxy, which does not
 * change.
 *
 *    down ─▶ running ─▶ (paused ─▶ running)* ─▶ down, by our signal; any other end is reported to `onDeath`
 */
import { closeSync, openSync, readFileSync } from "node:fs"
import { commandOf, freeAddresses } from "@reefkv/node/testing"
import type { Subprocess } from "bun"

/** SIGKILL follows SIGTERM after this time; on a slow machine a busy store needs seconds to stop. */
const stopTimeoutMs = 60_000
/** How often a start is repeated because another process took the port first. */
const portTriesMax = 5
/** The last lines of the log that go into an error text. */
const lastLinesMax = 12

const running = new Set<Subprocess>()
/** When this process exits, it kills all that it started. */
process.on("exit", () => {
  for (const child of running) child.kill("SIGKILL")
})

export interface MemberOptions {
  readonly name: string
  /** Path of the program's main module. */
  readonly main: string
  readonly logPath: string
  readonly env: Readonly<Record<string, string>>
  /** Default: new ones for each start. */
  readonly ports?: readonly [port: number, statusPort: number]
  /** The arguments for a start with these ports. */
  readonly args: (port: number, statusPort: number) => ReadonlyArray<string>
  /** Called when the process ends without a signal from this class. */
  readonly onDeath: (sentence: string) => void
}

export class Member {
  readonly name: string
  readonly logPath: string
  lives = 0
  paused = false
  /** If set, the process may exit with an error, and is started again after this time, as by a supervisor. */
  restartsAfterMs: number | undefined
  /** If true, its log may report damage. */
  mayReportDamage = false
  private readonly options: MemberOptions
  private child: Subprocess | undefined
  private ports: readonly [number, number] = [0, 0]
  private ending = false
  private startOfLife = 0
  private portTries = 0

  constructor(options: MemberOptions) {
    this.options = options
    this.name = options.name
    this.logPath = options.logPath
  }

  get pid(): number | undefined {
    return this.child?.pid
  }
  get isDown(): boolean {
    return this.child === undefined
  }
  /** The port that the proxy connects to; undefined while the process is down. */
  get port(): number | undefined {
    return this.child === undefined ? undefined : this.ports[0]
  }
  get statusAddress(): string {
    return `127.0.0.1:${this.ports[1]}`
  }
  /** True once the process has printed that it listens. */
  get isListening(): boolean {
    return this.child !== undefined && /listening on /.test(this.lifeText())
  }

  /** Does not wait until the process listens: a store without a scheduler waits for one. */
  async start(): Promise<void> {
    if (this.child !== undefined) return
    const { name, args, env, main, logPath } = this.options
    this.ports = this.options.ports ?? [freePort(), freePort()]
    this.ending = false
    this.paused = false
    this.startOfLife = textOf(logPath).length
    const log = openSync(logPath, "a")
    const child = Bun.spawn([...commandOf(main), ...args(...this.ports)], {
      stdin: "ignore",
      stdout: log,
      stderr: log,
      env: { ...env }
    })
    closeSync(log)
    this.child = child
    this.lives++
    running.add(child)
    void child.exited.then(() => {
      running.delete(child)
      this.child = undefined
      if (this.ending) return
      if (
        /EADDRINUSE|address already in use|Is port .* in use|the port is in use/i.test(this.lifeText()) &&
        this.portTries < portTriesMax
      ) {
        this.portTries++
        void this.start()
        return
      }
      if (this.restartsAfterMs !== undefined && child.exitCode === 1) {
        setTimeout(() => this.ending || void this.start(), this.restartsAfterMs)
        return
      }
      this.options.onDeath(`${name} ended by itself (${child.signalCode ?? child.exitCode}):\n${this.lastLines()}`)
    })
  }

  /** Sends SIGKILL and waits for the end. */
  async kill(): Promise<void> {
    await this.end("SIGKILL")
  }

  /**
   * Sends SIGTERM, waits for the end, and returns whether it was clean. A process that has only just started may still
   * end by the signal itself.
   */
  async stop(): Promise<boolean> {
    const { child } = this
    if (child === undefined) return true
    const mustObey = this.isListening
    const timer = setTimeout(() => child.kill("SIGKILL"), stopTimeoutMs)
    await this.end("SIGTERM")
    clearTimeout(timer)
    return child.exitCode === 0 || (!mustObey && child.signalCode === "SIGTERM")
  }

  pause(): void {
    this.child?.kill("SIGSTOP")
    this.paused = this.child !== undefined
  }
  resume(): void {
    this.child?.kill("SIGCONT")
    this.paused = false
  }

  lastLines(): string {
    return this.lifeText()
      .trimEnd()
      .split("\n")
      .slice(-lastLinesMax)
      .map((line) => `    ${line}`)
      .join("\n")
  }

  private async end(signal: "SIGKILL" | "SIGTERM"): Promise<void> {
    const { child } = this
    this.ending = true
    if (child === undefined) return
    // A process stopped by SIGSTOP does not handle SIGTERM.
    if (this.paused) this.resume()
    child.kill(signal)
    await child.exited
    this.child = undefined
  }

  private lifeText(): string {
    return textOf(this.logPath).slice(this.startOfLife)
  }
}

const textOf = (path: string): string => {
  try {
    return readFileSync(path, "utf8")
  } catch {
    return ""
  }
}

export const freePort = (): number => Number(freeAddresses(1)[0]?.split(":")[1])
