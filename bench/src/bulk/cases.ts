/** The cases of `bench bulk`, and what bulk.ts and bulkProgram.ts exchange. */

/** The directories with which a case can begin. */
export type Template = "empty" | "full" | "linked" | "expiring"

export const templates = {
  "delete-parents": "linked",
  "delete-prefix": "full",
  "delete-index": "full",
  "clear-prefix": "full",
  update: "full",
  expiry: "expiring",
  restore: "empty",
  "put-many": "empty",
  "put-many-again": "full",
  migration: "full",
  "default-index": "full"
} as const satisfies Record<string, Template>

export type BulkCase = keyof typeof templates

export const bulkCases = Object.keys(templates) as ReadonlyArray<BulkCase>

export interface BulkTask {
  readonly module: string
  readonly directory: string
  /** The backup of the template `full`, which that template's step writes. */
  readonly backup: string
  readonly step: BulkCase | Template
  readonly rows: number
  /** The other calls a second. */
  readonly rate: number
  /** The pause that lets the checks after a start pass. */
  readonly settleMs: number
}

export interface BulkCost {
  readonly cpuMs: number
  readonly wallMs: number
  readonly longestHoldMs: number
  /** The median and the 99th percentile of the other calls, from the time at which each was due. */
  readonly otherMs: readonly [median: number, p99: number] | undefined
  /** A hash of the rows afterwards. */
  readonly digest: string
}
