import type { Selection } from "../lists/selectRows.ts"
import type { Position } from "../ordering/FirstRows.ts"
import type { Term } from "../ordering/terms.ts"
import type { PlanInput } from "./plan.ts"
import type { SourceReader } from "./SourceReader.ts"

/** One `find` in one view. All classes that plan or read its rows share this object. */
export interface OpenFind {
  readonly reader: SourceReader
  readonly input: PlanInput
  /** The terms of `sort`. Without terms, the rows are in the order of their keys. */
  readonly terms: ReadonlyArray<Term>
  readonly selection: Selection
  /** The position of the cursor. */
  readonly after: Position | undefined
}
