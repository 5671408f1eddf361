/**
 * One process, with its own Effect Scheduler, Clock and Random. All its events are in the world's heap.
 *
 *   down ─start─▶ up ─kill─▶ down      kill -9: tasks, timers and finalizers of this incarnation do not run any more
 *                 up ─stop─▶ stopping ─▶ down      SIGTERM: the program's scope closes
 *                 up ⇄ paused      SIGSTOP: events that become due run after the resume; clocks continue
 *                 up ⇄ suspended      like paused, but the machine's monotonic clock and its timers stand still
 *
 * Hosts share no state. They communicate only by events that belong to the receiving host.
 */
import { type Cause, Clock, Context, Duration, Effect, Exit, Random, References, Scheduler, Scope } from "effect"
import type { Rng } from "./Rng.ts"
import type { World } from "./World.ts"

/** The maximum number of operations that a fiber runs before it yields. */
const operationsMax = 2_048
/** Wall time at the start of every run: 2026-01-01T00:00:00Z. */
export const epochUnixMs = 1_767_225_600_000

export type HostPhase = "down" | "up" | "stopping"

/**
 * One linear segment of the wall clock's deviation. It applies from the virtual time `fromMs` until the next segment
 * begins.
 */
interface WallPiece {
  readonly fromMs: number
  /** How far the wall clock is ahead at `fromMs`. */
  readonly skewMs: number
  /** The milliseconds that the wall clock gains per virtual millisecond. */
  readonly slew: number
}

/** The suspensions of a machine, which its monotonic clock does not count. */
interface Suspensions {
  /** The virtual time that all ended suspensions have taken. */
  totalMs: number
  /** The virtual time at which the current suspension began. */
  sinceMs: number | undefined
}

export class Host {
  readonly world: World
  readonly name: string
  /** Unique in the world. */
  readonly index: number
  /**
   * Identifies the host's machine, by the index of the first host on that machine. Network links connect machines, not
   * hosts.
   */
  readonly machine: number
  generation = 0
  phase: HostPhase = "down"
  paused = false
  /** Milliseconds on this host's monotonic clock per virtual millisecond. */
  readonly rate: number
  context: Context.Context<never> = Context.empty()
  /**
   * A hook for hosts that run `async` code. It is called before each of the host's events and tasks, so that the driver
   * knows which host the next promise callbacks belong to.
   */
  beforeTask: (() => void) | undefined
  private readonly random: Rng
  private stalled: Array<() => void> = []
  private scope: Scope.Closeable | undefined
  /** The history of the wall clock. A new segment begins with each jump and each change of the rate. */
  private readonly wall: Array<WallPiece>
  private readonly guests: Array<Host> = []
  /** The first host on this machine. */
  private readonly owner: Host
  private readonly suspensions: Suspensions

  /**
   * `clock` is either the rate of this host's clock, or another host on the same machine. In the second case this host
   * shares the other host's clocks and network links, and is paused together with it.
   */
  constructor(world: World, name: string, clock: number | Host = 1) {
    this.world = world
    this.name = name
    this.index = world.nextHostIndex()
    const isAlone = typeof clock === "number"
    this.machine = isAlone ? this.index : clock.machine
    this.rate = isAlone ? clock : clock.rate
    this.wall = isAlone ? [{ fromMs: 0, skewMs: 0, slew: 0 }] : clock.wall
    this.owner = isAlone ? this : clock.owner
    this.suspensions = isAlone ? { totalMs: 0, sinceMs: undefined } : clock.suspensions
    if (!isAlone) clock.guests.push(this)
    this.random = world.rng(`host ${name}`)
    this.boot()
  }

