/** One start of a simulated process, until it is killed: its database, its timers, and what it is waiting for. */
import type { Store } from "@reefkv/client"
import { type LocalProcess, makeKv, makePaced } from "@reefkv/client"
import {
  type Consumer,
  type Database,
  type DatabaseEvent,
  guarded,
  KvError,
  type Messages,
  makeClock,
  makeDatabase
} from "@reefkv/database"
import { type Cluster, type Host, makeSimClients, type Rng, type WireTap } from "@reefkv/sim"
import { Cause, Exit, Scope } from "effect"
import type { CommonOptions } from "../open/CommonOptions.ts"
import { type SimulatedOpen, simulatedOpenOf } from "../open/simulatedOpen.ts"
import type { Driver, Running } from "./Driver.ts"
import { errorText } from "./describeValue.ts"
import type { JobOutcomes } from "./JobOutcomes.ts"
import type { Plan } from "./Plan.ts"
import type { ProcessGlobals } from "./ProcessGlobals.ts"
import { RandomBytes } from "./RandomBytes.ts"
import { loopTickMs, Timers } from "./Timers.ts"

/** A call of the application that has not ended. */
export interface OpenCall {
  /** The call without its arguments, such as `seats.put`. */
  readonly site: string
  readonly text: string
  /** True if the call ends with a commit. */
  readonly commits: boolean
  /**
   * True for a call inside a transaction. Such a call is never left behind, because a transaction waits for its own
   * calls.
   */
  readonly isInTransaction?: boolean
  /** The function of the application that the call is running, if any. */
  body: OpenBody | undefined
}

/**
 * A running callback of the application that the database has called: the function of a transaction, a lock or a job.
 */
export interface OpenBody {
  readonly text: string
  /**
   * The lease that the function holds, which is how long other processes must wait if this process stops. Undefined for
   * a transaction, which has no lease.
   */
  readonly leaseMs: number | undefined
  /** The work that the process had when the function began: its open calls, and the number of timers that it had set. */
  readonly before: { readonly calls: ReadonlySet<OpenCall>; readonly timers: number }
  readonly job?: OpenJob
  /** Returns the transaction's start timestamp. Present only for the function of a transaction. */
  readonly timestamp?: () => Promise<bigint>
  /** The job that this transaction ends with `job.done(tx)`. */
  ends?: OpenBody
}

export interface OpenJob {
  readonly queue: string
  readonly id: string
  readonly timeoutMs: number | undefined
}

/** What the application is about to do. */
export type NextStep = "read" | "wait" | "write"

/** The moments at which faults are aimed. */
export interface Moments {
  /** The application begins a call, sets a timer or gets a lease. */
  onProgress(incarnation: Incarnation, site: string, next: NextStep): void
  /** The application sends a message with an id of its own. */
  onSend(incarnation: Incarnation, queue: string, id: string): void
  /**
   * A call has committed. If this returns a promise, the application gets the call's result only when that promise
   * resolves.
   */
  delaysResult(incarnation: Incarnation, call: OpenCall): Promise<void> | undefined
  /**
   * A function of the application has returned. If this returns a promise, the database gets the function's result only
   * when that promise resolves.
   */
  delaysReturn(incarnation: Incarnation, site: string, body: OpenBody): Promise<void> | undefined
  /** The function of a transaction has returned, and its commit has not begun. */
  onCommitDue(incarnation: Incarnation, site: string): void
  /** The function of a job or a lock has returned, and the database does not know that yet. */
  onWorkDone(incarnation: Incarnation, site: string): void
  /** Returns true if the transaction that is beginning should get an injected conflict. */
  drawsConflict(incarnation: Incarnation, site: string): boolean
  onConflict(incarnation: Incarnation): void
  tapOf(incarnation: Incarnation): WireTap
}

