/** The processes that have the directory open: three servers, and at times an auditor, which keeps a long history. */
import { ApplicationProcess, show } from "./ApplicationProcess.ts"
import { isPlanned, isStall, stallsMax } from "./excuses.ts"
import { Instance } from "./Instance.ts"

export const slots = [0, 1, 2]
/** Short, so that garbage collection runs all the time while there is no auditor. */
export const serverHistoryMs = 2_000
export const auditorHistoryMs = 600_000

/** Which servers end, and how. */
export interface Disturbance {
  readonly how: "kill" | "close"
  readonly who: "owner" | "guest" | "all"
}

export class Fleet {
  directory: string
  /** The version of the application for each slot. */
  versions = slots.map(() => 1)
  servers: Array<Instance> = []
  auditor: Instance | undefined
  private way = "vacuum"
  private readonly all: Array<ApplicationProcess> = []
  /** Loading the sources takes longer than most steps. So one process is started ahead, and one that has closed opens again. */
  private readonly spares: Array<ApplicationProcess> = []
  private isEnded = false
  private readonly onFault: (message: string) => void
  private readonly count: (name: string) => number

  constructor(directory: string, onFault: (message: string) => void, count: (name: string) => number) {
    this.directory = directory
    this.onFault = onFault
    this.count = count
  }

  /** Starts a server in each slot that has none, all at once. */
  async fill(): Promise<void> {
    const empty = slots.filter((slot) => this.servers[slot]?.isLeaving !== false)
    for (const slot of empty) this.keep(this.servers[slot])
    await Promise.all(
      empty.map(async (slot) => {
        this.servers[slot] = await this.start(`server ${slot}`, this.versions[slot], serverHistoryMs)
      })
    )
  }

  async start(name: string, version: number, historyMs: number): Promise<Instance> {
    const instance = new Instance(name, version, this.spares.pop() ?? this.spawn(), (answer) => this.isStalled(answer))
    if (this.spares.length === 0) this.spares.push(this.spawn())
    await instance.ask("shrinkBy", { way: this.way })
    await instance.ask("open", { directory: this.directory, historyMs, version })
    return instance
  }

  /** Undefined if the auditor owns the directory. */
  async owner(): Promise<Instance | undefined> {
    const owns = await Promise.all(this.servers.map((server) => server.ask("isOwner")))
    return this.servers[owns.indexOf(true)]
  }

  async guest(): Promise<Instance> {
    const owner = await this.owner()
    return this.servers.find((server) => server !== owner)
  }

  /** Finds the servers now, and returns a function that ends them without delay. `fill` replaces them. */
  async prepare({ how, who }: Disturbance): Promise<() => Promise<void>> {
    const owner = await this.owner()
    const victims = who === "all" ? [...this.servers] : [(who === "owner" && owner) || (await this.guest())]
    return async () => {
      this.count(who === "all" ? "restart of all" : `${how} ${victims[0] === owner ? "owner" : "guest"}`)
      if (victims.some(({ process }) => process.openCalls > 0)) this.count(`${how} during a call`)
      await Promise.all(victims.map((victim) => victim[how]()))
    }
  }

  async disturb(disturbance: Disturbance): Promise<void> {
    await (await this.prepare(disturbance))()
    await this.fill()
  }

  async shrinkBy(way: string): Promise<void> {
    this.way = way
    for (const instance of [...this.servers, this.auditor]) await instance?.ask("shrinkBy", { way })
  }

  /** Each process must end by itself. */
  async closeAll(): Promise<void> {
    await Promise.all(this.servers.map((server) => server.close().then(() => server.process.exit())))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.isEnded = true
    await Promise.all(this.all.map((process) => process.kill()))
  }

  private isStalled(answerOrEvent): boolean {
    if (!isStall(answerOrEvent, this.auditor === undefined ? serverHistoryMs : auditorHistoryMs)) return false
    if (this.count("stall") > stallsMax) this.onFault(`there are too many stalls like ${show(answerOrEvent)}`)
    return true
  }

  private keep(left: Instance | undefined): void {
    if (left?.process.mayEnd === false) this.spares.push(left.process)
  }

  private spawn(): ApplicationProcess {
    // After a fault, the step that was running may still go on.
    if (this.isEnded) throw new Error("the life has ended")
    const onEvent = (name: string, event) => {
      if (!isPlanned(event) && !this.isStalled(event)) this.onFault(`${name} has reported ${show(event)}`)
    }
    const process = new ApplicationProcess(onEvent, this.onFault)
    this.all.push(process)
    return process
  }
}
