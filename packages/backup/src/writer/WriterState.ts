/** What the fibers of one writer share: the facts behind its status, the waiting calls of `flush`, and one way to wait and retry. */
import type { CommitBarrier } from "@reefkv/client/internal/embedded"
import { physicalMsOf } from "@reefkv/wire"
import { type Clock, Deferred, Effect, Random, Result } from "effect"
import { BackupError } from "../common/BackupError.ts"
import { damagePauseMs, isDamageProblem } from "../endpoint/storeDamage.ts"
import { restorableOf, type Timeline } from "../log/Timeline.ts"
import type { BackupStatus, WriterEvent } from "./BackupStatus.ts"
import type { TenureHooks } from "./TenureHooks.ts"

const firstPauseMs = 200
const pauseMsMax = 10_000
/** No write of a durable database succeeds while its log or its feed fails, or while it has no base. */
const durablePauseMsMax = 1_000
/** A step of the log that takes longer is reported. A network volume whose server is away can hang without an error. */
const silenceMsMax = 60_000
/** A flush gives a merge this much time. Otherwise the log of containers with short lives would never be merged. */
const mergeWaitMsMax = 2_000

export interface WriterOptions {
  /** For how long a time stays restorable. */
  readonly keepMs: number
  /** The age at which a base gets a successor. The default is a day, which is too long for the simulator. */
  readonly baseEveryMs?: number
  /** The size of a block of the log that is merged, at most `mergedObjectsMax`. The simulator needs a small one. */
  readonly objectsPerMerge?: number
  /** The time between two objects of the log, unless one is full. */
  readonly intervalMs?: number | undefined
  /** Called when the state, the problem or the restorable times have changed. */
  readonly onStatus?: (status: BackupStatus) => void
  readonly onTimeline?: (timeline: Timeline) => void
  readonly onEvent?: (event: WriterEvent) => void
  readonly tenure?: TenureHooks
  /** With the option `durable`, commits wait there for this writer. */
  readonly barrier?: CommitBarrier | undefined
}

/** The parts of the writer that fail and recover independently, the most important first. */
const tasks = ["log", "feed", "base", "hold", "retention", "merge"] as const
export type Task = (typeof tasks)[number]

export interface Flush {
  /** The commits up to this timestamp must be sent. Undefined until the writer has seen the call. */
  ts: bigint | undefined
  readonly withRawKeys: boolean
  readonly done: Deferred.Deferred<void, BackupError>
}

export class WriterState {
  readonly options: WriterOptions
  readonly flushes = new Set<Flush>()
  /** The time of the oldest commit that the log does not have, as far as the writer knows. */
  behindSinceMs: number | undefined
  hasUnsentRawKeys = false
  /** True while a merge is due, and the current run has finished none. */
  owesMerge = (): boolean => false
  private readonly to: string
  private readonly clock: Clock.Clock
  private readonly problems = new Map<Task, string>()
  private readonly waiters = new Set<() => void>()
  private timeline: Timeline | undefined
  private stoppedBecause: string | undefined
  private hasBase = false
  private flushCalls = 0
  private offsetMs: number
  private startedMs: number

  constructor(to: string, clock: Clock.Clock, options: WriterOptions) {
    this.to = to
    this.clock = clock
    this.options = options
    this.startedMs = clock.currentTimeMillisUnsafe()
    this.offsetMs = this.startedMs - this.monotonicMs()
    this.behindSinceMs = this.startedMs
  }

  monotonicMs(): number {
    return Number(this.clock.monotonicTimeNanosUnsafe()) / 1e6
  }
  /** The time of the database's timestamps. The clock of this machine may differ. */
  nowMs(): number {
    return this.monotonicMs() + this.offsetMs
  }
  onTimestamp(ts: bigint): void {
    const stepMs = physicalMsOf(ts) - this.nowMs()
    this.offsetMs += stepMs
    // Neither a clock offset of the database nor a step of its time is a lag.
    this.startedMs += stepMs
    if (this.behindSinceMs !== undefined) this.behindSinceMs += stepMs
  }

  status(): BackupStatus {
    const { stoppedBecause, timeline, to } = this
    const newest = timeline?.bases.at(-1)
    const needsBase = timeline !== undefined && (newest === undefined || newest.end !== undefined)
    const uncoveredMs = newest?.end === undefined ? this.startedMs : physicalMsOf(newest.end.timestamp)
    const sinceMs = needsBase ? uncoveredMs : this.behindSinceMs
    const problem = stoppedBecause ?? tasks.flatMap((task) => this.problems.get(task) ?? [])[0]
    const working = timeline === undefined ? "starting" : needsBase ? "base" : "following"
    return {
      to,
      state: stoppedBecause !== undefined ? "stopped" : problem !== undefined ? "failing" : working,
      lagMs: sinceMs === undefined ? 0 : Math.max(0, Math.round(this.nowMs() - sinceMs)),
      restorable: timeline === undefined ? [] : restorableOf(timeline),
      ...(this.hasUnsentRawKeys && { hasUnsentRawKeys: true }),
      ...(problem !== undefined && { problem })
    }
  }

  emit(type: WriterEvent["type"], message: string): void {
    this.options.onEvent?.({ type, message })
  }
  private report(): void {
    const noBase = this.hasBase
      ? undefined
      : (this.problems.get("base") ?? `${this.to} has no base yet that this database continues`)
    const ofFeed = this.problems.get("feed")
    const feedDamage = isDamageProblem(ofFeed) ? ofFeed : undefined
    this.options.barrier?.onProblem(this.stoppedBecause ?? feedDamage ?? this.problems.get("log") ?? noBase)
    this.options.onStatus?.(this.status())
  }