/** What all processes of a run share. */
export interface Surroundings {
  readonly driver: Driver
  readonly cluster: Cluster
  readonly moments: Moments
  readonly plan: Pick<Plan<unknown>, "leaseMs" | "options">
  readonly globals: ProcessGlobals
  readonly jobs: JobOutcomes
  readonly open: SimulatedOpen
  /** True if the faults so far can explain the error, so that a correct program could fail with it too. */
  readonly isExplained: (error: unknown) => boolean
}

/** The process of which an incarnation is one start. */
export interface Owner {
  readonly name: string
  readonly host: Host
  readonly starts: number
  onError(error: unknown): void
}

/** The reasons of transient errors, with which a correct program can fail while a fault lasts. */
export const passingReasons: ReadonlyArray<string> = ["undetermined", "unavailable", "deadline", "conflict"]

/** A commit limit that forces a conflict, because no commit timestamp is this low. */
const passedLimit = { timestamp: 1n, renew: async () => 1n }

export class Incarnation implements Running {
  readonly name: string
  readonly owner: Owner
  readonly surroundings: Surroundings
  readonly timers: Timers
  readonly random: Rng
  readonly bytes: RandomBytes
  readonly local: LocalProcess
  readonly calls = new Set<OpenCall>()
  readonly bodies = new Set<OpenBody>()
  readonly consumers = new Map<Consumer, Messages>()
  readonly ending = new AbortController()
  hasReturned = false
  /** True while a call starts a transaction that should get an injected conflict. */
  wantsConflict = false
  private readonly startedMs: number

  /** Starts the host. `main` runs when the database is connected. */
  constructor(surroundings: Surroundings, owner: Owner, main: (db: Database) => void) {
    const { driver, plan } = surroundings
    const { host, name, starts } = owner
    const timers = new Timers(host)
    this.name = name
    this.owner = owner
    this.surroundings = surroundings
    this.timers = timers
    this.random = driver.world.rng(`application ${host.index} ${starts}`)
    this.bytes = new RandomBytes(driver.world, `bytes ${host.index} ${starts}`)
    this.startedMs = host.monotonicMs()
    host.beforeTask = () => driver.enter(this)
    host.start(this.clientsWith(plan.options), {
      onStarted: (clients) =>
        main(
          this.databaseOver(
            makeKv(clients, async () => {}),
            plan.options
          )
        ),
      onFailure: (cause) => driver.fail("failed", `${name} cannot connect: ${errorText(Cause.squash(cause))}`)
    })
    this.local = {
      context: host.context,
      hold: (call) => call,
      // globals.ts replaces `process.nextTick`, so that the tick runs within the step of this process.
      nextTick: (task) => process.nextTick(task),
      refuseRealDatabase: () => {
        if (driver.current !== this) return
        const problem =
          `${name} has used a database that was opened before the run, and would get no faults. Open it at its first use, ` +
          "and forget it after other tests, or pass the db of the process to your code"
        throw driver.fail("not-simulated", problem)
      },
      paced: makePaced({
        setTimeout: (task, ms) => timers.set(ms, task),
        setImmediate: (task) => timers.set(loopTickMs, task)
      })
    }
    simulatedOpenOf.set(this.local, surroundings.open)
  }

  /** The longest lease that the process holds. */
  get leaseMs(): number | undefined {
    const longest = [...this.bodies].reduce((most, { leaseMs = 0 }) => Math.max(most, leaseMs), 0)
    return longest === 0 ? undefined : longest
  }

  wallMs(): number {
    return Math.floor(this.owner.host.wallMs())
  }
  monotonicMs(): number {
    return this.owner.host.monotonicMs() - this.startedMs
  }
  onTimer(): void {
    this.surroundings.moments.onProgress(this, "timer", "wait")
  }
  onUncaught(error: unknown): void {
    this.owner.onError(error)
  }

  /** Adds a line to the story. `kind` must be equal for lines that differ only in their values. */
  tell(text: string, kind?: string, detail?: string): void {
    this.surroundings.driver.tell({ who: this.name, text, kind, ...(detail === undefined ? {} : { detail }) })
  }

