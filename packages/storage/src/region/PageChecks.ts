/**
 * Has the engine check its pages once for each backup, before the first block is read. In an engine whose reads do not
 * notice it, a damaged page can lose rows, and the incomplete backup would then replace an older backup that has them.
 */
import type { EngineError, EngineService } from "@reefkv/engine"
import { Effect, Latch } from "effect"
import type { Fork } from "./SlicedReads.ts"

export type PageVerdict = "intact" | "pending" | EngineError

/** Handles a failed check. No backup is told of the failure until this Effect has ended. */
type OnFailed = (error: EngineError) => Effect.Effect<void>

/**
 * How long a request waits for the check before it gets the verdict "pending". Checking a large file takes longer than
 * any client's timeout.
 */
const waitMsMax = 500
/**
 * The number of backups whose successful check is remembered. An older backup that is still running is checked again.
 */
const backupsMax = 64

export class PageChecks {
  private readonly engine: Pick<EngineService, "checkPages" | "digests">
  private readonly fork: Fork
  private readonly onFailed: OnFailed
  /** The timestamps of the backups whose check has passed. */
  private passed: ReadonlyArray<bigint> = []
  /**
   * The error of the last check. Corruption is remembered permanently, because later writes can make the page look
   * intact although its rows are lost. That is unnecessary for an engine with digests, which remembers corruption
   * itself until it has repaired its file.
   */
  private failure: EngineError | undefined
  /** The timestamp of the backup for which the last check ran. A transient failure applies only to that backup. */
  private checkedTs = 0n
  private running: Latch.Latch | undefined

  constructor(
    engine: Pick<EngineService, "checkPages" | "digests">,
    fork: Fork,
    onFailed: OnFailed = () => Effect.void
  ) {
    this.engine = engine
    this.fork = fork
    this.onFailed = onFailed
  }

  /** Starts the check for this backup if necessary. Calls `done` exactly once, synchronously or later. */
  ask(backupTs: bigint, done: (verdict: PageVerdict) => void): void {
    const { checkPages } = this.engine
    if (backupTs !== this.checkedTs && this.canPass()) this.failure = undefined
    if (checkPages === undefined) done("intact")
    else if (this.failure !== undefined || this.passed.includes(backupTs)) done(this.takeVerdict(backupTs))
    else {
      const ended = this.running ?? this.start(checkPages, backupTs)
      const answer = Effect.sync(() => done(this.takeVerdict(backupTs)))
      this.fork(ended.await.pipe(Effect.timeoutOption(waitMsMax), Effect.asVoid, Effect.ensuring(answer)))
    }
  }

  private start(check: Effect.Effect<void, EngineError>, backupTs: bigint): Latch.Latch {
    const ended = Latch.makeUnsafe()
    this.running = ended
    this.fork(
      Effect.map(Effect.result(Effect.tapError(check, this.onFailed)), (result) => {
        this.checkedTs = backupTs
        if (result._tag === "Failure") this.failure = result.failure
        else this.passed = [...this.passed, backupTs].slice(-backupsMax)
        this.running = undefined
        ended.openUnsafe()
      })
    )
    return ended
  }

  private canPass(): boolean {
    return this.failure?.reason !== "corrupt" || this.failure.isUnreadable === true || this.engine.digests !== undefined
  }

  private takeVerdict(backupTs: bigint): PageVerdict {
    const { failure } = this
    if (this.canPass()) this.failure = undefined
    return failure ?? (this.passed.includes(backupTs) ? "intact" : "pending")
  }
}
