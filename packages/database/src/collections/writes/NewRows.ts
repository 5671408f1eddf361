import type { Range } from "../../format/layout.ts"

/** The claim of a write that creates rows in the range, and changes no existing rows. */
export interface NewRows extends Range {
  /** The packed keys of the new rows. Each run of the write's transaction sets them before its commit. */
  created: Iterable<Uint8Array>
}
