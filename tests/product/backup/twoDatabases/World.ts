/** Machines that share one archive, and the steps of their operator. Each step checks its outcome against the oracle. */
import { cpSync, existsSync, lstatSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { freeAddresses } from "@reefkv/node/testing"
import { runAt } from "../../../../packages/ctl/test/support/runCtl.ts"
import { open } from "../../../../packages/reefkv/src/index.ts"
import { pause } from "../../virtualTime.ts"
import { isCluster, isContainer, type Kind, orders, ordersIn, type Started, startKind } from "./kinds.ts"
import { type Disk, type Identity, isEmpty, Oracle, type Process, type Verdict } from "./Oracle.ts"
import { type Connection, type Outage, SharedArchive } from "./SharedArchive.ts"

/** A database with data waits at most this long for its archive. */
const archiveWaitMsMax = 3_000
/** What else a start may take after its first request. A directory that becomes a node elects its scheduler then. */
const restMsMax = (kind: Kind): number => (isCluster(kind) ? 2_900 : 200)
/** A container that may write does so within this time. It can first take a dead holder for alive. */
const takeoverMsMax = 20_000

/** `own` is the disk that has last served on the machine, and `refused` the one whose start has last failed. */
export type DiskChoice = "own" | "refused" | "old copy" | Identity["origin"]

interface Running extends Process, Started {
  readonly connection: Connection
}

export interface Machine {
  readonly name: string
  kind: Kind
  readonly addresses: Array<string>
  readonly disks: Partial<Record<DiskChoice, Disk>>
  running?: Running | undefined
  outage?: Outage | undefined
  /** The command that a refusal has named, and the length of the log at that time. */
  advice?: { readonly args: Array<string>; readonly objects: number } | undefined
}

const failureOf = (call: Promise<unknown>): Promise<Error | undefined> =>
  call.then(
    () => undefined,
    (error) => error
  )

export class World {
  readonly oracle = new Oracle()
  /** The steps so far, with their outcomes. */
  readonly story: Array<string> = []
  private readonly archive = new SharedArchive()
  private readonly folder = mkdtempSync(join(existsSync("/dev/shm") ? "/dev/shm" : tmpdir(), "reefkv-two-"))
  private readonly machines: Array<Machine> = []
  private readonly killed: Array<{ connection: Connection; ended: Promise<void> }> = []
  private brokenRule: string | undefined
  private names = 0

  /** Returns the broken rule with the steps that led to it, or undefined. */
  static async play(steps: (world: World) => Promise<void>): Promise<string | undefined> {
    await using world = new World()
    const failure = await failureOf(steps(world).then(() => world.finish()))
    return failure && [world.brokenRule ?? failure.stack, ...world.story].join("\n  ")
  }

  add(kind: Kind): Machine {
    const machine = { name: String.fromCharCode(97 + this.machines.length), kind, addresses: [], disks: {} }
    this.machines.push(machine)
    return machine
  }

  /** Starts a database, which then writes. With `delayMsMax`, each of its requests to the archive is slow. */
  async start(machine: Machine, choice: DiskChoice, delayMsMax = 0): Promise<void> {
    const { kind, outage } = machine
    const step = this.tell(machine, `starts on its ${choice} disk`)
    const disk = await this.diskFor(machine, choice)
    const process: Process = { name: `${machine.name} (${kind})`, kind, disk, isConnected: outage === undefined }
    const connection = this.archive.connect(machine.name, () => {
      const broken = this.oracle.onLogObject(process)
      this.brokenRule ??= broken
    })
    connection.setOutage(outage)
    connection.archive.faults.delayMsMax = delayMsMax
    const [verdict, hadData] = [this.decide(process), !isEmpty(disk)]
    const started = await startKind(kind, disk.directory, connection.archive.name, machine.addresses).catch((error) => {
      process.isConnected = false
      machine.disks.refused = disk
      disk.wasRefused = true
      this.onRefusal(machine, verdict(), error, step)
    })
    connection.archive.faults.delayMsMax = 0
    if (started === undefined) return
    machine.running = Object.assign(process, started, { connection })
    machine.disks.own = disk
    if (machine.disks.refused === disk) delete machine.disks.refused
    const { code, must } = verdict()
    const rule = code === "behind-archive" ? "rule B" : "rule A"
    this.check(must !== "refuse" || (isContainer(kind) && code === undefined), `${rule}: ${process.name} serves`)
    const tookMs = Date.now() - (connection.firstRequestMs ?? Date.now())
    const isLate = hadData && !isContainer(kind) && delayMsMax === 0 && tookMs > archiveWaitMsMax + restMsMax(kind)
    this.check(!isLate, `liveness: ${process.name} serves only ${tookMs} ms after its first request`)
    await this.write(machine)
  }

  /** Writes an order. If the archive is reachable, a flush must then bring all orders of the database into a restore. */
  async write(machine: Machine): Promise<void> {
    const process = machine.running
    const order = await this.order(machine)
    if (order === undefined) return
    if (process.isConnected) await this.flush(process, order)
    else process.disk.hasServedUnbacked = true
  }

  /** Copies the disk of the running database, which then writes on. */
  async snapshot(machine: Machine): Promise<void> {
    this.tell(machine, "is copied")
    await pause(1)
    machine.disks["old copy"] = this.copyOf(machine.running.disk)
    await this.write(machine)
  }

  async stop(machine: Machine): Promise<void> {
    const process = machine.running
    const step = this.tell(machine, "stops")
    machine.running = undefined
    const failure = await failureOf(process.stop())
    step(failure?.message)
    if (process.isConnected && this.oracle.writer === process && this.oracle.isRightful(process)) {
      this.check(failure === undefined || isContainer(process.kind), `liveness: ${process.name} cannot stop`)
      this.oracle.close()
    }
    process.isConnected = false
    process.connection.setOutage("failing")
  }

  /** Kills the database right after a write. The machine keeps what the disk had at that moment. */
  async kill(machine: Machine): Promise<void> {
    const process = machine.running
    const isStandby = isContainer(process.kind) && !(process.isConnected && this.oracle.writer === process)
    if (!isStandby) await this.order(machine)
    this.tell(machine, "is killed")
    await pause(1)
    process.isConnected = false
    process.connection.setOutage("silent")
    machine.running = undefined
    machine.disks.own = this.copyOf(process.disk)
    const ended = process.discard()
    this.killed.push({ connection: process.connection, ended })
    // The next node needs the ports.
    if (isCluster(process.kind)) await ended
  }

  /** Begins or ends an outage between this machine and the archive. A database that serves must keep serving. */
  async setOutage(machine: Machine, outage: Outage | undefined): Promise<void> {
    this.tell(machine, outage === undefined ? "reaches the archive again" : `has a ${outage} archive`)
    machine.outage = outage
    const process = machine.running
    if (process === undefined) return
    process.isConnected = outage === undefined
    process.connection.setOutage(outage)
    if (process.isConnected || !isContainer(process.kind)) await this.write(machine)
  }

  /** Runs the command that the machine's last refusal has named. It must work unless the log has grown since. */
  async declareDead(machine: Machine): Promise<void> {
    const { args, objects } = machine.advice
    const step = this.tell(machine, `runs ctl ${args.join(" ")}`)
    this.archive.connect(machine.name)
    const wasClosed = this.oracle.isClosed
    // No server listens at that address, because the command must not need one.
    const printed = await runAt(freeAddresses(1)[0], ...args)
    const failure = typeof printed === "string" ? printed : undefined
    step(failure)
    const isCurrent = objects === this.oracle.senders.length
    if (!isCurrent) this.check(failure !== undefined, "rule A: an outdated command has declared a database dead")
    else if (!wasClosed) this.check(failure === undefined, "liveness: the command of the refusal fails")
    if (isCurrent) this.oracle.close()
    else machine.advice = undefined
  }

  /** Checks that each database that runs still does what it must, and that no confirmed order is lost. */
  private async finish(): Promise<void> {
    for (const machine of this.machines) {
      if (machine.outage !== undefined) await this.setOutage(machine, undefined)
      else if (machine.running !== undefined) await this.write(machine)
    }
    this.checkSafeIn(await this.restoredOrders())
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { connection } of this.killed) connection.setOutage("failing")
    const running = this.machines.flatMap((machine) => machine.running ?? [])
    await Promise.all([...this.killed.map(({ ended }) => ended), ...running.map(({ discard }) => discard())])
    this.archive[Symbol.dispose]()
    rmSync(this.folder, { recursive: true })
  }

  /** Adds a step to the story. The returned function adds its failure. */
  private tell({ kind, name }: Machine, what: string): (failure: string | undefined) => void {
    const at = this.story.push(`${name} (${kind}) ${what}`) - 1
    return (failure) => {
      if (failure !== undefined) this.story[at] += `: ${failure}`
    }
  }

  /** Throws if a rule is broken, including one that an upload has broken in the background. */
  private check(isKept: boolean, rule: string): void {
    if (!isKept) this.brokenRule ??= rule
    if (this.brokenRule !== undefined) throw new Error(this.brokenRule)
  }

  /**
   * Asks the oracle before a call. The returned function gives the verdict after it, which is open if the call has
   * raced with the upload of another database.
   */
  private decide(process: Process): () => Verdict {
    const { senders, writer } = this.oracle
    const [verdict, { length }] = [this.oracle.verdictOn(process), senders]
    const mayLose = isContainer(process.kind) || isEmpty(process.disk) || writer === undefined
    return () => {
      const hasRaced = senders.slice(length).some((sender) => sender !== process)
      return verdict.must === "serve" && mayLose && hasRaced ? { must: "either" } : verdict
    }
  }

  private onRefusal(machine: Machine, { code, must }: Verdict, error, step): void {
    const message = error.problems?.join("; ") ?? error.message
    step(message)
    this.check(must !== "serve", `liveness: ${machine.name} (${machine.kind}) is refused`)
    if (code === undefined) return
    this.check(error.code === code, `the refusal has the code ${error.code}, and not ${code}`)
    this.check(!message.includes("--abandon"), "the refusal advises a command that deletes all keys")
    if (code !== "archive-in-use") return
    const command = /reefkv ctl (backup declare-dead \S+ --database [\w-]+)/.exec(message)?.[1]
    this.check(command !== undefined, "the refusal names no command that declares the database dead")
    machine.advice = { args: command.split(" "), objects: this.oracle.senders.length }
  }

  /** Returns the order if it was acknowledged. */
  private async order(machine: Machine): Promise<string | undefined> {
    const process = machine.running
    const { db, disk, kind, name } = process
    const verdict = isContainer(kind) ? this.decide(process) : () => ({ must: "serve" })
    for (const beganMs = Date.now(); ; await pause(1_000)) {
      const order = `order ${++this.names}`
      const step = this.tell(machine, `writes ${order}`)
      const failure = await failureOf(db.in(orders).put([order], order))
      step(failure?.message)
      const { must } = verdict()
      this.check(failure !== undefined || must !== "refuse", `rule A: ${name} acknowledges a write`)
      if (failure === undefined) {
        disk.orders.add(order)
        if (kind === "durable") this.oracle.safe.add(order)
        return order
      }
      if (must !== "serve") return undefined
      this.check(isContainer(kind) && Date.now() - beganMs < takeoverMsMax, `liveness: ${name} refuses a write`)
    }
  }

  private async flush(process: Running, order: string): Promise<void> {
    const { db, disk, kind, name } = process
    const failure = await failureOf(db.flushBackup())
    if (failure !== undefined) this.story.push(`${name} cannot flush: ${failure.message}`)
    // A container that has lost unsent writes to its successor reports that at each flush, but sends its later writes.
    const hasLostWrites = isContainer(kind) && !disk.orders.isSubsetOf(new Set(await ordersIn(db)))
    if (failure !== undefined && !hasLostWrites) {
      this.check(this.oracle.mayServeUnbacked(process), `two histories: ${name} serves, but cannot flush`)
      this.check((await db.backupStatus())?.problem !== undefined, `the status of ${name} hides its failing backup`)
      disk.hasServedUnbacked = true
      return
    }
    const restored = await this.restoredOrders()
    const own = isContainer(kind) ? [order] : disk.orders
    for (const one of own) {
      this.oracle.safe.add(one)
      disk.identity.sent.add(one)
    }
    disk.hasServedUnbacked = false
    this.checkSafeIn(restored)
    this.check(`${await ordersIn(db)}` === `${restored}`, `two histories: ${name} differs from a restore`)
  }

  private checkSafeIn(restored: Array<string>): void {
    const lost = [...this.oracle.safe.difference(new Set(restored))]
    this.check(lost.length === 0, `two histories: a restore lacks ${lost.join(", ")}`)
  }

  private async restoredOrders(directory = ":memory:"): Promise<Array<string>> {
    await using db = await open(directory, { onEvent() {} })
    await db.restore(this.archive.connect("operator").archive.name)
    return await ordersIn(db)
  }

  private newDirectory(): string {
    return join(this.folder, `disk-${++this.names}`)
  }

  /** No other thread writes while virtual time has just advanced, so a copy then equals the disk after a kill. */
  private copyOf(disk: Disk): Disk {
    const directory = this.newDirectory()
    cpSync(disk.directory, directory, { recursive: true, filter: (path) => !lstatSync(path).isSocket() })
    return { ...disk, directory, orders: new Set(disk.orders) }
  }

  private async diskFor(machine: Machine, choice: DiskChoice): Promise<Disk> {
    if (choice === "own" || choice === "refused") return machine.disks[choice]
    if (choice === "old copy") return this.copyOf(machine.disks[choice])
    const identity = { origin: choice, sent: new Set<string>(), hasUploaded: false }
    const disk = { identity, directory: this.newDirectory(), orders: new Set<string>(), hasServedUnbacked: false }
    if (choice === "restored by hand") await this.restoredOrders(disk.directory)
    if (choice === "seeded") {
      await using script = await open(disk.directory, { onEvent() {} })
      await script.in(orders).put(["seed"], "seed")
      disk.orders.add("seed")
    }
    return disk
  }
}
