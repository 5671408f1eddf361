/**
 * A walk is a long read that is divided into slices, so that it does not block the store. The caller calls `step` until
 * `over` is true.
 */
import type { ReadView } from "@reefkv/engine"

/** The refusal of a request, with the error text for its reply. */
export interface Refused {
  readonly refused: string
}

export interface Walk {
  /** True if nothing is left to read, or if `refusal` is set. */
  readonly over: boolean
  /** The reason why the walk was stopped, if it was. Its partial result must then be discarded. */
  readonly refusal: Refused | undefined
  /**
   * Reads at most `entries` entries, which is 1 or more, and returns how many it read. If it stops because it has read
   * enough bytes for one slice, it returns `entries`. Throws EngineError, or WireError for an entry that does not match
   * this store's API version.
   */
  step(view: ReadView, entries: number): number
  /**
   * Asks the walk to end at its next key, after reading at least one key. Only a walk whose reply can say where to
   * resume has this method.
   */
  endSoon?(): void
}

/** Runs several walks one after another, and stops at the first refusal. */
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
