/**
 * Virtual time and the order of all events in a simulated cluster. A heap holds the future events of all hosts, a list
 * their ready tasks. `run` executes all ready tasks in seeded order, then the next event, and so on. It never waits for
 * real time: a run is one synchronous call.
 *
 * A run ends when `done` returns true, when the time is over, or when there are no more events. A run that does not end is
 * stopped by the event budget.
 */
import { EventHeap, type EventOwner, type WorldEvent } from "./EventHeap.ts"
import { Rng } from "./Rng.ts"
import type { Trace } from "./Trace.ts"

export interface WorldOptions {
  readonly seed: number
  readonly trace: Trace
  /** Probability that a fiber yields after an operation. This finds code that relies on not being interrupted. */
  readonly preemption: number
  /** The maximum number of events and tasks in a run. Exceeding it counts as a livelock. */
  readonly budget: number
}

/**
 * The maximum number of events and tasks at one virtual time. Without this limit, two tasks that wake each other would
 * keep time from advancing.
 */
const momentMax = 100_000

interface Task {
  readonly host: EventOwner
  readonly generation: number
  readonly run: () => void
}

export type RunEnd = "done" | "time" | "quiescent"

/** The system under test, or the simulator itself, has violated a rule. Ends the run. */
export class Violation extends Error {
  override readonly name = "Violation"
}

/** Thrown when a run exceeds its limit of events. */
export class Livelock extends Violation {}

export class World {
  readonly seed: number
  readonly trace: Trace
  readonly preemption: number
  /** Virtual milliseconds since the run began. */
  nowMs = 0
  events = 0
  tasks = 0
  /** The first violation that a checker or host has found. The run ends before the next event. */
  violation: Violation | undefined
  /** Called after each event and each task. It must not draw random numbers or schedule events. */
  afterStep: (() => void) | undefined
  readonly order: Rng
  private readonly budget: number
  private readonly heap = new EventHeap()
  private readonly ready: Array<Task> = []
  private sequence = 0
  private hosts = 0
  private momentMs = -1
  private atMoment = 0
  /** Number of operations until the next additional yield. */
  private untilPreemption: number

  constructor(options: WorldOptions) {
    this.seed = options.seed
    this.trace = options.trace
    this.preemption = options.preemption
    this.budget = options.budget
    this.order = new Rng(`order ${options.seed}`)
    this.untilPreemption = this.drawPreemption()
  }

  rng(name: string): Rng {
    return new Rng(`${name} ${this.seed}`)
  }
  log(line: string): void {
    this.trace.add(this.nowMs, line)
  }
  /** Logs a frequent line, whose text is only built if the line is printed. See Trace.addMarked. */
  logMarked(mark: number, words: () => string): void {
    this.trace.addMarked(this.nowMs, mark, words)
  }
  /** A new index for each host. */
  nextHostIndex(): number {
    return this.hosts++
  }
  fail(message: string): Violation {
    if (this.violation === undefined) {
      this.log(`VIOLATION ${message}`)
      this.violation = new Violation(message)
    }
    return this.violation
  }

  at(atMs: number, host: EventOwner | undefined, run: () => void): WorldEvent {
    const event: WorldEvent = {
      atMs: Math.max(atMs, this.nowMs),
      tie: this.order.u32(),
      sequence: this.sequence++,
      host,
      generation: host?.generation ?? 0,
      run
    }
    this.heap.push(event)
    return event
  }
  after(delayMs: number, host: EventOwner | undefined, run: () => void): WorldEvent {
    return this.at(this.nowMs + delayMs, host, run)
  }
  /** Repeats `run` at the intervals that `nextMs` returns, until it returns undefined. */
  repeat(nextMs: () => number | undefined, run: () => void): void {
    const step = (): void => {
      const delayMs = nextMs()
      if (delayMs === undefined) return
      this.after(delayMs, undefined, () => {
        run()
        step()
      })
    }
    step()
  }

  /**
   * Decides whether a fiber must yield now, which happens with the probability `preemption`. Called for each operation
   * of each fiber.
   */
  preempts(): boolean {
    if (--this.untilPreemption > 0) return false
    this.untilPreemption = this.drawPreemption()
    return true
  }
  /** Number of operations until the next yield. One draw from a geometric distribution replaces a draw per operation. */
  private drawPreemption(): number {
    if (this.preemption <= 0) return Number.POSITIVE_INFINITY
    return 1 + Math.floor(Math.log(1 - this.order.double()) / Math.log(1 - this.preemption))
  }

  /** Adds a task from a host's Effect scheduler to the list of ready tasks. */
  schedule(host: EventOwner, generation: number, run: () => void): void {
    this.ready.push({ host, generation, run })
  }
  /** Schedules the events and tasks that became due while a host was paused. They run in seeded order. */
  resume(host: EventOwner, stalled: ReadonlyArray<() => void>): void {
    for (const run of stalled) this.schedule(host, host.generation, run)
  }

  run(untilMs: number, done: () => boolean = () => false): RunEnd {
    for (;;) {
      this.drain()
      if (this.violation !== undefined) throw this.violation
      if (done()) return "done"
      const event = this.heap.peek()
      if (event === undefined) {
        if (Number.isFinite(untilMs)) this.nowMs = Math.max(this.nowMs, untilMs)
        return "quiescent"
      }
      if (event.atMs > untilMs) {
        this.nowMs = untilMs
        return "time"
      }
      this.heap.pop()
      this.happen(event)
    }
  }

  /**
   * Runs one ready task, or the next event if no task is ready. The order is the same as in `run`. Drivers use this
   * when they must await promises between steps.
   */
  step(): void {
    if (this.ready.length > 0) this.runTask()
    else {
      const event = this.heap.peek()
      if (event === undefined) throw this.fail("there are no more events")
      this.heap.pop()
      this.happen(event)
    }
    if (this.violation !== undefined) throw this.violation
  }

  private happen(event: WorldEvent): void {
    const { run, host } = event
    if (event.atMs > this.nowMs) this.nowMs = event.atMs
    if (run === undefined || (host !== undefined && event.generation !== host.generation)) return
    event.run = undefined
    this.count()
    if (host?.paused === true) {
      host.stall(run)
      return
    }
    host?.beforeTask?.()
    run()
    this.afterStep?.()
  }

  private drain(): void {
    while (this.ready.length > 0 && this.violation === undefined) this.runTask()
  }

  private runTask(): void {
    const { ready, order } = this
    const at = ready.length === 1 ? 0 : order.below(ready.length)
    const task = ready[at]!
    const last = ready.pop()!
    if (at < ready.length) ready[at] = last
    const { host } = task
    // Tasks of an earlier incarnation do not run.
    if (task.generation !== host.generation) return
    if (host.paused) {
      host.stall(task.run)
      return
    }
    this.tasks++
    this.count()
    host.beforeTask?.()
    task.run()
    this.afterStep?.()
  }

  private count(): void {
    if (this.nowMs !== this.momentMs) {
      this.momentMs = this.nowMs
      this.atMoment = 0
    }
    if (++this.atMoment > momentMax) {
      throw new Livelock(`more than ${momentMax} events and tasks at ${this.nowMs.toFixed(3)} ms: a livelock`)
    }
    if (++this.events > this.budget) {
      throw new Livelock(`the event budget of ${this.budget} is used up at ${this.nowMs.toFixed(0)} ms: a livelock?`)
    }
  }
}
