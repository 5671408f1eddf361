/** What the benchmark asks of the process of one side. Each request and each reply is one line of JSON. */
import type { RowName } from "../suites.ts"

export type Request =
  /** Opens the database. No row will make more than `callsMax` calls. */
  | { readonly type: "open"; readonly callsMax: number }
  /** Prepares a row of so many calls. The value is 0 if the version lacks the row, and otherwise 1. */
  | { readonly type: "begin"; readonly row: RowName; readonly calls: number }
  /** Makes the row's next calls. The value is their CPU time in ms. */
  | { readonly type: "slice"; readonly calls: number; readonly plantPercent: number }
  /** The value is the row's answer, which must be the same on all sides. */
  | { readonly type: "end" }

export type Reply = { readonly value: number } | { readonly failure: string }

/** Sets replies apart from what the package may print. */
export const replyPrefix = "reply: "
