/**
 * One run of an application:
 *
 *   start the cluster ─▶ setup ─▶ processes and workers, under faults, until the work is done ─▶ stop the workers ─▶ check
 */
import { inspect, types } from "node:util"
import { loadChanges, loadCronLibrary, loadIndexCheck } from "@reefkv/database"
import { Livelock } from "@reefkv/sim"
import { AppProcess, hasPassingCause, type Main, type Role } from "./AppProcess.ts"
import { Driver, Failure } from "./Driver.ts"
import { describeTime, errorText } from "./describeValue.ts"
import { type FaultCounts, Faults, noFaults } from "./Faults.ts"
import { withSimulatedGlobals } from "./globals.ts"
import type { Incarnation, Surroundings } from "./Incarnation.ts"
import { JobOutcomes } from "./JobOutcomes.ts"
import { openSimulated } from "./Opened.ts"
import { asyncStateProblem, type Plan } from "./Plan.ts"
import { ProcessGlobals } from "./ProcessGlobals.ts"
import { QueueObserver } from "./QueueObserver.ts"
import type { ProcessFunction } from "./SimulateOptions.ts"
import type { Story } from "./Story.ts"
import { startCluster } from "./startCluster.ts"

export interface SeedResult {
  readonly seed: number
  /** A hash of every byte that the hosts have sent. */
  readonly hash: string
  /** The hash of `Driver.course`, which covers the calls and their times, but no values. */
  readonly courseHash: string
  readonly jobs: JobOutcomes
  readonly virtualMs: number
  readonly faults: FaultCounts
  readonly story: Story
  readonly failure: Failure | undefined
  /**
   * The state before `check`, as text with the times masked. The text can be compared only between runs in the same
   * real process.
   */
  readonly stateWithoutTimes: string | undefined
}

/** The time after the last fault in which late requests arrive, and workers connect again and see the last changes. */
const catchUpMs = 5_000

export const runSeed = async <State>(plan: Plan<State>, seed: number): Promise<SeedResult> => {
  await Promise.all([loadChanges(), loadCronLibrary(), loadIndexCheck()])
  const driver = new Driver(seed)
  let faults = noFaults()
  let run: Run<State> | undefined
  const jobs = new JobOutcomes()
  await withSimulatedGlobals(driver, async (patches) => {
    try {
      const cluster = await startCluster(driver)
      plan.onCluster?.(cluster)
      run = new Run({ driver, cluster, jobs, globals: new ProcessGlobals(driver, patches) }, plan)
      faults = run.faults.counts
      await run.all()
    } catch (error) {
      if (error instanceof Failure) return
      const isEndless = error instanceof Livelock
      const what = isEndless
        ? "virtual time is not advancing"
        : "the simulated cluster has failed, which is a bug in ReefKV"
      driver.fail(isEndless ? "stuck" : "failed", `${what}: ${errorText(error)}`, error)
    }
  })
  const { course, failure, story, world } = driver
  course.add(world.nowMs, "end")
  return {
    seed,
    hash: world.trace.hash(),
    courseHash: course.hash(),
    jobs,
    virtualMs: world.nowMs,
    faults,
    story,
    failure,
    stateWithoutTimes: run?.stateWithoutTimes
  }
}

/** Matches a time near the start of a run, written in seconds, in milliseconds or as a date. */
const timePattern = /\b176\d{7}(?:\d{3})?(?:\.\d+)?|\b202[56]-\d\d-\d\dT[\d:.]+Z/g
const stateLimits = { depth: 8, maxArrayLength: 1_000, breakLength: Number.POSITIVE_INFINITY, customInspect: false }

class Run<State> {
  readonly faults: Faults
  stateWithoutTimes: string | undefined
  private readonly driver: Driver
  private readonly plan: Plan<State>
  private created: { readonly state: State } | undefined
  private readonly surroundings: Surroundings
  private readonly queues: QueueObserver

  constructor(parts: Pick<Surroundings, "cluster" | "driver" | "globals" | "jobs">, plan: Plan<State>) {
    const { cluster, driver } = parts
    const faults = new Faults(driver, cluster, plan)
    const isExplained = (error: unknown): boolean => faults.explaining > 0 && hasPassingCause(error)
    this.faults = faults
    this.driver = driver
    this.plan = plan
    this.surroundings = { ...parts, plan, moments: faults, open: openSimulated, isExplained }
    this.queues = new QueueObserver(this.surroundings)
  }

