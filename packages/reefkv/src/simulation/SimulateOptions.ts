/** The options and the result of `simulate`. */

import type { Database, Duration } from "@reefkv/database"
import type { CommonOptions } from "../open/CommonOptions.ts"

/** The second argument of every function that `simulate` runs. */
export interface ProcessContext<State = undefined> {
  /** The name of the process. */
  readonly name: string
  /** The number of this start. It is 1 at first, and grows after each kill or crash. */
  readonly start: number
  readonly seed: number
  /** This signal is aborted at the end of the run, before `check`. A worker must then return. */
  readonly signal: AbortSignal
  /** What the option `state` has returned for this run. */
  readonly state: State
  /** Adds a line to the story, for example about an effect outside the database. */
  log(text: string): void
}

export type ProcessFunction<State = undefined> = (db: Database, context: ProcessContext<State>) => unknown

/** Each kind of fault except `lateRequests` is on, unless you set it to false. */
export interface FaultOptions {
  /** A process ends at once, without `finally`, and starts again. */
  readonly kills?: boolean
  /**
   * A process is frozen for a while. If it holds a lock or runs a job, the pause outlasts the lease. This kind also
   * includes delays of a single call or job.
   */
  readonly pauses?: boolean
  /** A process cannot reach the cluster for a while. */
  readonly partitions?: boolean
  /** A write is committed, but its answer is lost, so the call fails as `undetermined`. */
  readonly lostAnswers?: boolean
  /** A transaction has a conflict, so its function runs again. */
  readonly conflicts?: boolean
  /** A store or the scheduler is killed, paused or cut off, or a region splits. */
  readonly cluster?: boolean
  /**
   * The wall clocks of the processes differ, by up to six minutes. No process's clock is ahead of the clock of `setup`,
   * `check` and the database.
   */
  readonly clocks?: boolean
  /**
   * A request reaches the cluster seconds late, or twice. Its process is often paused or cut off meanwhile, for longer
   * than its locks live. This kind is off, unless you set it to true.
   */
  readonly lateRequests?: boolean
}

export interface SimulateOptions<State = undefined> {
  /** How many seeds to run. Default 20. */
  readonly seeds?: number
  /** The first of these seeds. Default 1. */
  readonly firstSeed?: number
  /** Runs only this seed, to repeat a failure. The environment variable `REEFKV_SEED` does the same. */
  readonly seed?: number
  /**
   * Creates the world outside the database, such as a list of sent mails. It is called for each run. All processes
   * share the result, and it survives their kills. The function must not be `async`.
   */
  readonly state?: () => State
  /** Runs first, in its own process and without faults. */
  readonly setup?: ProcessFunction<State>
  /** The processes of the application, by name. Each starts again after a kill, until its function has returned. */
  readonly processes: Readonly<Record<string, ProcessFunction<State>>>
  /** Processes that run until the end, such as consumers and watchers. They always start again after a kill. */
  readonly workers?: Readonly<Record<string, ProcessFunction<State>>>
  /** Runs last, in a new process and without faults. The seed fails if this function throws. */
  readonly check?: ProcessFunction<State>
  /** Turns single kinds of faults on or off. `false` turns all off. */
  readonly faults?: FaultOptions | boolean
  /** The options of each process's database, as for `connect`. */
  readonly options?: CommonOptions
  /**
   * How much virtual time the processes may take after the last fault. The run also waits this long for the messages
   * of consumed queues. Default `"5m"`.
   */
  readonly timeLimit?: Duration
}

export interface SimulationReport {
  /** The seeds that have passed. Two runs with the same hash had the same calls and faults at the same times. */
  readonly seeds: ReadonlyArray<{ readonly seed: number; readonly hash: string }>
  /** How often each kind of fault occurred in all seeds together. `lateRequests` is present only if it is on. */
  readonly faults: Readonly<Record<Exclude<keyof FaultOptions, "lateRequests">, number> & { lateRequests?: number }>
}
