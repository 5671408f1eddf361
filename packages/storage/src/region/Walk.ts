/** A long read cut into slices, so that it does not hold up the store. A plain state machine: `step` until `over`. */
import type { ReadView } from "@reefkv/engine"

/** The request cannot be served as it is: the text for its reply. */
export interface Refused {
  readonly refused: string
}

export interface Walk {
  /** Nothing is left to read, or `refusal` is set. */
  readonly over: boolean
  /** Why the walk cannot be answered: it stopped, and its result is void. */
  readonly refusal: Refused | undefined
  /**
   * Reads at most `entries` entries (1 or more) and returns how many. Throws EngineError, or WireError for an entry that
   * is not of this store's API version. A walk that has read enough bytes for one slice returns `entries`.
   */
  step(view: ReadView, entries: number): number
  /** For a walk whose reply can say where to go on: it ends at its next key, unless it has read none. */
  endSoon?(): void
}

/** Several walks, one after the other; ends with the first refusal. */
export class WalkSequence implements Walk {
  private readonly walks: ReadonlyArray<Walk>
  private at = 0

  constructor(walks: ReadonlyArray<Walk>) {
    this.walks = walks
  }
  get over(): boolean {
    return this.refusal !== undefined || this.at === this.walks.length
  }
  get refusal(): Refused | undefined {
    return this.walks[this.at]?.refusal
  }
  endSoon(): void {
    this.walks[this.at]?.endSoon?.()
  }
  step(view: ReadView, entries: number): number {
    let read = 0
    for (;;) {
      const walk = this.walks[this.at]
      if (walk === undefined || walk.refusal !== undefined) return read
      if (walk.over) this.at++
      else if (read >= entries) return read
      // An empty walk still costs a seek, so it counts as one entry.
      else read += Math.max(walk.step(view, entries - read), 1)
    }
  }
}
