/**
 * The timestamp of a snapshot or transaction, which is obtained when it is first needed. If several calls request it
 * concurrently, the first response is used. A store can also return the timestamp with the first read (firstRead.ts),
 * and calls that arrive during that read wait for it.
 */
import type { kvrpcpb } from "@reefkv/wire"
import { Effect, type Fiber } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import { isKnownToHave } from "../../servers/abilities.ts"
import { isTimestamp } from "../history/checkGiven.ts"
import { withoutYield } from "../requests/Timestamps.ts"
import type { TxnRequests } from "../requests/TxnRequests.ts"
import type { FirstReadTurn } from "./Lookup.ts"

/**
 * How long other calls wait for the first read to return a timestamp, before the scheduler is asked instead. The store
 * of the first read may be down while the keys of those calls are available.
 */
const firstReadPatienceMs = 20

const nothing = (): void => {}

export class ReadTimestamp {
  /** True if any new timestamp is acceptable, including one that a store obtains. */
  protected readonly acceptsAny: boolean = true
  /** Set if the first read should wait for a turn, before the store takes the timestamp. */
  turn: FirstReadTurn | undefined
  protected readonly parts: TxnRequests
  protected readonly deadlineMs: () => number
  private ts: bigint | undefined
  private setMs: number
  private isRequested = false
  /** The callbacks of the calls that wait for the first read. It is undefined unless a first read is in progress. */
  private waiting: Array<() => void> | undefined
  private patience: Fiber.Fiber<void> | undefined

  constructor(parts: TxnRequests, deadlineMs: () => number, known?: bigint, sinceMs = Number.NEGATIVE_INFINITY) {
    this.parts = parts
    this.deadlineMs = deadlineMs
    this.ts = known
    this.setMs = known === undefined ? 0 : sinceMs
  }

  get take(): Effect.Effect<bigint, KvError> {
    return Effect.suspend(() => (this.ts === undefined ? this.takeUntil(this.deadlineMs()) : Effect.succeed(this.ts)))
  }

  /** Like `take`, but uses the deadline of a call that is already running. */
  takeUntil(deadlineMs: number): Effect.Effect<bigint, KvError> {
    if (this.ts !== undefined) return Effect.succeed(this.ts)
    this.isRequested = true
    if (this.waiting === undefined) return Effect.map(this.parts.timestamp(deadlineMs), (ts) => this.set(ts))
    return Effect.callback((resume) => this.afterFirstRead(deadlineMs, () => resume(this.takeUntil(deadlineMs))))
  }

  /**
   * True if a store may obtain the timestamp with the first read. That is not allowed while an earlier watch or
   * snapshot waits for its timestamp, because this timestamp could then be the lower one (Timestamps.ts).
   */
  private get mayComeFromStore(): boolean {
    return this.acceptsAny && !this.parts.timestamps.needsScheduler
  }
  /** True if no call has requested the timestamp yet, and a store may obtain it. */
  get allowsFirstRead(): boolean {
    return this.ts === undefined && !this.isRequested && this.mayComeFromStore
  }
  /**
   * Makes other calls wait for the first read. The caller must call `endFirstRead` afterwards, even if the read fails.
   */
  beginFirstRead(): void {
    this.isRequested = true
    this.waiting = []
  }
  endFirstRead(): void {
    const { waiting = [] } = this
    this.waiting = undefined
    this.patience?.interruptUnsafe()
    for (const goOn of waiting) goOn()
  }
  private afterFirstRead(deadlineMs: number | undefined, goOn: () => void): void {
    if (this.waiting === undefined) goOn()
    else if (this.waiting.push(goOn) === 1)
      this.patience = this.parts.routing.fork(
        Effect.map(Effect.sleep(firstReadPatienceMs), () => this.overtakeFirstRead(deadlineMs))
      )
  }
  private overtakeFirstRead(deadlineMs: number | undefined): void {
    this.patience = undefined
    const end = (ts?: bigint): void => {
      if (ts !== undefined) this.set(ts)
      this.endFirstRead()
    }
    this.parts.timestamps.takeAtOnce(end, () => end(), deadlineMs)
  }

  /**
   * Adopts the timestamp that a store obtained for a KvRead request without a timestamp, even if the store declined the
   * read.
   */
  setFrom({ takenTs, version }: kvrpcpb.ReadResponse): void {
    const ts = version === 0n ? takenTs : version
    if (ts !== 0n) this.set(ts)
  }

  /** The timestamp that Holds.ts should protect from garbage collection. */
  get held(): bigint | undefined {
    return this.ts
  }
  /** The timestamp, or undefined if it has not been obtained yet. */
  get known(): bigint | undefined {
    return this.ts
  }
  /** The monotonic time at which the timestamp was obtained. */
  get knownSinceMs(): number {
    return this.setMs
  }

