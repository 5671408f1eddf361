/**
 * Runs the stages of a draft (Draft.ts), which is a copy of `data.db`, for the reclaimer and for a rebuild:
 *
 * 1. Copy the rows in steps.
 * 2. Verify the draft in steps (checkDraft.ts).
 * 3. Replace `data.db` once it is not in use (FileSwap.ts).
 *
 * The position of the verification is saved in the draft, so that a later process can continue from there. The fact
 * that the draft has passed is kept only in memory. Copying more rows resets both. A draft that fails is deleted, and
 * its failure does not mean that `data.db` is corrupt.
 */
import { isPresent, isShortage } from "@reefkv/base"
import type { EngineError } from "@reefkv/engine"
import { Effect } from "effect"
import type { FamilyRange } from "../blocks/BlockTable.ts"
import { sizeWithLog, spaceLimits } from "../file/fileSpace.ts"
import { toEngineError, withFileErrors } from "../file/sqliteError.ts"
import { createFile, createFileLater, dataRole } from "../info/storeFile.ts"
import { pagesPosition } from "../worker/checkDraft.ts"
import { draftPath } from "../worker/Draft.ts"
import { type Done, failureOf, type Work, type WorkerAnswer } from "../worker/workerProtocol.ts"
import type { FileSwap, FileSwapParts } from "./FileSwap.ts"

export interface DraftStepsParts extends Pick<FileSwapParts, "file" | "mayBlock" | "path"> {
  readonly pairId: string
  readonly swap: FileSwap
  /**
   * Runs `wait` without holding the engine's file mutex, so that checks of `data.db` can run meanwhile, and backups and
   * snapshots can continue.
   */
  readonly besideChecks: <A>(wait: Effect.Effect<A>) => Effect.Effect<A>
}

/**
 * The result of `copy`. `unchecked` means that the draft is complete, and `check` must be called next. `discarded`
 * means that the draft was deleted, because it was outdated or because it failed, which logs a warning.
 */
export type CopyResult = "copied" | "unchecked" | "in-use" | "replaced" | "discarded"

/** The result of `check`. `checking` means that the verification needs more steps. */
export type CheckResult = "checking" | "checked" | "discarded"

/** The steps of this class must not be interrupted, and must not overlap. `alone` asserts that they do not overlap. */
export class DraftSteps {
  private readonly parts: DraftStepsParts
  private readonly request: (work: Work) => Effect.Effect<Done, EngineError>
  private runningStep: string | undefined
  private state: "none" | "begun" | "checked" = "none"
  /**
   * The position at which the verification continues. `check` sets it, and the next `copy` saves it in the draft.
   * `check` cannot save it, because a flush may be writing to the draft at that time.
   */
  private checkFrom: string | undefined

  constructor(parts: DraftStepsParts, request: (work: Work) => Effect.Effect<Done, EngineError>) {
    this.parts = parts
    this.request = request
  }

  /**
   * Copies the next rows that are not in `deleted`, or replaces the file if the draft has been verified. Flushes must
   * be paused, so that the draft cannot miss a memtable during the step.
   */
  copy(deleted: ReadonlyArray<FamilyRange>): Effect.Effect<CopyResult, EngineError> {
    const { mayBlock, pairId, path, swap } = this.parts
    const step = Effect.gen({ self: this }, function* () {
      const hasDraft = isPresent(draftPath(path))
      const isInherited = hasDraft && this.state === "none"
      if (!hasDraft) {
        if (this.state !== "none") return yield* this.discard("it was deleted, or did not fit data.db")
        // Make the worker close any deleted draft that it still has open. It would otherwise keep filling the deleted
        // file, and the new file would stay empty.
        yield* this.remove
        if (mayBlock) createFile(draftPath(path), dataRole, pairId)
        else yield* Effect.promise(() => createFileLater(draftPath(path), dataRole, pairId))
      }
      const wasChecked = this.state === "checked"
      // A verified draft may have to wait a long time for the file. Reset its saved position, so that the next process
      // verifies it again in full if this process ends meanwhile.
      const checkFrom = wasChecked && swap.isInUse() ? "" : this.checkFrom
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
      return yield* swap.run(this.request, () => {
        this.state = "none"
      })
    })
    return this.alone("copy", withFileErrors(step, "copying data.db", path))
  }

  /**
   * Runs one step of the verification, after `copy` has returned `unchecked`. It uses the copier thread, so flushes can
   * continue.
   */
  check(): Effect.Effect<CheckResult, EngineError> {
    const { besideChecks, file, path } = this.parts
    const step = Effect.gen({ self: this }, function* () {
      // While the store closes, do not start a thread for a short step, because starting it would take most of the time
      // allowed for the close.
      const isShort = !file().worker.threaded && this.checkFrom !== pagesPosition
      const send =
        isShort || sizeWithLog(draftPath(path)) <= spaceLimits.checkedHereBytesMax ? "requestWithoutStart" : "request"
      const answer = yield* besideChecks(
        Effect.callback<WorkerAnswer>((resume) =>
          file().copier[send]({ type: "checkDraft" }, (given) => resume(Effect.succeed(given)))
        )
      )
      const failure = failureOf(answer)
      // After a shortage of resources, keep the draft. A later step retries this part of the verification.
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

  /**
   * Runs `step`, and dies if another step is running. An overlap is a bug in the engine's locking, and could let a
   * verification pass a draft that another step has replaced.
   */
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
}
