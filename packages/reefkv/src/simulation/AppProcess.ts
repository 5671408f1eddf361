/**
 * A process of the application, with a supervisor that starts it again:
 *
 *   down ─start─▶ running ─its function returns─▶ finished (a worker and a process with consumers keep running)
 *     ▲             │
 *     └─ kill, or an uncaught error that a fault explains
 */
import { checkSucceeded } from "@reefkv/client"
import { type Database, KvError } from "@reefkv/database"
import { Host, type Rng } from "@reefkv/sim"
import { errorName, errorText, isError } from "./describeValue.ts"
import { Incarnation, type Owner, passingReasons, type Surroundings } from "./Incarnation.ts"
import { narrated } from "./narrated.ts"
import type { ProcessContext } from "./SimulateOptions.ts"

/** The role of a process. `alone` is for `setup` and `check`, which run without injected faults. */
export type Role = "process" | "worker" | "alone"
export type Main = (db: Database, context: Omit<ProcessContext, "state">) => unknown

/**
 * The most crashes of one process. More crashes than this cannot be due to the injected faults alone, and fail the run.
 */
const crashesMax = 50
const causesMax = 8

const notSimulated =
  "something that is not simulated: real I/O, a dynamic import, a native addon, a function that was saved " +
  "before the run, or a promise that nothing resolves"

export class AppProcess implements Owner {
  readonly name: string
  readonly role: Role
  readonly host: Host
  starts = 0
  /** Undefined while the process is down. */
  incarnation: Incarnation | undefined
  private crashes = 0
  private readonly surroundings: Surroundings
  private readonly main: Main
  private readonly rng: Rng

  constructor(surroundings: Surroundings, name: string, role: Role, main: Main) {
    const { world } = surroundings.driver
    this.surroundings = surroundings
    this.name = name
    this.role = role
    this.main = main
    this.host = new Host(world, `${role} ${name}`)
    this.rng = world.rng(`supervisor ${this.host.index}`)
  }

  get isRunning(): boolean {
    return this.incarnation !== undefined && !this.host.paused
  }
  get hasReturned(): boolean {
    return this.incarnation?.hasReturned === true
  }
  /** True if the process keeps running until the end of the run, as a worker or a process with consumers does. */
  get stays(): boolean {
    return this.role === "worker" || (this.incarnation?.consumers.size ?? 0) > 0
  }

  start(): void {
    const { driver } = this.surroundings
    const start = ++this.starts
    const incarnation: Incarnation = new Incarnation(this.surroundings, this, async (db) => {
      if (start > 1) incarnation.tell("starts again")
      const { signal } = incarnation.ending
      const log = (text: string): void => incarnation.tell(String(text))
      try {
        const context = { name: this.name, start, seed: driver.world.seed, signal, log }
        checkSucceeded(`simulate: the function of ${this.name}`, await this.main(narrated(incarnation, db), context))
        if (this.role !== "alone" && !this.stays) incarnation.tell("returns")
      } catch (error) {
        if (!isAbortBy(signal, error)) return this.onError(error)
      }
      incarnation.hasReturned = true
    })
    this.incarnation = incarnation
  }

  /** Kills the process, so that none of its code runs any more. Call this only between steps. */
  end(): void {
    this.host.kill()
    this.incarnation = undefined
  }

  /** Ends the process, and starts it again a moment later. */
  restart(): void {
    this.end()
    this.host.world.after(this.rng.between(10, 1_000), undefined, () => this.start())
  }

  /** Aborts the signal and stops the consumers, as a program does after SIGTERM. */
  askToStop(): void {
    const { host, incarnation } = this
    if (incarnation === undefined) return
    host.world.after(0, host, () => {
      incarnation.ending.abort()
      for (const consumer of incarnation.consumers.keys()) {
        void consumer.stop().then(() => incarnation.consumers.delete(consumer))
      }
    })
  }

  onError(error: unknown): void {
    const { incarnation, name, role, surroundings } = this
    const { driver } = surroundings
    if (incarnation === undefined) return
    const isPassing = role !== "alone" && surroundings.isExplained(error)
    incarnation.tell(`${isPassing ? "crashes with" : "throws"} ${errorName(error)}`, "throws")
    const fail = (): void => {
      const when = isPassing ? ` in ${this.crashes} starts` : this.starts > 1 ? ` in its start ${this.starts}` : ""
      driver.fail("failed", `${name} threw${when}: ${errorText(error)}`, error)
    }
    // Decide after the step, because until then a function can look stuck although it is about to continue.
    driver.afterStep(() => {
      if (hasPassingCause(error) && this.hasStuckBody) driver.fail("stuck", this.whatItWaitsFor(), error)
      else if (!isPassing || ++this.crashes > crashesMax) fail()
      else if (this.incarnation === incarnation) this.restart()
    })
  }

  /**
   * True if a callback that the database has called, such as a transaction's function, is still running, but waits for
   * no simulated timer or call.
   */
  private get hasStuckBody(): boolean {
    const { incarnation } = this
    if (incarnation === undefined || incarnation.bodies.size === 0) return false
    return !incarnation.timers.hasOfApplication && [...incarnation.calls].every(({ body }) => body !== undefined)
  }

  whatItWaitsFor(): string {
    const { incarnation, name } = this
    if (incarnation === undefined) return `${name} crashes again and again`
    const [body] = incarnation.bodies
    const who = body === undefined ? name : `${name}, in the function of ${body.text},`
    const call = [...incarnation.calls].findLast((open) => open.body === undefined)
    if (call !== undefined) return `${who} waits for ${call.text}`
    return `${who} waits for ${incarnation.timers.hasOfApplication ? "a timer" : notSimulated}`
  }
}

const causesOf = (error: unknown): ReadonlyArray<unknown> => {
  const causes = [error]
  for (let last = error; isError(last) && causes.length < causesMax; last = last.cause) causes.push(last.cause)
  return causes
}

const isPassingError = (error: unknown): boolean => error instanceof KvError && passingReasons.includes(error.reason)

/**
 * True for an AggregateError, as `Promise.any` throws it, in which every error has a transient cause that a fault can
 * explain.
 */
const areAllPassing = (error: unknown): boolean =>
  error instanceof AggregateError &&
  error.errors.length > 0 &&
  error.errors.every((one) => causesOf(one).some(isPassingError))

export const hasPassingCause = (error: unknown): boolean =>
  causesOf(error).some((cause) => isPassingError(cause) || areAllPassing(cause))

/**
 * True if the error results from the abort of `signal`. A worker that has passed its signal to a timer or a transaction
 * ends with such an error.
 */
const isAbortBy = (signal: AbortSignal, error: unknown): boolean =>
  signal.aborted &&
  causesOf(error).some((cause) => cause === signal.reason || (cause instanceof KvError && cause.reason === "closed"))