  /** Sets the timestamp unless it is already set. Returns the timestamp in effect. */
  set(ts: bigint, sinceMs?: number): bigint {
    if (this.ts === undefined) {
      this.ts = ts
      this.setMs = sinceMs ?? this.parts.routing.runner.nowMs()
    }
    return this.ts
  }

  /**
   * A callback version of `take` that needs no fiber. After `onFail`, the caller should use `takeUntil`, which retries
   * or reports the error.
   */
  takeAtOnce(onTaken: () => void, onFail: () => void): void {
    this.takeAtOnceUntil(this.parts.isInProcess ? undefined : this.deadlineMs(), onTaken, onFail)
  }
  private takeAtOnceUntil(deadlineMs: number | undefined, onTaken: () => void, onFail: () => void): void {
    if (this.waiting !== undefined) {
      this.afterFirstRead(deadlineMs, () =>
        this.ts === undefined ? this.takeAtOnceUntil(deadlineMs, onTaken, onFail) : onTaken()
      )
      return
    }
    this.isRequested = true
    this.parts.timestamps.takeAtOnce(
      (ts) => {
        this.set(ts)
        onTaken()
      },
      () => onFail(),
      deadlineMs
    )
  }
}

/**
 * Marks the options of a snapshot that must show the data as of its creation. The caller requests the timestamp
 * immediately.
 */
export const ofThisMoment = Symbol("of this moment")

/**
 * The timestamp of a snapshot with the option `ofThisMoment`. A failure to obtain it is final, because a later
 * timestamp would show later writes.
 */
export class MomentTimestamp extends ReadTimestamp {
  protected override readonly acceptsAny = false
  private failure: KvError | undefined
  /**
   * The deadline of the first request. Later requests use it too, because the failure of the first request is final.
   */
  private firstDeadlineMs: number | undefined

  override get take(): Effect.Effect<bigint, KvError> {
    return Effect.suspend(() => {
      if (this.known === undefined && this.parts.isInProcess) this.takeAtOnce(nothing, nothing)
      if (this.known !== undefined) return Effect.succeed(this.known)
      if (this.failure !== undefined) return Effect.fail(this.failure)
      this.firstDeadlineMs ??= this.deadlineMs()
      const taking = this.parts.timestamp(this.firstDeadlineMs, (ts) => {
        if (this.failure === undefined) this.set(ts)
      })
      return Effect.matchEffect(taking, {
        onSuccess: () => this.take,
        onFailure: (error) => {
          this.failure = error
          return this.take
        }
      }).pipe(withoutYield)
    })
  }
  override takeUntil(): Effect.Effect<bigint, KvError> {
    return this.take
  }
  override takeAtOnce(onTaken: () => void, onFail: () => void): void {
    if (this.failure !== undefined) {
      onFail()
      return
    }
    this.parts.timestamps.takeAtOnce(
      (ts) => {
        if (this.failure !== undefined) return onFail()
        this.set(ts)
        onTaken()
      },
      () => onFail(),
      this.firstDeadlineMs
    )
  }
}

/** A timestamp that a program has passed in. No read uses it before `check` has succeeded. */
export class GivenTimestamp extends ReadTimestamp {
  protected override readonly acceptsAny = false
  private readonly given: bigint
  private readonly check: () => Effect.Effect<void, KvError>

  constructor(parts: TxnRequests, deadlineMs: () => number, given: bigint, check: () => Effect.Effect<void, KvError>) {
    super(parts, deadlineMs)
    this.given = given
    this.check = check
  }

  override get take(): Effect.Effect<bigint, KvError> {
    return Effect.suspend(() =>
      this.known === undefined ? Effect.map(this.check(), () => this.set(this.given)) : Effect.succeed(this.given)
    )
  }
  override takeUntil(): Effect.Effect<bigint, KvError> {
    return this.take
  }
  /**
   * Protecting a timestamp means reading at it. Before `check` has succeeded, that is only safe with ReefKV's stores,
   * which refuse timestamps from the future.
   */
  override get held(): bigint | undefined {
    return isKnownToHave(this.parts.routing, "futureReadCheck") && isTimestamp(this.given) ? this.given : this.known
  }
  /** The age of a given timestamp is unknown, so it counts as infinitely old. */
  override get knownSinceMs(): number {
    return Number.NEGATIVE_INFINITY
  }
  override takeAtOnce(_onTaken: () => void, onFail: () => void): void {
    onFail()
  }
}
