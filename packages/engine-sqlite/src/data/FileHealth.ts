/** Tracks the health of `data.db`: known corruption, failures of background work, and the results of page checks. */

import { closedError, EngineError, type EngineService, type WriteOp } from "@reefkv/engine"
import { Effect } from "effect"
import { checkPages, isUnreadableInCheck } from "../file/checkPages.ts"
import { sizeWithLog, spaceLimits } from "../file/fileSpace.ts"
import { toEngineError } from "../file/sqliteError.ts"
import { isSyncFailure } from "../file/WriteAheadLog.ts"
import { failureOf } from "../worker/workerProtocol.ts"
import type { DataFile } from "./DataFile.ts"

/** Background work reports corruption after it has failed on an unreadable page this many times in a row. */
const unreadableStepsMax = 3

export interface FileHealthParts {
  readonly path: string
  readonly file: () => DataFile
  /** Called if the store keeps running although its memtables cannot be flushed. */
  readonly onUnflushable: () => void
}

export class FileHealth {
  /** Why the file cannot be written any more. */
  failure: EngineError | undefined
  /**
   * The error from reopening the file after it was replaced, if that failed. Both reads and writes then fail with this
   * error.
   */
  reopenFailure: EngineError | undefined
  /**
   * True once corruption has been found. Space is then no longer reclaimed, because that would overwrite rows which a
   * salvage could still recover.
   */
  isDamaged = false
  /** The number of running checks of pages. */
  pageChecks = 0
  survivesDamage: Parameters<NonNullable<EngineService["onDamage"]>>[0] = () => false
  private readonly parts: FileHealthParts
  private unreadableSteps = 0
  /**
   * The corruption that a completed page check has found. The error is kept until the file is rebuilt, because later
   * writes can make a corrupt page look intact.
   */
  private pageDamage: EngineError | undefined
  /** Set when a page check cannot read or parse a page. Cleared when a check passes or the file is rebuilt. */
  private hasUnreadablePage = false
  private hasFailedRebuild = false
  /** The number of page checks that have failed in background work since the last successful check. */
  private failedBackgroundChecks = 0
  private onFailedPageCheck: (() => void) | undefined

  constructor(parts: FileHealthParts) {
    this.parts = parts
  }

  /**
   * True if disk space may be reclaimed. A page that is repeatedly unreadable suspends reclaiming until a page check
   * passes.
   */
  get allowsReclaim(): boolean {
    return !this.isDamaged && !(this.hasUnreadablePage && this.failedBackgroundChecks >= unreadableStepsMax)
  }

  watchPageChecks(listener: () => void): void {
    this.onFailedPageCheck = listener
    if (this.failedBackgroundChecks > 0) listener()
  }

  /** A step of background work has succeeded. */
  onWorked(): void {
    this.unreadableSteps = 0
  }

  onRebuilt(): void {
    this.isDamaged = false
    this.pageDamage = undefined
    this.failedBackgroundChecks = 0
    this.hasUnreadablePage = this.hasFailedRebuild = false
  }

  onRebuildFailed(damage: EngineError): void {
    this.hasFailedRebuild = true
    this.onDamage(damage, { canFlush: true })
  }

  /**
   * True if the file has an unreadable page and `ops` contain a range deletion, which may be the removal of the
   * affected replica. The file must then be rebuilt, because deleting rows does not repair the page.
   */
  needsRebuild(ops: ReadonlyArray<WriteOp>): boolean {
    if (!this.hasUnreadablePage || this.hasFailedRebuild) return false
    return ops.some(({ cf, type }) => cf !== "raft" && (type === "deleteRange" || type === "deleteFrom"))
  }

  onWorkFailed(cause: unknown, state: { readonly canFlush: boolean }): EngineError {
    const error = toEngineError(cause, "writing to data.db", this.parts.path)
    if (isSyncFailure(cause)) this.failure ??= error
    else if (isUnreadableInCheck(cause) && this.onFailedPageCheck !== undefined) {
      // The worker checks the pages before a VACUUM.
      this.hasUnreadablePage = true
      this.onBackgroundCheckFailed()
    } else if (error.reason === "corrupt" && (!state.canFlush || this.isLasting(error))) this.onDamage(error, state)
    return error
  }

  /**
   * Returns true if the error should be treated as permanent corruption. An unreadable page is counted, and is
   * permanent only after `unreadableStepsMax` failures. Waiting is safe: the failed background step has changed
   * nothing, and is retried later.
   */
  private isLasting({ isUnreadable }: EngineError): boolean {
    return isUnreadable !== true || ++this.unreadableSteps >= unreadableStepsMax
  }

  onDamage(error: EngineError, state: { readonly canFlush: boolean }): void {
    this.isDamaged = true
    if (!this.survivesDamage(error, state)) this.failure ??= error
    else if (!state.canFlush) this.parts.onUnflushable()
  }

  checkPages(): Effect.Effect<void, EngineError> {
    return Effect.map(this.runPageCheck(), () => {
      this.hasUnreadablePage = false
      this.failedBackgroundChecks = 0
    })
  }

  private onBackgroundCheckFailed(): void {
    this.failedBackgroundChecks++
    this.onFailedPageCheck?.()
  }

  private runPageCheck(): Effect.Effect<void, EngineError> {
    const { path } = this.parts
    const file = this.parts.file()
    const toError = (cause: unknown): EngineError => {
      const { isUnreadable, message, reason } = toEngineError(cause, "checking data.db", path)
      const error = new EngineError({ reason, message, path, isUnreadable, isOfPageCheck: true, cause })
      if (isUnreadable === true) this.hasUnreadablePage = true
      else if (reason === "corrupt") {
        this.isDamaged = true
        this.pageDamage = error
      }
      return error
    }
    if (!file.opened.db.open) return Effect.fail(this.reopenFailure ?? closedError("engine", path))
    if (this.pageDamage !== undefined) return Effect.fail(this.pageDamage)
    if (sizeWithLog(path) <= spaceLimits.checkedHereBytesMax)
      return Effect.try({ try: () => checkPages(path), catch: toError })
    return Effect.callback((resume) => {
      this.pageChecks++
      file.copier.request({ type: "checkPages" }, (answer) => {
        this.pageChecks--
        resume(answer.type === "done" ? Effect.void : Effect.fail(toError(failureOf(answer))))
      })
    })
  }
}
