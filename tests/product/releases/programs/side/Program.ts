/** One random program on one release: its database, its random choices, and the record of its steps. */
import { Rng } from "../../../../../packages/sim/src/world/Rng.ts"
import { neverEnds, type Step, type Trace } from "../Trace.ts"
import { openInWay } from "./openInWay.ts"
import { Recorder } from "./Recorder.ts"
import { show } from "./show.ts"
import { storedChanges } from "./stored.ts"
import { pauseUntilMultipleOf, resetDate, seedRuntime } from "./virtualClock.ts"
import { isRealTime } from "./way.ts"

/** In virtual time, it is longer than the timeout of any call. In real time, runSide.ts ends a program that hangs. */
const stepMsMax = isRealTime ? 3_600_000 : 120_000

/** On real time, these events depend on the way or on the machine's speed. */
const unstableEvents: ReadonlyArray<string> = isRealTime
  ? ["indexes-filled", "node-log", "node-waits", "watch-waits"]
  : []

type Steps = Record<string, () => unknown>

export class Hang extends Error {}

export class Program {
  /** Each step has its own generator, so a step that takes another path does not change the choices of later ones. */
  rng: Rng
  readonly reefkv
  db
  /** Each step starts at a multiple of this time. Background work runs in between. */
  gridMs = 10
  readonly traits = new Set<string>()
  /** The processes that must end after the database is closed. */
  readonly companions = new AsyncDisposableStack()
  private readonly recorder = new Recorder()
  private readonly steps: Array<Step> = []
  private readonly events: Array<string> = []
  private changes: () => Promise<Array<string>>

  constructor(
    private readonly name: string,
    readonly number: number,
    private readonly release
  ) {
    this.rng = new Rng(name)
    this.reefkv = this.recorder.wrap("", release)
  }

  /** Program 0 has no bad input. It shows that each call can succeed. */
  mistake(probability: number): boolean {
    return this.rng.chance(probability) && this.number > 0
  }

  /** Picks each property with the given probability. Program 0 takes them all, and so reaches each option. */
  some(options: object, probability = 0.3) {
    const isTaken = () => this.rng.chance(probability) || this.number === 0
    return Object.fromEntries(Object.entries(options).filter(isTaken))
  }

  /** Returns a function like `body` whose argument records no calls. */
  unrecorded(body: (argument) => unknown) {
    return (argument) => body(this.recorder.unwrap(argument))
  }

  unrecoverable(message: string): Error {
    return new this.release.UnrecoverableError(message)
  }

  async open(options: object = {}): Promise<void> {
    resetDate()
    seedRuntime(this.name)
    const onEvent = (event) => {
      if (!unstableEvents.includes(event.type)) this.events.push(show(event))
    }
    const db = await openInWay(this.reefkv, { ...options, onEvent }, this.companions)
    this.db = this.recorder.wrap("Database", db)
    this.changes = storedChanges(db)
    await pauseUntilMultipleOf(this.gridMs)
  }

  /** Records the calls of `body`, its result, the events, and the stored keys that have changed. */
  async step(name: string, body: () => unknown): Promise<void> {
    const outcome = await this.run(body)
    const stored = outcome === neverEnds || name === "close" ? [] : await this.changes()
    const calls = this.recorder.calls.map((call) => ({ ...call }))
    this.record({ name, calls, outcome, events: this.events.splice(0).sort(), stored })
  }

  /** Records only the result of `body`, which must not depend on the order of its tasks. */
  async concurrentStep(name: string, body: () => unknown): Promise<void> {
    const outcome = await this.run(body)
    this.events.length = 0
    this.record({ name, calls: [], outcome, events: [], stored: [] })
  }

  /** Leaves out the named steps on real time. */
  withoutTimed(steps: Steps, timed: ReadonlyArray<string>): Steps {
    return Object.fromEntries(Object.entries(steps).filter(([name]) => !isRealTime || !timed.includes(name)))
  }

  /** A random share of the steps, in a random order. Program 0 has them all. */
  draw(steps: Steps, share: number): Array<[name: string, body: () => unknown]> {
    return this.rng.shuffle(Object.entries(steps)).filter(() => this.rng.chance(share) || this.number === 0)
  }

  async shuffled(steps: Steps, share = 1): Promise<void> {
    for (const [name, body] of this.draw(steps, share)) await this.step(name, body)
  }

  get trace(): Omit<Trace, "cpuMs" | "printed"> {
    return { steps: this.steps, reached: [...this.recorder.reached] }
  }

  private async run(body: () => unknown): Promise<string> {
    const seed = `${this.name} ${this.steps.length}`
    this.rng = new Rng(seed)
    seedRuntime(seed)
    this.recorder.calls = []
    const { promise: late, resolve } = Promise.withResolvers<string>()
    const timer = setTimeout(resolve, stepMsMax, neverEnds)
    const ended = Promise.try(body).then(
      (result) => show(result),
      (error) => `throws ${show(error)}`
    )
    const outcome = await Promise.race([ended, late])
    clearTimeout(timer)
    await pauseUntilMultipleOf(this.gridMs)
    return outcome
  }

  private record(step: Omit<Step, "traits">): void {
    this.steps.push({ ...step, traits: [...this.traits] })
    if (step.outcome === neverEnds) throw new Hang()
  }
}
