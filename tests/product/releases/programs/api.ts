/** The calls and options that the programs must reach, according to the public names of a checkout. */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { exportNames } from "../../../../scripts/reference/manualNames.ts"

interface Signature {
  /** The interface of the result. */
  readonly returns?: string
  /** The interface that the call passes to its function. */
  readonly passes?: string
  /** The interfaces of its last argument. */
  readonly options?: ReadonlyArray<string>
}

const ofTable = (table: string, list: string): Record<string, Signature> => ({
  [`${table}#list`]: { returns: list, options: ["ListOptions", "SortOptions"] },
  [`${table}#by`]: { returns: list, options: ["FindOptions"] },
  [`${table}#byAny`]: { returns: list },
  [`${table}#listBy`]: { returns: list, options: ["IndexListOptions"] },
  [`${table}#find`]: { returns: "QueryList", options: ["QueryOptions"] },
  [`${table}#join`]: { options: ["JoinOptions"] },
  [`${table}#count`]: { options: ["KeyRange"] },
  [`${table}#put`]: { options: ["PutOptions"] },
  [`${table}#copyFrom`]: { options: ["CopyOptions"] },
  [`${list}#groupBy`]: { options: ["GroupOptions"] }
})

/** A method that is missing here takes and returns only data. `in` has other results for a queue, in `queueInterfaces`. */
export const signatures: Readonly<Record<string, Signature>> = {
  collection: { options: ["CollectionOptions"] },
  queue: { options: ["QueueOptions"] },
  "Database#in": { returns: "LiveTable" },
  "Database#raw": { returns: "ByteStore" },
  "Database#transaction": { passes: "DatabaseTransaction", options: ["TransactionOptions"] },
  "Database#snapshot": { returns: "DatabaseSnapshot", options: ["SnapshotOptions"] },
  "Database#live": { passes: "DatabaseSnapshot", options: ["LiveOptions"] },
  "Database#lock": { passes: "Lease", options: ["LockOptions"] },
  "Database#add": { options: ["AddOptions"] },
  "Database#downgrade": { options: ["DowngradeOptions"] },
  "DatabaseTransaction#in": { returns: "Table" },
  "DatabaseSnapshot#in": { returns: "TableReader" },
  ...ofTable("LiveTable", "WritableList"),
  ...ofTable("Table", "WritableList"),
  ...ofTable("TableReader", "List"),
  "LiveTable#load": { options: ["LoadOptions"] },
  "LiveTable#watch": { returns: "RowWatch", options: ["WatchOptions"] },
  "QueueAccess#send": { options: ["SendOptions"] },
  "QueueAccess#consume": { returns: "Consumer", passes: "Job", options: ["ConsumeOptions"] },
  "QueueAccess#deleteGroup": { options: ["DeleteGroupOptions"] },
  "QueueAccess#purge": { options: ["PurgeOptions"] },
  "QueueAccess#repeat": { options: ["RepeatOptions"] },
  "ByteStore#transaction": { passes: "KvTransaction" },
  "ByteStore#snapshot": { returns: "KvSnapshot" },
  "ByteStore#scan": { returns: "Scan" },
  "ByteStore#watch": { returns: "Watch" },
  "KvTransaction#scan": { returns: "Scan" },
  "KvSnapshot#scan": { returns: "Scan" }
}

export const queueInterfaces: Readonly<Record<string, string>> = { LiveTable: "QueueAccess", Table: "QueueWriter" }

const interfaces = new Set([
  "Database",
  ...Object.values(queueInterfaces),
  ...Object.values(signatures).flatMap(({ options = [], passes = [], returns = [] }) =>
    [options, passes, returns].flat()
  )
])

const leftOut: ReadonlyArray<string> = [
  // The programs run on one database in memory. Other tests of releases cover files, backups and clusters.
  "connect",
  "Database#backup",
  "Database#flushBackup",
  "Database#restore",
  // `Database#close` calls it.
  "ByteStore#close",
  // These are optional members, which only snapshots have.
  "KvTransaction#hold",
  "KvTransaction#leadMs"
]

/** The names that a checkout offers in the package `reefkv`, such as `queue` and `Table#put`. */
export const publicNamesOf = (checkout: string): ReadonlySet<string> => {
  const text = readFileSync(join(checkout, "docs/reference/api.md"), "utf8")
  return new Set(
    exportNames(text)
      .join("\n")
      .match(/(?<=^reefkv ).+/gm)
  )
}

/** The functions, and the members of the interfaces that a program can get from them or pass to them. */
export const namesToReach = (names: ReadonlySet<string>): ReadonlyArray<string> =>
  [...names]
    .filter((name) => /^[a-z]/.test(name) || interfaces.has(/^(\w+)#\w+$/.exec(name)?.[1]))
    .filter((name) => !leftOut.includes(name))