  get isUp(): boolean {
    return this.phase === "up"
  }
  /** Milliseconds on this host's monotonic clock. */
  monotonicMs(): number {
    const { sinceMs = this.world.nowMs, totalMs } = this.suspensions
    return (sinceMs - totalMs) * this.rate
  }
  wallMs(): number {
    return this.wallMsOf(this.wall[this.wall.length - 1]!, this.world.nowMs)
  }
  /** Whole seconds since the epoch. */
  wallSeconds(): number {
    return Math.floor(this.wallMs() / 1_000)
  }
  /**
   * The offset of the wall clock. It does not affect timers or monotonic time. Setting it makes the wall clock jump.
   */
  get wallSkewMs(): number {
    const { fromMs, skewMs, slew } = this.wall[this.wall.length - 1]!
    return skewMs + (this.world.nowMs - fromMs) * slew
  }
  set wallSkewMs(skewMs: number) {
    this.wall.push({ fromMs: this.world.nowMs, skewMs, slew: this.wall[this.wall.length - 1]!.slew })
  }
  /**
   * Changes the rate of the wall clock without a jump: the clock gains `slew` milliseconds per millisecond. `slew` must
   * be greater than -1.
   */
  slewWall(slew: number): void {
    this.wall.push({ fromMs: this.world.nowMs, skewMs: this.wallSkewMs, slew })
  }
  /** The lowest and the highest whole second that the wall clock showed between two times of the world. */
  wallSecondsBetween(fromMs: number, toMs: number): { readonly earliest: number; readonly latest: number } {
    let earliest = Number.POSITIVE_INFINITY
    let latest = Number.NEGATIVE_INFINITY
    // A piece that ends exactly at `fromMs` counts too: the clock may be read directly before it jumps.
    let untilMs = toMs
    for (let at = this.wall.length - 1; at >= 0 && untilMs >= fromMs; at--) {
      const piece = this.wall[at]!
      if (piece.fromMs > toMs) continue
      earliest = Math.min(earliest, this.wallMsOf(piece, Math.max(fromMs, piece.fromMs)))
      latest = Math.max(latest, this.wallMsOf(piece, untilMs))
      untilMs = piece.fromMs
    }
    return { earliest: Math.floor(earliest / 1_000), latest: Math.floor(latest / 1_000) }
  }

  /**
   * Starts the host's process by running `program`. The program must return once it has started everything. Its
   * background work continues in the program's scope until the host is stopped or killed. Calls `onStarted`, or
   * `onFailure` if the start failed.
   */
  start<A, E>(
    program: Effect.Effect<A, E, Scope.Scope>,
    hooks: { readonly onStarted: (value: A) => void; readonly onFailure: (cause: Cause.Cause<E>) => void }
  ): void {
    if (this.phase !== "down") throw new Error(`host ${this.name} is ${this.phase}`)
    this.endSuspension()
    this.generation++
    this.phase = "up"
    this.boot()
    this.world.log(`${this.name} start`)
    this.world.after(0, this, () => {
      const scope = Scope.makeUnsafe()
      this.scope = scope
      const fiber = this.fork(Scope.provide(program, scope))
      fiber.addObserver((exit) => {
        if (Exit.isSuccess(exit)) hooks.onStarted(exit.value)
        else hooks.onFailure(exit.cause)
      })
    })
  }

  /** kill -9 or a power loss: nothing of this incarnation runs any more. */
  kill(): void {
    if (this.phase === "down") return
    this.world.log(`${this.name} kill`)
    this.die()
  }

  /** SIGTERM: closes the program's scope. The host is down when all finalizers have run. */
  stop(onStopped: () => void): void {
    if (this.phase !== "up") return
    this.phase = "stopping"
    this.world.log(`${this.name} stop`)
    const { scope } = this
    const fiber = this.fork(scope === undefined ? Effect.void : Scope.close(scope, Exit.void))
    fiber.addObserver((exit) => {
      if (Exit.isFailure(exit)) this.world.fail(`${this.name}: a graceful stop failed: ${String(exit.cause)}`)
      this.world.log(`${this.name} stopped`)
      this.die()
      onStopped()
    })
  }

  pause(): void {
    if (this.phase !== "up" || this.paused) return
    for (const guest of this.guests) guest.pause()
    this.paused = true
    this.world.log(`${this.name} pause`)
  }
  /**
   * Pauses all hosts of this machine and stops their monotonic clock. The wall clock continues. Returns the function
   * that wakes the machine. The clock also runs again as soon as one of the hosts is resumed, killed or started. A
   * machine with a process that is stopping is not suspended, because such a process cannot be paused.
   */
  suspend(): () => void {
    const { owner, suspensions, world } = this
    const hosts = [owner, ...owner.guests]
    if (hosts.some(({ phase }) => phase === "stopping")) return () => {}
    for (const host of hosts) host.pause()
    suspensions.sinceMs ??= world.nowMs
    world.log(`${owner.name} suspend`)
    return () => owner.resume()
  }
  resume(): void {
    this.endSuspension()
    for (const guest of this.guests) guest.resume()
    if (!this.paused) return
    this.paused = false
    const { stalled } = this
    this.stalled = []
    this.world.log(`${this.name} resume ${stalled.length}`)
    this.world.resume(this, stalled)
  }
  /**
   * Runs an event from another host immediately, or after the resume if this host is paused. This host must not be
   * down.
   */
  receive(run: () => void): void {
    if (this.paused) {
      this.stall(run)
      return
    }
    this.beforeTask?.()
    run()
  }
  /** Called by the world for events and tasks that are due while the host is paused. */
  stall(run: () => void): void {
    this.stalled.push(run)
  }

