/**
 * Decides, during one term of the schedulers' leader, whether a cluster with `backup.to` serves.
 *
 *   undecided ──a store already serves──────────────────────────────────▶ serving ──▶ closing ──▶ undecided
 *       └──a store asks, and none serves──▶ starting ──an attempt succeeds──┘
 *
 * Invariant: stores are admitted only while `serving`, and the archive is closed only outside it, after the stores have
 * stopped their writes. Such a store needs a new admission (`StoreAdmission.ts` of @reefkv/server).
 *
 * A new term alone is no start of the cluster. Only the stores know that: a store that serves was admitted while its
 * process ran, so the cluster has not been replaced by a copy since. Lookups pass while the leader asks the stores.
 */
import type { KeptBackup } from "@reefkv/backup"
import { type backuppb, clusterRefusalCodes, clusterRefusalText, doubledMs, type KvErrorCode } from "@reefkv/wire"
import { Cause, Deferred, Effect, Exit, Latch, Result, Scope } from "effect"

const askStoresEveryMs = 500
const retryMs = { min: 250, max: 5_000 }
const flushCheckMs = 25
/** A cluster that is starting fails some calls, which are not reported. */
const quietFailuresMax = 3

export type Writer = Pick<KeptBackup, "flush" | "recordClose">

interface Failure {
  readonly _tag: string
  readonly message: string
  readonly reason?: string | undefined
  readonly code?: string | undefined
}

/** Why a starting cluster does not serve. */
export interface Hold {
  /** True while an automatic restore runs or is retried. */
  readonly isRestoring: boolean
  /** The last failure. A refusal is replaced only by another refusal, or by the progress of a restore. */
  readonly problem?: string | undefined
  readonly refusal?: { readonly code: KvErrorCode | undefined } | undefined
}

export interface StartParts<W extends Writer> {
  readonly archiveName: string
  /** Set if the cluster is new, or an earlier leader has withheld it. Its stores are then not asked. */
  readonly hold: Hold | undefined
  /** Asks all stores at once, and returns the answers. It returns as soon as one satisfies `isEnough`. */
  readonly askStores: (
    isEnough: (answer: backuppb.NoteStopResponse) => boolean
  ) => Effect.Effect<ReadonlyArray<backuppb.NoteStopResponse>>
  /** Starts the writer of a cluster that already serves. */
  readonly startWriter: Effect.Effect<W, never, Scope.Scope>
  /** `startCluster` of @reefkv/backup. It calls `onRestoring` when a restore begins, and with true when that advances. */
  readonly attempt: (
    isWithheld: boolean,
    onRestoring: (hasProgress: boolean) => void
  ) => Effect.Effect<W, Failure, Scope.Scope>
  /** Saves the state that `hold()` and `writer()` show. The next leader begins with it. */
  readonly save: Effect.Effect<void>
  /** Like `save`, before the first client is served. It retries until it has succeeded. */
  readonly saveServing: Effect.Effect<void>
  readonly flushMsMax: number
}

const serves = ({ isWithheld }: backuppb.NoteStopResponse): boolean => !isWithheld
const mayWrite = ({ isWithheld, stopId }: backuppb.NoteStopResponse): boolean => !isWithheld || stopId === 0

/** Returns the refusal that a failed attempt means, or undefined if clients should wait. */
const refusalOf = (failure: Failure, isRestoring: boolean): Hold["refusal"] => {
  if (failure._tag !== "BackupError" || failure.reason === "unavailable") return undefined
  const code = clusterRefusalCodes.find((one) => one === failure.code)
  // Clients wait for a restore that cannot read its archive, and the status shows the cause.
  return isRestoring && (code === undefined || code === "wrong-key") ? undefined : { code }
}

export class ClusterStart<W extends Writer> {
  private readonly parts: StartParts<W>
  private phase: "undecided" | "starting" | "serving" | "closing"
  private held: Hold | undefined
  private running: W | undefined
  private isClosed = false
  private restoresEnded = 0
  /** Opens when a store or a flush needs the cluster to start. */
  private readonly wanted = Latch.makeUnsafe(false)
  private readonly retryNow = Latch.makeUnsafe(false)
  private readonly closeAsked = Latch.makeUnsafe(false)
  private closeAnswer = Deferred.makeUnsafe<string | undefined>()

