import type { Holder } from "../log/Holder.ts"
import type { Timeline } from "../log/Timeline.ts"

export type Takeover =
  /** The database had the archive's newest state at `untilTs`. */
  | { readonly type: "continue"; readonly untilTs: bigint }
  | { readonly type: "gap"; readonly reason: string }
  | { readonly type: "refuse"; readonly message: string }

/** How a handover steers the writer of a database with `restoreIfEmpty`. */
export interface TenureHooks {
  /** For a database that has followed the log. Its result replaces the rules of takeover.ts. */
  readonly takeover: ((timeline: Timeline) => Takeover | undefined) | undefined
  /** The field `holder` of the object that the writer is about to create. */
  holderFor(number: number): Holder
  /** True if the writer must create an object at once, also without changes. */
  isObjectDue(): boolean
  /** The writer has created the last object of this timeline. */
  onObject(timeline: Timeline): void
}