  /** Runs an effect on this host. Call it only from an event or task of this host. */
  fork<A, E>(effect: Effect.Effect<A, E>) {
    return Effect.runForkWith(this.context)(effect)
  }

  private wallMsOf({ fromMs, skewMs, slew }: WallPiece, atMs: number): number {
    return epochUnixMs + atMs * this.rate + skewMs + (atMs - fromMs) * slew
  }
  private endSuspension(): void {
    const { suspensions, world } = this
    if (suspensions.sinceMs === undefined) return
    suspensions.totalMs += world.nowMs - suspensions.sinceMs
    suspensions.sinceMs = undefined
  }
  /** Calls `run` after `ms` on the monotonic clock. Returns the function that cancels the timer. */
  private setTimer(ms: number, run: () => void): () => void {
    const { suspensions, world } = this
    const dueMs = this.monotonicMs() + ms
    const { totalMs } = suspensions
    const event = world.after(ms / this.rate, this, () => {
      if (suspensions.totalMs === totalMs) run()
      else cancel = this.setTimer(Math.max(0, dueMs - this.monotonicMs()), run)
    })
    let cancel = (): void => {
      event.run = undefined
    }
    return () => cancel()
  }
  private die(): void {
    this.endSuspension()
    this.generation++
    this.phase = "down"
    this.paused = false
    this.stalled = []
    this.scope = undefined
  }

  private boot(): void {
    const { world, random } = this
    const generation = this.generation
    const dispatcher: Scheduler.SchedulerDispatcher = {
      scheduleTask: (task) => {
        if (generation === this.generation) world.schedule(this, generation, task)
      },
      flush: () => {
        throw new Error("a simulated fiber was run to its end synchronously")
      }
    }
    const scheduler: Scheduler.Scheduler = {
      executionMode: "sync",
      makeDispatcher: () => dispatcher,
      // Never yield within the first two operations. The count restarts after each yield, so the fiber might never make
      // progress.
      shouldYield: (fiber) => fiber.currentOpCount > 2 && (fiber.currentOpCount >= operationsMax || world.preempts())
    }
    // Cache the monotonic time, because it is read several times at the same virtual time.
    let askedMs = -1
    let nanos = 0n
    const monotonicNanos = (): bigint => {
      if (world.nowMs !== askedMs) {
        askedMs = world.nowMs
        nanos = BigInt(Math.round(this.monotonicMs() * 1_000)) * 1_000n
      }
      return nanos
    }
    const wallNanos = (): bigint => BigInt(Math.round(this.wallMs() * 1_000)) * 1_000n
    const clock: Clock.Clock = {
      currentTimeMillisUnsafe: () => this.wallMs(),
      currentTimeNanosUnsafe: wallNanos,
      monotonicTimeNanosUnsafe: monotonicNanos,
      currentTimeMillis: Effect.sync(() => this.wallMs()),
      currentTimeNanos: Effect.sync(wallNanos),
      monotonicTimeNanos: Effect.sync(monotonicNanos),
      sleep: (duration) => {
        const ms = Duration.toMillis(duration)
        if (ms <= 0) return Effect.yieldNow
        if (!Number.isFinite(ms)) return Effect.never
        return Effect.callback<void>((resume) => Effect.sync(this.setTimer(ms, () => resume(Effect.void))))
      }
    }
    const chance = {
      nextDoubleUnsafe: () => random.double(),
      nextIntUnsafe: () =>
        Math.floor(random.double() * (Number.MAX_SAFE_INTEGER - Number.MIN_SAFE_INTEGER + 1)) + Number.MIN_SAFE_INTEGER
    }
    this.context = Context.empty().pipe(
      Context.add(References.LogToStderr, true),
      Context.add(Scheduler.Scheduler, scheduler),
      Context.add(Clock.Clock, clock),
      Context.add(Random.Random, chance)
    )
  }
}
