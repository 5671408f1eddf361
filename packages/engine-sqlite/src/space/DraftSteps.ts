/**
 * Takes a draft (Draft.ts) through its life, for the reclaimer and for a rebuild:
 *
 *   copy in steps ─▶ read back in steps (checkDraft.ts) ─▶ wait until no one uses `data.db` ─▶ replace it (replaceByDraft.ts)
 *
 * The draft saves the position of the check, so that a later process continues it. That it has passed is only in memory.
 * Both end when a step copies rows. A draft that fails is deleted, which says nothing about `data.db`.
 */
import { dirname } from "node:path"
import { isPresent, isShortage, syncDirectoryLater } from "@reefkv/disk/internal"
import type { EngineError } from "@reefkv/engine"
import { Effect } from "effect"
import type { DataFile } from "../DataFile.ts"
import type { FamilyRange } from "../digest/RangeDigest.ts"
import { toEngineError, withFileErrors } from "../sqliteError.ts"
import { createFile, createFileLater, dataRole } from "../storeFile.ts"
import { type Done, failureOf, type Work, type WorkerAnswer } from "../workerProtocol.ts"
import { pagesPosition } from "./checkDraft.ts"
import { draftPath } from "./Draft.ts"
import { checkedHereBytesMax, sizeWithLog } from "./fileSpace.ts"
import { syncBeforeReplacing } from "./replaceByDraft.ts"

export interface DraftStepsParts {
  readonly path: string
  readonly pairId: string
  readonly file: () => DataFile
  /** True while a checkpoint of the engine, or a check of pages, reads the file. */
  readonly isCopied: () => boolean
  /** If false, the syncs that the replacement of the file needs run on other threads. */
  readonly mayBlock: boolean
  /** Lets checks of `data.db` run during a wait, so that backups and snapshots continue. */
  readonly besideChecks: <A>(wait: Effect.Effect<A>) => Effect.Effect<A>
  /** Closes the file, puts the draft in its place, and opens it again. See `replaceByDraft`. Throws. */
  readonly replaceFile: (syncs: boolean) => void
  /** Gets a failed sync of the replacement. */
  readonly onReplaceFailed: (cause: unknown) => EngineError
  /** Called when `isReplacing` has become false. Throws if a sync fails. */
  readonly afterReplacing: () => void
}

/** `unchecked`: the draft is complete, and `check` is due. `discarded`: it was outdated, or has failed with a warning. */
export type CopyResult = "copied" | "unchecked" | "in-use" | "replaced" | "discarded"

/** `checking`: more steps are due. */
export type CheckResult = "checking" | "checked" | "discarded"

/** No step may be interrupted, nor run beside another. `alone` asserts that none overlap. */
export class DraftSteps {
  reclaimedBytes = 0
  /** While this is true, nothing may be committed to the file. */
  isReplacing = false
  private readonly parts: DraftStepsParts
  private readonly request: (work: Work) => Effect.Effect<Done, EngineError>
  private runningStep: string | undefined
  private state: "none" | "begun" | "checked" = "none"
  /** Where the check continues. After `check`, the next `copy` saves it, because until then a flush may write to the draft. */
  private checkFrom: string | undefined

  constructor(parts: DraftStepsParts, request: (work: Work) => Effect.Effect<Done, EngineError>) {
    this.parts = parts
    this.request = request
  }

  /**
   * Copies the next rows that are not in `deleted`, or replaces the file by a checked draft. Flushes must be paused, so
   * that a draft that is whole at the start is whole at the end.
   */
  copy(deleted: ReadonlyArray<FamilyRange>): Effect.Effect<CopyResult, EngineError> {
    const { afterReplacing, mayBlock, pairId, path } = this.parts
    const step = Effect.gen({ self: this }, function* () {
      const hasDraft = isPresent(draftPath(path))
      const isInherited = hasDraft && this.state === "none"
      if (!hasDraft) {
        if (this.state !== "none") return yield* this.discard("it was deleted, or did not fit data.db")
        // The worker may still have a deleted draft open. It would complete that one, and the new file would stay empty.
        yield* this.remove
        if (mayBlock) createFile(draftPath(path), dataRole, pairId)
        else yield* Effect.promise(() => createFileLater(draftPath(path), dataRole, pairId))
      }
      const wasChecked = this.state === "checked"
      // A checked draft may wait for long. If the process ends meanwhile, the next one checks all of it again.
      const checkFrom = wasChecked && this.isInUse() ? "" : this.checkFrom
      this.checkFrom = undefined
      // The worker deletes the draft if the request fails.
      this.state = "none"
      const { hasCopied, hasMore, checkFrom: saved } = yield* this.request({ type: "copyNext", deleted, checkFrom })
      // The worker deletes an earlier process's draft if it is outdated. That is no fault, so it needs no warning.
      if (isInherited && !isPresent(draftPath(path))) return "discarded" as const
      this.checkFrom = saved
      this.state = wasChecked && hasCopied !== true ? "checked" : "begun"
      if (hasMore === true) return "copied" as const
      if (this.state !== "checked") return "unchecked" as const
      if (this.isInUse()) return "in-use" as const
      this.isReplacing = true
      const result = yield* Effect.exit(this.replace())
      this.isReplacing = false
      afterReplacing()
      return yield* result
    })
    return this.alone("copy", withFileErrors(step, "copying data.db", path))
  }

