/**
 * Repairs SQLite's B-tree in `data.db` after the last damaged range was deleted, for example when a corrupt replica is
 * replaced.
 *
 * A page that has lost its block often breaks that B-tree too. Deleting blocks from such a tree can fail or lose other
 * blocks, which would corrupt the new replica as well. The deletion is therefore held back in its memtable while
 * SQLite's integrity check runs. If the check fails, all other rows are copied to a new file (DraftSteps.ts). No memtable
 * is flushed meanwhile, so writes wait once the active memtable is full.
 */
import { allFamilies, type EngineError, type Reclaim } from "@reefkv/engine"
import { Effect } from "effect"
import type { FamilyRange } from "../blocks/BlockTable.ts"
import type { SqliteMemTables } from "../table/SqliteMemTables.ts"
import { Backoff } from "./Backoff.ts"
import type { DataReclaimer } from "./DataReclaimer.ts"

/** The number of copy steps that run without a pause. Together they copy about 128 MiB. */
const copiesPerStep = 64
/** The finished copy waits for open snapshots for this many steps, about a minute. */
const waitStepsMax = 60
/**
 * The maximum number of attempts. It is low because writes may be blocked throughout; the pauses between the attempts
 * add up to about 20 seconds.
 */
const attemptsMax = 4

export interface RebuildParts {
  readonly memtables: SqliteMemTables
  readonly reclaimer: Pick<DataReclaimer, "awaitsFlush" | "draft">
  readonly syncJournal: Effect.Effect<void, EngineError>
  readonly checkPages: Effect.Effect<void, EngineError>
  /** False if another attempt cannot succeed: rows of the file are damaged, or it cannot be written. */
  readonly mayRetry: () => boolean
  readonly onRebuilt: () => void
  /** Called when the rebuild gives up, which leaves the file's structure corrupt. */
  readonly onFailed: (damage: EngineError) => void
}

interface Copy {
  readonly deleted: ReadonlyArray<FamilyRange>
  waitSteps: number
}

export class Rebuild {
  /** While this is true, the owner must call `step`, because flushes are paused. */
  isDue = false
  private readonly parts: RebuildParts
  private readonly backoff = new Backoff()
  /** The error of SQLite's check. */
  private damage: EngineError | undefined
  private copy: Copy | undefined
  private cause: "deletion" | "leaks" = "deletion"

  constructor(parts: RebuildParts) {
    this.parts = parts
  }

  /**
   * Schedules a rebuild and pauses flushes. Call it when a write has deleted the last mismatching rows, before that
   * write's memtable can be flushed, or if an earlier run has left rows without a parent.
   */
  start(cause: Rebuild["cause"] = "deletion"): void {
    this.cause = cause
    // Do not pause flushes while a step of the reclaimer is waiting for a flush. That would deadlock, because the
    // rebuild waits for that step.
    if (this.isDue || this.parts.reclaimer.awaitsFlush) return
    this.isDue = true
    this.parts.memtables.pause()
  }

  /** Ends or cancels the rebuild, and resumes flushes. */
  stop(): void {
    if (!this.isDue) return
    this.isDue = false
    this.damage = undefined
    this.copy = undefined
    this.backoff.reset()
    this.parts.memtables.resume()
  }

  /** Runs one step of the rebuild. A step must not be interrupted, and two steps must not overlap. */
  readonly step: Reclaim = Effect.suspend(() => (this.backoff.skipsStep() ? Effect.succeed("idle") : this.attempt()))

  /**
   * Runs the rebuild to its end without pauses, for a caller that is waiting for a flush. Cancels the rebuild if it
   * would have to wait.
   */
  readonly finish: Effect.Effect<void, EngineError> = Effect.gen({ self: this }, function* () {
    while ((yield* this.attempt()) === "worked");
    this.stop()
  })

  private attempt(): Reclaim {
    const { copy, parts } = this
    if (!this.isDue || parts.memtables.isFlushing) return Effect.succeed("idle")
    return (copy === undefined ? this.begin() : this.copySome(copy)).pipe(
      Effect.catch((error) =>
        this.retries()
          ? Effect.as(
              Effect.logWarning(`rebuilding data.db has failed, and is tried again: ${error.message}`),
              "worked" as const
            )
          : Effect.fail(error)
      ),
      Effect.onError(() => Effect.sync(() => this.giveUp()))
    )
  }

  /** Records a failed attempt, and returns true if the rebuild should be retried. */
  private retries(): boolean {
    this.backoff.onFailure()
    return this.backoff.failures < attemptsMax && this.parts.mayRetry()
  }

  private giveUp(): void {
    if (this.damage !== undefined) this.parts.onFailed(this.damage)
    this.stop()
  }

  private begin(): Reclaim {
    const { checkPages, memtables, reclaimer, syncJournal } = this.parts
    return Effect.gen({ self: this }, function* () {
      const checked = yield* Effect.result(checkPages)
      if (checked._tag === "Success") this.stop()
      else if (checked.failure.reason !== "corrupt") return yield* checked.failure
      else {
        // Copy the keys, because sending a view to the worker would copy its whole underlying buffer.
        const deleted = memtables.states.flatMap((state) =>
          allFamilies.flatMap((cf) =>
            state[cf].ranges.ranges.map(({ end, start }) => ({
              cf,
              start: new Uint8Array(start),
              end: end && new Uint8Array(end)
            }))
          )
        )
        const copy = { deleted, waitSteps: 0 }
        this.damage = checked.failure
        // The new file lacks the deleted rows, so their deletion must survive a crash.
        yield* syncJournal
        yield* reclaimer.draft.drop
        this.copy = copy
      }
      return "worked" as const
    })
  }

  private copySome(copy: Copy): Reclaim {
    return Effect.gen({ self: this }, function* () {
      for (let i = 0; i < copiesPerStep; i++) {
        const { draft } = this.parts.reclaimer
        // The copy lacks the pages of the damage that it has found. Without a repair under way, a salvage may need them.
        if (this.cause === "leaks" && !this.parts.mayRetry()) {
          yield* draft.drop
          this.stop()
          break
        }
        const copied = yield* draft.copy(copy.deleted)
        const result = copied === "unchecked" ? yield* draft.check() : copied
        if (result === "copied" || result === "checking" || result === "checked") continue
        if (result === "discarded") {
          if (!this.retries()) this.giveUp()
          break
        }
        if (result === "replaced") {
          this.parts.onRebuilt()
          this.stop()
          break
        }
        if (++copy.waitSteps > waitStepsMax) this.giveUp()
        return "idle" as const
      }
      return "worked" as const
    })
  }
}