  async all(): Promise<void> {
    const { driver, faults, plan } = this
    await this.runAlone("setup", plan.setup)
    const all = [
      ...plan.workers.map(([name, main]) => this.processOf(name, "worker", main)),
      ...plan.processes.map(([name, main]) => this.processOf(name, "process", main))
    ]
    const rng = driver.world.rng("starts")
    // Most races need processes that start together, and some need one that is late.
    const spreadMs = rng.pick([0, 0, 5, 50])
    for (const one of all) driver.world.after(rng.double() * spreadMs, undefined, () => one.start())
    faults.begin(all)
    const horizonMs = await this.finishWork(all)
    faults.calm()
    if (plan.hasLateRequests || all.some(({ stays }) => stays)) {
      await driver.pass(catchUpMs)
      await this.finishWork(all, horizonMs)
    }
    await this.stop(all)
    this.stateWithoutTimes = inspect(this.created?.state, stateLimits).replace(timePattern, "time")
    await this.runAlone("check", plan.check)
  }

  private processOf(name: string, role: Role, main: ProcessFunction<State>): AppProcess {
    const withState: Main = (db, context) => {
      // The first process creates the state, so that it is made with simulated time and randomness.
      this.created ??= { state: this.plan.state() }
      if (types.isPromise(this.created.state)) throw this.driver.fail("not-simulated", asyncStateProblem)
      return main(db, { ...context, ...this.created })
    }
    return new AppProcess(this.surroundings, name, role, withState)
  }

  private async runAlone(name: string, main: ProcessFunction<State> | undefined): Promise<void> {
    if (main === undefined) return
    const alone = this.processOf(name, "alone", main)
    alone.start()
    await this.awaitAll([alone], ({ hasReturned }) => hasReturned, "has not returned")
    await this.stop([alone])
  }

  /**
   * Waits until the processes have returned, and the work that they have left is done: open calls, timers and messages. Work that is
   * due after the time limit is left undone. Returns the time of that limit.
   */
  private async finishWork(all: ReadonlyArray<AppProcess>, knownHorizonMs?: number): Promise<number> {
    const { driver, faults, plan } = this
    const isReady = (one: AppProcess): boolean => one.isRunning && (one.hasReturned || one.role === "worker")
    const advice = "A process that runs until the end belongs in workers, and a slow one needs a higher timeLimit"
    await this.awaitAll(all, isReady, "has not returned", advice)
    const returnedMs = driver.world.nowMs
    const horizonMs = (): number => knownHorizonMs ?? Math.max(returnedMs, faults.endMs) + plan.timeLimitMs
    const isIdle = ({ incarnation, stays }: AppProcess): boolean =>
      stays || (incarnation?.calls.size === 0 && !incarnation.timers.hasAwaitedUntil(horizonMs()))
    const isDone = (): boolean => {
      if (!all.every((one) => isReady(one) && isIdle(one))) return false
      const consumed = all.flatMap(({ incarnation }) => [...(incarnation?.consumers.values() ?? [])])
      return this.queues.areEmptyUntil(consumed, horizonMs(), faults.explaining)
    }
    this.queues.forget()
    if (!(await driver.poll(isDone, horizonMs)) && knownHorizonMs === undefined) {
      driver.tell({ who: "simulate", text: "timed out with messages, calls or timers still pending" })
    }
    await this.awaitAll(all, isReady, "has not returned", advice)
    return horizonMs()
  }

  private async stop(all: ReadonlyArray<AppProcess>): Promise<void> {
    const asked = new WeakSet<Incarnation>()
    const hasStopped = (one: AppProcess): boolean => {
      const { incarnation } = one
      if (incarnation === undefined) return false
      // Ask each start of the process separately, because a worker can crash while it stops, and is then restarted.
      if (!asked.has(incarnation)) one.askToStop()
      asked.add(incarnation)
      const { bodies, consumers, ending, hasReturned } = incarnation
      return ending.signal.aborted && hasReturned && consumers.size === 0 && bodies.size === 0
    }
    const advice = "Workers, jobs and the functions of transactions must end when context.signal is aborted, or earlier"
    await this.awaitAll(all, hasStopped, "has not stopped", advice)
    for (const one of all) one.end()
  }

  private async awaitAll(
    all: ReadonlyArray<AppProcess>,
    holds: (one: AppProcess) => boolean,
    problem: string,
    advice?: string
  ): Promise<void> {
    const { driver, faults, plan } = this
    const startMs = driver.world.nowMs
    const late = (): ReadonlyArray<AppProcess> => all.filter((one) => !holds(one))
    await driver.poll(
      () => late().length === 0,
      () => Math.max(startMs, faults.endMs) + plan.timeLimitMs
    )
    const [first] = late()
    if (first === undefined) return
    const limit = describeTime(plan.timeLimitMs)
    const message = `${first.name} ${problem} after ${limit} of virtual time: ${first.whatItWaitsFor()}`
    driver.fail("stuck", advice === undefined ? message : `${message}. ${advice}`)
    throw driver.failure
  }
}