  /** One step of the read-back, after `copy` has returned `unchecked`. It does not use the thread that flushes. */
  check(): Effect.Effect<CheckResult, EngineError> {
    const { besideChecks, file, path } = this.parts
    const step = Effect.gen({ self: this }, function* () {
      // A close starts no thread for bounded steps, because that would take most of its time.
      const isShort = !file().worker.threaded && this.checkFrom !== pagesPosition
      const send = isShort || sizeWithLog(draftPath(path)) <= checkedHereBytesMax ? "requestWithoutStart" : "request"
      const answer = yield* besideChecks(
        Effect.callback<WorkerAnswer>((resume) =>
          file().copier[send]({ type: "checkDraft" }, (given) => resume(Effect.succeed(given)))
        )
      )
      const failure = failureOf(answer)
      // The draft stays, and a later step repeats this part of the check.
      if (isShortage(failure)) return yield* toEngineError(failure, "checking the copy of data.db", path)
      if (answer.type === "failed") return yield* this.discard(answer.message)
      this.checkFrom = answer.checkFrom
      if (answer.checkFrom !== undefined) return "checking" as const
      this.state = "checked"
      return "checked" as const
    })
    return this.alone("check", withFileErrors(step, "checking the copy of data.db", path))
  }

  private readonly remove: Effect.Effect<Done, EngineError> = Effect.suspend(() => {
    this.state = "none"
    this.checkFrom = undefined
    return this.request({ type: "dropDraft" })
  })

  readonly drop: Effect.Effect<Done, EngineError> = this.alone("drop", this.remove)

  /** An overlap is a bug in the engine's locking: a check could pass a draft that another step has replaced. */
  private alone<A>(name: string, step: Effect.Effect<A, EngineError>): Effect.Effect<A, EngineError> {
    return Effect.suspend(() => {
      if (this.runningStep !== undefined)
        return Effect.die(new Error(`the draft's step "${name}" began during "${this.runningStep}"`))
      this.runningStep = name
      return Effect.ensuring(
        step,
        Effect.sync(() => {
          this.runningStep = undefined
        })
      )
    })
  }

  private discard(problem: string): Effect.Effect<"discarded", EngineError> {
    const report = ({ draftFailure = problem }: Partial<Done>) =>
      Effect.logWarning(
        `the copy ${draftPath(this.parts.path)} is discarded, and data.db is unchanged: ${draftFailure}. ` +
          `The copy is made again later${isShortage(draftFailure) ? "" : ". If this repeats, check the disk"}`
      )
    return this.remove.pipe(
      Effect.tapError(() => report({})),
      Effect.flatMap(report),
      Effect.as("discarded" as const)
    )
  }

  private isInUse(): boolean {
    return this.parts.file().readers.openSnapshots > 0 || this.parts.isCopied()
  }

  private replace(): Effect.Effect<"in-use" | "replaced", EngineError> {
    const { file, mayBlock, onReplaceFailed, path, replaceFile } = this.parts
    const synced = <A>(sync: () => Promise<A>) => Effect.tryPromise({ try: sync, catch: onReplaceFailed })
    return Effect.gen({ self: this }, function* () {
      const before = sizeWithLog(path)
      if (!mayBlock) {
        yield* this.request({ type: "checkpoint" })
        yield* this.request({ type: "truncateLog" })
      }
      yield* Effect.callback<void>((resume) => file().endThreads(() => resume(Effect.void)))
      if (!mayBlock && !(yield* synced(() => syncBeforeReplacing(path)))) return "in-use" as const
      // The draft must not overwrite a file that a user has put there meanwhile.
      if (this.isInUse() || file().isLost()) return "in-use" as const
      replaceFile(mayBlock)
      this.state = "none"
      if (!mayBlock) yield* synced(() => syncDirectoryLater(dirname(path)))
      this.reclaimedBytes += Math.max(0, before - sizeWithLog(path))
      return "replaced" as const
    })
  }
}