  constructor(parts: StartParts<W>) {
    this.parts = parts
    this.held = parts.hold
    this.phase = parts.hold === undefined ? "undecided" : "starting"
  }

  /** Set if the cluster has nothing to upload because it has not served. A check of at most 3 s does not count. */
  hold(): Hold | undefined {
    return this.held
  }
  writer(): W | undefined {
    return this.running
  }
  isServing(): boolean {
    return this.phase === "serving"
  }

  whyWithheld(): string | undefined {
    if (this.phase === "serving") return undefined
    const { archiveName } = this.parts
    const { isRestoring = false, problem, refusal } = this.held ?? {}
    if (refusal !== undefined) return clusterRefusalText(problem ?? "", refusal.code)
    const work = isRestoring ? `is being restored from ${archiveName}` : `checks its archive ${archiveName}`
    return `the cluster ${work}${problem === undefined ? "" : `: ${problem}`}`
  }
  whyClosed(): string | undefined {
    return this.phase === "starting" ? this.whyWithheld() : undefined
  }
  whyUnready(): string | undefined {
    return this.wanted.isOpen() ? this.whyClosed() : undefined
  }
  onStoreAsks(): void {
    if (this.phase !== "serving") this.wanted.openUnsafe()
  }
  /** Clients that come right after a manual restore must wait for the next attempt, rather than get the old refusal. */
  onRestoreEnds(): void {
    this.restoresEnded++
    if (this.held?.refusal !== undefined) this.held = { isRestoring: false }
    this.retryNow.openUnsafe()
  }

  /** Runs until the term ends. Only this fiber changes the phase. */
  run(): Effect.Effect<never> {
    const period = Effect.gen({ self: this }, function* () {
      const writer = yield* Effect.scoped(Effect.tap(this.begin(), (begun) => this.serve(begun)))
      this.running = undefined
      const why = yield* writer.recordClose
      this.isClosed = why === undefined
      this.phase = "undecided"
      yield* this.answerClose(why)
    })
    return Effect.forever(period)
  }

  /** Sends all acknowledged writes to the archive. Returns the reason if that fails. */
  flush(): Effect.Effect<string | undefined> {
    const settled = Effect.gen({ self: this }, function* () {
      if (yield* this.hasEnded()) return Effect.undefined
      this.onStoreAsks()
      for (; ; yield* Effect.sleep(flushCheckMs)) {
        if (this.phase === "serving" && this.running !== undefined) return this.running.flush
        if (this.held?.refusal !== undefined) return Effect.succeed(this.whyWithheld())
        if (this.isClosed || this.held?.isRestoring === true) return Effect.undefined
      }
    })
    const late = () => Effect.succeed(Effect.succeed(this.whyWithheld() ?? "the cluster has only just started"))
    return Effect.flatten(Effect.timeoutOrElse(settled, { duration: this.parts.flushMsMax, orElse: late }))
  }

  /** Records the close in the archive if no store can acknowledge a write. Otherwise returns the reason. */
  close(): Effect.Effect<string | undefined> {
    return Effect.gen({ self: this }, function* () {
      if (yield* this.hasEnded()) return undefined
      if (this.phase !== "serving" && this.phase !== "closing") return "the cluster does not serve"
      this.closeAsked.openUnsafe()
      return yield* Deferred.await(this.closeAnswer)
    })
  }

  /** True if a stop has been completed, under this leader or an earlier one. Starting again would reopen the archive. */
  private hasEnded(): Effect.Effect<boolean> {
    if (this.isClosed || this.phase !== "undecided") return Effect.succeed(this.isClosed)
    const isOpen = ({ isSealed }: backuppb.NoteStopResponse): boolean => !isSealed
    return Effect.map(this.parts.askStores(isOpen), (answers) => answers.length > 0 && !answers.some(isOpen))
  }

