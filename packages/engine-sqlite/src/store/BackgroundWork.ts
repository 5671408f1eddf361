/** Chooses the engine's next step of background work: a rebuild, reclaiming space, or building digests. */
import type { Reclaim } from "@reefkv/engine"
import { Effect } from "effect"
import type { DataDigests } from "../data/DataDigests.ts"
import type { DataFile } from "../data/DataFile.ts"
import type { FileHealth } from "../data/FileHealth.ts"
import { withFileErrors } from "../file/sqliteError.ts"
import type { Journal } from "../journal/Journal.ts"
import type { DataReclaimer } from "../space/DataReclaimer.ts"
import type { Rebuild } from "../space/Rebuild.ts"
import type { SqliteMemTables } from "../table/SqliteMemTables.ts"

interface EngineParts {
  readonly path: string
  readonly file: () => DataFile
  readonly digests: DataDigests
  readonly health: FileHealth
  readonly journal: Journal
  readonly memtables: SqliteMemTables
  readonly rebuild: Rebuild
  readonly reclaimer: DataReclaimer
}

export class BackgroundWork {
  private readonly parts: EngineParts

  constructor(parts: EngineParts) {
    this.parts = parts
  }

  mayReclaim(): boolean {
    const { health, journal } = this.parts
    return health.allowsReclaim && (journal.failed ?? health.failure) === undefined
  }

  /** Runs one step. If the engine cannot write, only a rebuild runs. */
  step(): Reclaim {
    const { rebuild, reclaimer } = this.parts
    if (rebuild.isDue) return rebuild.step
    if (!this.mayReclaim()) return Effect.succeed("idle")
    return Effect.flatMap(reclaimer.step, (end) => (end === "worked" ? Effect.succeed(end) : this.buildDigests()))
  }

  /** Runs steps until no work is left or the time has passed. A failure is logged. */
  runFor(durationMs: number): Effect.Effect<void> {
    const untilMs = performance.now() + durationMs
    return Effect.gen({ self: this }, function* () {
      while (performance.now() < untilMs && (yield* this.step()) === "worked");
    }).pipe(Effect.catch(({ message }) => Effect.logWarning(`disk space could not be given back: ${message}`)))
  }

  /**
   * Builds the digests of a file that an older release has written. Runs after the steps that free space, because the
   * digests need some space.
   */
  private buildDigests(): Reclaim {
    const { digests, file, health, memtables, path } = this.parts
    if (memtables.isFlushing || file().isLost()) return Effect.succeed("idle")
    return Effect.catch(
      withFileErrors(
        Effect.suspend(() => digests.buildNext(() => memtables.isFlushing)),
        "computing digests",
        path
      ),
      (cause) => {
        const error = health.onWorkFailed(cause, { canFlush: true })
        return error.reason === "disk-full" ? Effect.succeed("idle" as const) : Effect.fail(error)
      }
    )
  }
}
