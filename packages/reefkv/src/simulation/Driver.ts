/**
 * Runs a simulated world in which some hosts run `async` code. The order of microtasks is deterministic, so it is
 * enough to let all microtasks finish after each step of such a host. All code that runs until then belongs to that
 * host.
 *
 * The driver waits for the microtasks with `process.nextTick`: a tick that is requested from a microtask runs once the
 * microtask queue is empty. The event loop runs only while a step waits for a real computation, so only then can code
 * of the test runner interleave.
 */
import { AsyncLocalStorage } from "node:async_hooks"
import { enterProcess, type LocalProcess } from "@reefkv/client"
import { type Rng, Trace, World } from "@reefkv/sim"
import type { Computations } from "./Computations.ts"
import type { RandomBytes } from "./RandomBytes.ts"
import type { SimulationErrorReason } from "./SimulationError.ts"
import { Story, type StoryLine } from "./Story.ts"
import type { Timers } from "./Timers.ts"

/** A simulated process, as the replacements of global functions see it when it calls them. */
export interface Running {
  readonly name: string
  readonly local: LocalProcess
  readonly timers: Timers
  readonly random: Rng
  readonly bytes: RandomBytes
  wallMs(): number
  monotonicMs(): number
  /** The application has set a timer. */
  onTimer(): void
  /** A callback of the application has thrown. */
  onUncaught(error: unknown): void
}

export class Failure {
  readonly reason: SimulationErrorReason
  readonly message: string
  readonly cause: unknown

  constructor(reason: SimulationErrorReason, message: string, cause?: unknown) {
    this.reason = reason
    this.message = message
    this.cause = cause
  }
}

/**
 * Detects busy loops. The clock stands still during a step, so a process that reads it or calls `nextTick` this often
 * in one step is waiting for time to pass.
 */
const spinsMax = 1_000_000

export class Driver {
  /** The driver of the run that is going on. */
  static active: Driver | undefined

  readonly world: World
  readonly story = new Story()
  /**
   * A trace of which process called what and when, without the values. Values are left out because libraries keep
   * random bytes and counters in their modules, so the ids that they generate differ between runs of one seed. The
   * world's trace, in contrast, covers every byte.
   */
  readonly course = new Trace(0)
  /** The real asynchronous work of the run. Set only while the globals are replaced. */
  computations: Computations | undefined
  /** Called after the real event loop has run within a step. */
  afterLoopTicks: (() => void) | undefined
  /** The first failure. The run ends after the step in which it occurs. */
  failure: Failure | undefined
  /** The virtual time at which the first process began. */
  private startMs: number | undefined
  private readonly deferred: Array<() => void> = []
  private readonly stepChecks: Array<(running: Running) => void> = []
  private readonly nextTick = process.nextTick
  /** Distinguishes the code of the run from the test runner's code, while the event loop runs. */
  private readonly context = new AsyncLocalStorage<true>()
  private stepping: Running | undefined
  private isLoopRunning = false
  private hasNewTicks = false
  private spins = 0

  constructor(seed: number) {
    this.world = new World({ seed, trace: new Trace(0), preemption: 0, budget: Number.POSITIVE_INFINITY })
  }

  /** The process whose code is running. */
  get current(): Running | undefined {
    return this.isLoopRunning && this.context.getStore() === undefined ? undefined : this.stepping
  }

  get isInStep(): boolean {
    return this.stepping !== undefined
  }

  /**
   * True during a step of this process. Unlike `current`, this also works in the callback of a native addon, which can
   * lose its async context.
   */
  isInStepOf(local: LocalProcess): boolean {
    return this.stepping?.local === local
  }

  /** Calls `run` in the simulation's async context. All steps must be made inside `run`. */
  within(run: () => Promise<void>): Promise<void> {
    return this.context.run(true, run)
  }

  enter(running: Running): void {
    if (this.stepping === undefined) this.computations?.beginStep()
    this.stepping = running
    this.startMs ??= this.world.nowMs
    enterProcess(running.local)
  }

  tell(line: Omit<StoryLine, "atMs">): void {
    // Real I/O can wake the application after its run. What it does then must change neither the story nor the hash.
    if (Driver.active !== this) return
    const { world } = this
    world.log(`${line.who} ${line.text}`)
    this.course.add(world.nowMs, `${line.who} ${line.kind}`)
    this.startMs ??= world.nowMs
    this.story.add({ atMs: world.nowMs - this.startMs, ...line })
  }

  /** Returns an error to throw into the application. The run fails even if the application catches it. */
  fail(reason: SimulationErrorReason, message: string, cause?: unknown): Error {
    this.failure ??= new Failure(reason, message, cause)
    return new Error(`simulate: ${message}`)
  }

  /** Runs `action` when the current step has ended. A process cannot be killed or paused within a step. */
  afterStep(action: () => void): void {
    this.deferred.push(action)
  }

  /** Runs `check` after each step of a process, before the actions of `afterStep`, and before a step waits for a computation. */
  afterEachStep(check: (running: Running) => void): void {
    this.stepChecks.push(check)
  }

  /**
   * Called when the application calls `process.nextTick`. Its step is then not over when the driver's own tick runs.
   */
  onTick(): void {
    this.hasNewTicks = true
    this.onSpin()
  }

  onSpin(): void {
    if (++this.spins <= spinsMax) return
    const problem = `${this.current?.name} waits in a busy loop, but virtual time passes only while it waits for a timer or a call`
    throw this.fail("not-simulated", problem)
  }

  /** Runs the world until `isDone` returns true. Throws the failure if there is one. */
  async until(isDone: () => boolean): Promise<void> {
    // Enter a microtask first. Otherwise the first `nextTick` could run before the pending microtasks.
    await undefined
    while (this.failure === undefined && !isDone()) {
      try {
        this.world.step()
        while (this.stepping !== undefined) {
          this.hasNewTicks = false
          await new Promise((resolve) => this.nextTick(resolve))
          if (this.hasNewTicks) continue
          const { computations, stepping } = this
          for (const check of this.stepChecks) check(stepping)
          if (this.failure === undefined && computations?.arePending === true)
            await this.compute(stepping, computations)
          else this.stepping = undefined
        }
      } finally {
        this.stepping = undefined
        this.spins = 0
        enterProcess()
      }
      if (this.deferred.length > 0) for (const action of this.deferred.splice(0)) action()
    }
    if (this.failure !== undefined) throw this.failure
  }

  private async compute(running: Running, computations: Computations): Promise<void> {
    this.isLoopRunning = true
    const hasEnded = await computations.finish()
    this.isLoopRunning = false
    this.afterLoopTicks?.()
    if (!hasEnded || ++this.spins > spinsMax) {
      const work = "a computation, a native addon or a setImmediate that was saved before the run"
      this.fail("not-simulated", `${running.name} has started real work that does not end: ${work}`)
      return
    }
    try {
      computations.deliverFirst()
    } catch (error) {
      running.onUncaught(error)
    }
  }

  /**
   * Polls `holds` in virtual time until it is true. Returns false if it is still false at the time that `endMs`
   * returns.
   */
  async poll(holds: () => boolean, endMs: () => number): Promise<boolean> {
    const startMs = this.world.nowMs
    while (!holds()) {
      if (this.world.nowMs >= endMs()) return false
      await this.pass(Math.min(pollMsMax, pollMsMin + (this.world.nowMs - startMs) / 4))
    }
    return true
  }

  async pass(ms: number): Promise<void> {
    let isOver = false
    this.world.after(ms, undefined, () => {
      isOver = true
    })
    await this.until(() => isOver)
  }
}

const pollMsMin = 5
const pollMsMax = 1_000
