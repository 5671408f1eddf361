/** Chooses the engine's next step of background work: a rebuild, or reclaiming space. */
import type { Reclaim } from "@reefkv/engine"
import { Effect } from "effect"
import type { FileHealth } from "../data/FileHealth.ts"
import type { Journal } from "../journal/Journal.ts"
import type { DataReclaimer } from "../space/DataReclaimer.ts"
import type { Rebuild } from "../space/Rebuild.ts"

interface EngineParts {
  readonly health: FileHealth
  readonly journal: Journal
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
    return this.mayReclaim() ? reclaimer.step : Effect.succeed("idle")
  }

  /** Runs steps until no work is left or the time has passed. A failure is logged. */
  runFor(durationMs: number): Effect.Effect<void> {
    const untilMs = performance.now() + durationMs
    return Effect.gen({ self: this }, function* () {
      while (performance.now() < untilMs && (yield* this.step()) === "worked");
    }).pipe(Effect.catch(({ message }) => Effect.logWarning(`disk space could not be given back: ${message}`)))
  }
}
