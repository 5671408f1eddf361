/** The suites of `bench app`, with their systems and rows, and the choice that the flags make among them. */

export const suiteNames = ["embedded", "server", "jobs", "hot-row", "order-entry", "inbox"] as const
export type SuiteName = (typeof suiteNames)[number]

/**
 * `reefkv` opens the directory itself. `reefkv-trim` does so with a `trim()` in its schema, and `reefkv-rocksdb` with the RocksDB
 * engine. `reefkv-guest` opens a directory that another process owns. `reefkv-node-rocksdb` is a node with the RocksDB engine.
 * `tikv` is this package as the client of PD and one TiKV store.
 */
export const appSystems = [
  "reefkv",
  "reefkv-trim",
  "reefkv-rocksdb",
  "reefkv-node",
  "reefkv-node-rocksdb",
  "reefkv-guest",
  "tikv",
  "sqlite",
  "sqlite-unprepared",
  "postgres",
  "bullmq",
  "pg-boss"
] as const
export type SystemName = (typeof appSystems)[number]

/** These systems are measured only if `--systems` names them. */
export const onRequest: ReadonlyArray<SystemName> = [
  "reefkv-trim",
  "reefkv-rocksdb",
  "reefkv-node-rocksdb",
  "tikv",
  "sqlite-unprepared"
]

export const isReefkv = (system: SystemName): boolean => system.startsWith("reefkv")

export const isNode = (system: SystemName): boolean => system.startsWith("reefkv-node")

const reads = [
  "get",
  "get-32",
  "get-hot",
  "get-10",
  "get-unique",
  "get-unique-hot",
  "newest-20",
  "newest-20-hot",
  "count-first",
  "count",
  "count-index-first",
  "count-index",
  "count-written",
  "count-index-written",
  "page-offset",
  "scan-filter",
  "scan-find",
  "scan-all",
  "sort-20",
  "sum",
  "group",
  "admin-list",
  "sql-first",
  "sql",
  "sql-filter",
  "sql-search-build",
  "sql-search-restart"
] as const
const writes = ["insert", "insert-32", "update", "update-32", "checkout", "checkout-32", "hot-row-32"] as const

const suites = {
  embedded: {
    size: 30_000,
    systems: ["reefkv", "reefkv-trim", "reefkv-rocksdb", "sqlite", "sqlite-unprepared"],
    rows: [
      "load",
      "stream",
      "reopen",
      ...reads,
      ...writes,
      "get-put-32",
      "add-index",
      "aged-list-first",
      "aged-list",
      "aged-top-20",
      "aged-count",
      "clear",
      "count-cleared",
      "disk",
      "memory-load",
      "memory-stream",
      "memory-read",
      "memory-write"
    ]
  },
  server: {
    size: 10_000,
    systems: ["reefkv-node", "reefkv-node-rocksdb", "reefkv-guest", "tikv", "postgres"],
    rows: ["load", ...reads, ...writes]
  },
  jobs: {
    size: 100_000,
    systems: ["reefkv", "reefkv-node", "bullmq", "pg-boss"],
    rows: [
      "send",
      "send-32",
      "send-bulk",
      "drain-1x1",
      "drain-1x32",
      "drain-4x1",
      "drain-4x32",
      "groups-first",
      "groups-last",
      "latency-own",
      "latency-other",
      "counts"
    ]
  },
  // Its size is the number of stocks, of which one is hot.
  "hot-row": { size: 100, systems: ["reefkv", "reefkv-node", "postgres"], rows: ["hot-row-4x12", "hot-row-grouped"] },
  "order-entry": { size: 3000, systems: ["reefkv", "reefkv-rocksdb", "sqlite"], rows: ["terminals-1", "terminals-10"] },
  inbox: {
    size: 20_000,
    systems: ["reefkv", "reefkv-node", "postgres"],
    rows: ["one-status", "two-by-priority", "two-by-activity", "tag", "tag-one-status", "tag-two-statuses", "two-tags"]
  }
} as const

export type RowName = (typeof suites)[SuiteName]["rows"][number]

export const appRows: ReadonlyArray<RowName> = [...new Set(suiteNames.flatMap((name) => suites[name].rows))]

export const defaultSizeOf = (suite: SuiteName): number => suites[suite].size

/** These rows get a database of their own, which may be smaller. */
export const isAboutClear = (row: RowName): boolean => row === "clear" || row === "count-cleared"

/** These rows get a database of their own too. */
export const isAboutStream = (row: RowName): boolean => row === "stream" || row === "memory-stream"

/** And so do these. */
export const isAged = (row: RowName): boolean => row.startsWith("aged-")

/** These rows get a database of their own, because a store remembers earlier counts. */
export const isAfterWrites = (row: RowName): boolean => row.endsWith("-written")

/** These rows get a database of their own, because a copy that follows would add to the cost of writes and to the memory. */
export const isSql = (row: RowName): boolean => row.startsWith("sql")

/** What the flags ask for. Undefined stands for the default. */
export interface Choice {
  readonly suites: ReadonlyArray<SuiteName>
  readonly systems: ReadonlyArray<SystemName> | undefined
  readonly rows: ReadonlyArray<RowName> | undefined
  readonly sizes: ReadonlyArray<number> | undefined
  readonly clearSize: number | undefined
}

/** One suite at one size. */
export interface Plan {
  readonly suite: SuiteName
  readonly systems: ReadonlyArray<SystemName>
  readonly rows: ReadonlyArray<RowName>
  readonly size: number
  readonly clearSize: number
}

/** Unless a flag says otherwise, `clear` gets no more rows than this, because older versions need minutes for more. */
export const clearSizeMax = 30_000

/** Fails if a flag names a system or a row that would not be measured. */
export const plansOf = (choice: Choice): ReadonlyArray<Plan> => {
  const plans = choice.suites.flatMap((suite) => {
    const all: Pick<Plan, "rows" | "size" | "systems"> = suites[suite]
    const systems = all.systems.filter((system) => choice.systems?.includes(system) ?? !onRequest.includes(system))
    const rows = all.rows.filter((row) => choice.rows?.includes(row) ?? true)
    if (systems.length === 0 || rows.length === 0) return []
    const sizes = suite === "hot-row" ? [all.size] : (choice.sizes ?? [all.size])
    return sizes.map((size) => ({
      suite,
      systems,
      rows,
      size,
      clearSize: choice.clearSize ?? Math.min(size, clearSizeMax)
    }))
  })
  const row = choice.rows?.find((one) => !plans.some(({ rows }) => rows.includes(one)))
  if (row !== undefined) throw new Error(`--rows: none of the chosen suites and systems has the row ${row}`)
  const system = choice.systems?.find((one) => !plans.some(({ systems }) => systems.includes(one)))
  if (system !== undefined) throw new Error(`--systems: none of the chosen suites and rows has the system ${system}`)
  return plans
}