  /**
   * Opens a further database in this process. `given` holds the options of `open` or `connect`, which take precedence
   * over the options of `simulate`.
   */
  connectAgain(given: CommonOptions): Database {
    const common = this.surroundings.plan.options
    const { isolation = common.isolation, slowMs, timeoutMs = common.timeoutMs } = given
    const onEvent = (event: DatabaseEvent): void => {
      for (const listener of [common.onEvent, given.onEvent]) if (listener !== undefined) guarded(listener)(event)
    }
    const options = { isolation, onEvent, slowMs, ...(timeoutMs === undefined ? {} : { timeoutMs }) }
    // The clients end with the host, so nothing closes their scope. They send nothing before their first call.
    const exit = this.owner.host.fork(Scope.provide(this.clientsWith(options), Scope.makeUnsafe())).pollUnsafe()
    if (exit === undefined) throw new Error("the clients of a simulated process were not made at once")
    if (Exit.isFailure(exit)) throw Cause.squash(exit.cause)
    return this.databaseOver(
      makeKv(exit.value, async () => {}),
      options
    )
  }

  private clientsWith({ onEvent: _, slowMs: __, ...options }: CommonOptions) {
    const { cluster, moments } = this.surroundings
    const { rpc, scheduler } = cluster
    const hostOf = (id: number) => cluster.storeOf(id)?.host
    return makeSimClients({ host: this.owner.host, rpc, scheduler, hostOf, tap: moments.tapOf(this) }, options)
  }

  private databaseOver(store: Store, options: CommonOptions): Database {
    const { host } = this.owner
    const { isExplained, jobs, plan } = this.surroundings
    const clock = makeClock(
      () => host.monotonicMs(),
      (ms, ring) => {
        const timer = this.timers.set(Math.max(1, ms), ring)
        return () => this.timers.clear(timer)
      }
    )
    const onEvent = (event: DatabaseEvent): void => {
      const about = "queue" in event ? ` of ${event.queue}` : "collection" in event ? ` of ${event.collection}` : ""
      const work = event.type === "failed" ? ` in ${event.work}` : ""
      const error = "error" in event ? event.error : undefined
      // Keep transient failures of background work out of the story. Every partition causes some, the work is retried,
      // and the errors would bury the application's calls.
      const isNoise = event.type === "failed" && error instanceof KvError && passingReasons.includes(error.reason)
      if (!isNoise)
        this.tell(`event ${event.type}${about}${work}`, event.type, "error" in event ? errorText(error) : undefined)
      if (event.type === "job-failed")
        jobs.onFailure(this.name, event.queue, { seed: host.world.seed, error, isExplained: isExplained(error) })
      if (options.onEvent !== undefined) guarded(options.onEvent)(event)
    }
    return makeDatabase(
      { ...store, transaction: this.withConflicts(store) },
      {
        leaseMs: plan.leaseMs,
        clock,
        onEvent,
        processName: this.name,
        slowMs: options.slowMs,
        timeoutMs: options.timeoutMs
      }
    )
  }

  private withConflicts(store: Store): Store["transaction"] {
    return (body, options) => {
      if (!this.wantsConflict || typeof body !== "function") return store.transaction(body, options)
      this.wantsConflict = false
      const { moments } = this.surroundings
      let runs = 0
      // A read-only transaction has no commit, and so no conflict. Record the fault only when the function runs again,
      // or when the transaction fails with the conflict.
      const withLimit: typeof body = (txn) => {
        if (++runs === 1) txn.limitCommit(passedLimit)
        if (runs === 2) moments.onConflict(this)
        return body(txn)
      }
      return store.transaction(withLimit, options).catch((error: unknown) => {
        if (runs === 1 && error instanceof KvError && error.reason === "conflict") moments.onConflict(this)
        throw error
      })
    }
  }
}