  /** Returns the writer when the cluster may serve. */
  private begin(): Effect.Effect<W, never, Scope.Scope> {
    const { askStores, startWriter } = this.parts
    const isServed = Effect.map(askStores(serves), (answers) => answers.some(serves))
    // Keep asking during the start, because the stores that serve may have been too slow for the first question.
    const untilServed = Effect.gen({ self: this }, function* () {
      while (this.held === undefined) {
        if ((yield* isServed) && this.held === undefined) return undefined
        yield* Effect.sleep(askStoresEveryMs)
      }
      return yield* Effect.never
    })
    const start = Effect.gen({ self: this }, function* () {
      if (this.held === undefined) {
        yield* this.wanted.await
        if (yield* isServed) return undefined
      }
      this.phase = "starting"
      this.isClosed = false
      return yield* this.untilAdmitted()
    })
    return Effect.gen(function* () {
      const attempts = yield* Scope.fork(yield* Effect.scope)
      const writer = yield* Effect.raceFirst(untilServed, Scope.provide(start, attempts))
      return writer ?? (yield* Effect.andThen(Scope.close(attempts, Exit.void), startWriter))
    })
  }

  private untilAdmitted(): Effect.Effect<W, never, Scope.Scope> {
    const onRestoring = (hasProgress: boolean): void => {
      if (hasProgress || this.held?.refusal === undefined) {
        this.held = { isRestoring: true, problem: hasProgress ? undefined : this.held?.problem }
      }
    }
    return Effect.gen({ self: this }, function* () {
      for (let failures = 0; ; failures++) {
        const { restoresEnded } = this
        this.retryNow.closeUnsafe()
        // A bug must not end the leader's term, and must not pass unnoticed.
        const attempt = Effect.catchDefect(this.parts.attempt(this.held !== undefined, onRestoring), (defect) =>
          Effect.fail<Failure>({ _tag: "Defect", message: Cause.pretty(Cause.die(defect)) })
        )
        const result = yield* Effect.result(attempt)
        if (Result.isSuccess(result)) return result.success
        if (restoresEnded === this.restoresEnded) yield* this.onFailure(result.failure, failures)
        yield* Effect.timeoutOption(this.retryNow.await, doubledMs(retryMs.min, failures, retryMs.max))
      }
    })
  }

  private onFailure(failure: Failure, failures: number): Effect.Effect<void> {
    const { held } = this
    if (failure._tag !== "BackupError") {
      if (failure._tag === "KvError" && failures < quietFailuresMax) return Effect.void
      if (held === undefined) return Effect.logWarning(`the cluster cannot check its archive: ${failure.message}`)
    }
    const isRestoring = held?.isRestoring === true
    const refusal = refusalOf(failure, isRestoring)
    if (refusal !== undefined) this.held = { isRestoring: false, problem: failure.message, refusal }
    else if (held?.refusal === undefined) this.held = { isRestoring, problem: failure.message }
    return this.parts.save
  }

  /** Serves until a close has flushed the writer. */
  private serve(writer: W): Effect.Effect<void> {
    return Effect.gen({ self: this }, function* () {
      const hadProblem = this.held?.problem !== undefined
      this.held = undefined
      this.isClosed = false
      this.running = writer
      yield* this.parts.saveServing
      if (hadProblem) yield* Effect.logInfo("the cluster serves")
      this.phase = "serving"
      for (;;) {
        yield* this.closeAsked.await
        // Stop admitting before asking the stores, so that a store that resumes afterwards waits for the reopening.
        this.phase = "closing"
        this.wanted.closeUnsafe()
        const answers = yield* this.parts.askStores(mayWrite)
        const why =
          answers.length === 0 || answers.some(mayWrite)
            ? "a store can still take writes, or runs an earlier release"
            : yield* writer.flush
        if (why === undefined) return
        this.phase = "serving"
        yield* this.answerClose(why)
      }
    })
  }

  private answerClose(why: string | undefined): Effect.Effect<boolean> {
    const asked = this.closeAnswer
    this.closeAnswer = Deferred.makeUnsafe()
    this.closeAsked.closeUnsafe()
    return Deferred.succeed(asked, why)
  }
}
