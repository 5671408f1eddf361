/**
 * Runs a simulated world that has `async` code on some hosts. The order of microtasks is deterministic, so it is enough to let them
 * finish after each step of such a host. All that runs until then belongs to that host.
 *
 * The driver waits with `process.nextTick`. If a microtask requests it, it runs when there are no more microtasks. The event loop
 * runs only while a step waits for a computation, so only then can code of the test runner come between.
 */
import { AsyncLocalStorage } from "node:async_hooks"
import { enterProcess, type LocalProcess } from "@reefkv/client/internal"
import { type Rng, Trace, World } from "@reefkv/sim-world/internal"
import type { Computations } from "./Computations.ts"
import type { RandomBytes } from "./RandomBytes.ts"
import type { SimulationErrorReason } from "./SimulationError.ts"
import { Story, type StoryLine } from "./Story.ts"
import type { Timers } from "./Timers.ts"

/** What the substitutes of global functions need of the process that calls them. */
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

/** The clock stands still during a step. A process that reads it or calls `nextTick` this often waits for it in a loop. */
const spinsMax = 1_000_000

export class Driver {
  /** The driver of the run that is going on. */
  static active: Driver | undefined

  readonly world: World
  readonly story = new Story()
  /**
   * Which process has called what and when, without the values. Libraries keep random bytes and counters in their modules, so their
   * ids differ between the runs of a seed. The world's trace has every byte.
   */
  readonly course = new Trace(0)
  /** It is set for the time in which the globals are replaced. */
  computations: Computations | undefined
  /** It is called when the event loop has turned within a step. */
  afterLoopTicks: (() => void) | undefined
  /** The first failure. The run ends after the step in which it occurs. */
  failure: Failure | undefined
  /** When the first process began. */
  private startMs: number | undefined
  private readonly deferred: Array<() => void> = []
  private readonly stepChecks: Array<(running: Running) => void> = []
  private readonly nextTick = process.nextTick
  /** Tells the code of the run from that of the test runner, while the event loop runs. */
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

  /** True in a step of the process. Unlike `current`, it also holds in the callback of an addon, which can lose its context. */
  isInStepOf(local: LocalProcess): boolean {
    return this.stepping?.local === local
  }

  /** All steps must be made inside `run`. */
  async within(run: () => Promise<void>): Promise<void> {
    try {
      await this.context.run(true, run)
    } finally {
      // Before version 24, Node makes every promise slower while an AsyncLocalStorage is enabled.
      this.context.disable()
    }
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

  /** The application has called `process.nextTick`, so its step is not over when the driver's own tick runs. */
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
    // The caller may be no microtask, and then the first tick would come too early.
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

  /** Looks at the condition at intervals, and returns false if it does not hold at the time that `endMs` returns. */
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
