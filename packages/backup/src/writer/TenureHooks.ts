import type { Holder } from "../log/Holder.ts"
import type { Timeline } from "../log/Timeline.ts"

export type Takeover =
  /** Continue the log without a gap. The database had the archive's newest state at `untilTs`. */
  | { readonly type: "continue"; readonly untilTs: bigint }
  | { readonly type: "gap"; readonly reason: string }
  | { readonly type: "refuse"; readonly message: string }

/** The callbacks by which a handover controls the writer of a database with `restoreIfEmpty`. */
export interface TenureHooks {
  /**
   * Decides how a database that has followed the log continues it. A result takes precedence over the rules of
   * takeover.ts.
   */
  readonly takeover: ((timeline: Timeline) => Takeover | undefined) | undefined
  /** The field `holder` of the object that the writer is about to create. */
  holderFor(number: number): Holder
  /** True if the writer must create a log object at once, even without changes. */
  isObjectDue(): boolean
  /** Called after the writer has created a log object, with the timeline that ends in it. */
  onObject(timeline: Timeline): void
}