  onTimeline(timeline: Timeline): void {
    this.timeline = timeline
    this.options.onTimeline?.(timeline)
    this.report()
    this.wake()
  }

  /** A restore has all commits up to `ts`. It is undefined while the log continues no base. */
  onRestorable(ts: bigint | undefined): void {
    const { barrier } = this.options
    if (barrier === undefined) return
    if (this.hasBase !== (ts !== undefined)) {
      this.hasBase = ts !== undefined
      this.report()
    }
    if (ts !== undefined) barrier.onArchived(ts)
  }

  isFailing(task: Task): boolean {
    return this.problems.has(task)
  }
  onFailure(task: Task, message: string): void {
    if (this.problems.get(task) === message) return
    if (task === "log") this.behindSinceMs ??= this.nowMs()
    if (this.problems.size === 0) this.emit("failing", message)
    this.problems.set(task, message)
    this.report()
  }
  onSuccess(task: Task): void {
    if (!this.problems.delete(task)) return
    if (this.problems.size === 0) this.emit("recovered", `the backup to ${this.to} works again`)
    this.report()
  }

  /** The first reason stays. */
  stop(reason: string): void {
    if (this.stoppedBecause !== undefined) return
    this.stoppedBecause = reason
    this.behindSinceMs ??= this.nowMs()
    this.failFlushes([...this.flushes], reason)
    this.report()
  }

  failFlushes(flushes: ReadonlyArray<Flush>, reason: string): void {
    const failure = Effect.fail(new BackupError({ message: reason }))
    for (const { done } of flushes) Deferred.doneUnsafe(done, failure)
  }

  /** Fails the calls that wait for the log, and pauses. A new call of `flush` ends the pause, and gets the result of a new attempt. */
  onFeedDamage(problem: string, failures: number): Effect.Effect<void> {
    const { flushCalls } = this
    this.behindSinceMs ??= this.nowMs()
    this.onFailure("feed", problem)
    this.failFlushes([...this.flushes], problem)
    return this.waitUntil(() => this.flushCalls > flushCalls, damagePauseMs(problem, failures))
  }

  flush(withRawKeys: boolean): Effect.Effect<void, BackupError> {
    if (this.stoppedBecause !== undefined) return Effect.fail(new BackupError({ message: this.stoppedBecause }))
    const flush: Flush = { ts: undefined, withRawKeys, done: Deferred.makeUnsafe() }
    this.flushes.add(flush)
    this.retryNow()
    const limitMs = this.monotonicMs() + mergeWaitMsMax
    return Deferred.await(flush.done).pipe(
      Effect.ensuring(Effect.sync(() => this.flushes.delete(flush))),
      Effect.flatMap(() => this.waitUntil(() => !this.owesMerge(), limitMs - this.monotonicMs()))
    )
  }

  /** Ends the pauses after failures. */
  readonly retryNow = (): void => {
    this.flushCalls++
    this.wake()
  }

  /** Lets each `waitUntil` test its condition. */
  readonly wake = (): void => {
    for (const check of [...this.waiters]) check()
  }

  /** Returns when the condition holds after a `wake`, or after `msMax`. */
  waitUntil(condition: () => boolean, msMax: number): Effect.Effect<void> {
    const met = Effect.callback<void>((resume) => {
      const check = (): void => {
        if (!condition()) return
        this.waiters.delete(check)
        // The caller of `wake` can be in the middle of a store's message.
        resume(Effect.yieldNow)
      }
      this.waiters.add(check)
      check()
      return Effect.sync(() => this.waiters.delete(check))
    })
    const bounded = Number.isFinite(msMax) ? Effect.asVoid(Effect.timeoutOption(met, Math.ceil(msMax))) : met
    return Effect.suspend(() => (msMax <= 0 || condition() ? Effect.void : bounded))
  }

  /** The pause after the given number of failures in a row. A call of `flush` ends it. */
  readonly pause = Effect.fnUntraced({ self: this }, function* (failures: number) {
    const { flushCalls } = this
    const blocksWrites = this.isFailing("log") || this.isFailing("feed") || (this.isFailing("base") && !this.hasBase)
    const msMax = this.options.barrier !== undefined && blocksWrites ? durablePauseMsMax : pauseMsMax
    const ms = Math.min(msMax, firstPauseMs * 2 ** (failures - 1)) * (0.5 + (yield* Random.next) / 2)
    yield* this.waitUntil(() => this.flushCalls > flushCalls, ms)
  })

  private readonly reportSilence: Effect.Effect<never> = Effect.sleep(silenceMsMax).pipe(
    Effect.map(() =>
      this.onFailure("log", `${this.to} or the database has not answered for ${silenceMsMax / 1_000} s`)
    ),
    Effect.andThen(Effect.never)
  )

  /** Repeats `attempt` until it succeeds, or fails with an error that `isFinal` accepts. The status shows each failure. */
  retrying<A, E extends { readonly message: string }, R>(
    task: Task,
    attempt: Effect.Effect<A, E, R>,
    isFinal: (error: E) => boolean
  ): Effect.Effect<A, E, R> {
    const watched = task === "log" ? Effect.raceFirst(attempt, this.reportSilence) : attempt
    return Effect.gen({ self: this }, function* () {
      for (let failures = 1; ; failures++) {
        const result = yield* Effect.result(watched)
        if (Result.isSuccess(result)) {
          this.onSuccess(task)
          return result.success
        }
        if (isFinal(result.failure)) return yield* Effect.fail(result.failure)
        this.onFailure(task, result.failure.message)
        yield* this.pause(failures)
      }
    })
  }
}
