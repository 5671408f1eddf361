/** The product's thresholds of pages, frames and batches, and the sizes on both sides of each. */
import { readFileSync } from "node:fs"
import { inCheckout } from "../salvage/product.ts"
import type { Size } from "./Feature.ts"

/**
 * What a threshold limits: the items of one call, the rows of the whole collection, the bytes of one value, or the bytes
 * of all values of a call.
 */
export type Unit = "items" | "rows" | "value" | "total"

export const isOfBytes = (unit: Unit): boolean => unit === "value" || unit === "total"

/** A name is `PACKAGE/FILE.CONSTANT`, without `src` and `.ts`. The features are those that reach the constant. */
export const thresholds: Readonly<Record<string, readonly [Unit, ...features: Array<string>]>> = {
  "database/store/read.smallReadMax": ["items", "batches", "references"],
  "client/txn/reads/StoreReader.lookupPageBytes": ["total", "lists", "reports", "sql"],
  "database/store/PageSize.firstRows": ["items", "searches"],
  "database/store/PageSize.pageBytesMax": ["total", "searches"],
  "database/time/TimeSlices.rowsPerYield": ["items", "load"],
  "database/collections/rows/writeMany.pageRowsMax": ["items", "batches"],
  "database/collections/rows/PackedRows.blockBytesMax": ["total", "batches"],
  "database/collections/bulk/LoadBatch.batchInputBytesMax": ["total", "load"],
  "database/collections/bulk/copyRows.copiedRowsMax": ["rows", "copy-from"],
  "database/collections/lists/changeList.pageRowsMax": ["items", "list-writes"],
  "database/collections/lists/changeList.keptBytesMax": ["total", "list-writes"],
  "database/collections/writes/deleteRows.clearedRowsMax": ["items", "list-writes"],
  "database/collections/writes/groupCommit.followersMax": ["items", "contended-rows"],
  "database/collections/queries/searchIndex.pageMax": ["items", "searches"],
  "database/collections/queries/countKeys.expiriesMin": ["items", "expiry"],
  "database/collections/writes/insertRow.pageRows": ["items", "batches"],
  "database/collections/writes/finalRows.pageRowsMax": ["items", "deploys"],
  "database/collections/schemaChanges/forEachRow.pageRowsMax": ["items", "deploys"],
  "database/collections/schemaChanges/forEachRow.preparedRowsMax": ["rows", "backfill"],
  "database/collections/schemaChanges/removeIndexes.pageEntriesMax": ["items", "deploys"],
  "database/queues/stored/DueRows.sentMax": ["items", "jobs"],
  "database/inspect/browse/counts.firstRows": ["items", "backlogs"],
  "database/format/decodePlain.plainBytesMax": ["value", "point-reads"],
  "database/format/decodePlain.longBytesMax": ["value", "point-reads"],
  "database/format/encodePlain.chunkBytes": ["value", "point-writes"],
  "client/facade/WriteQueue.groupCallsMax": ["items", "contended-rows"],
  "client/routing/runBatch.ITEMS_MAX": ["items", "raw-keys"],
  "client/routing/runBatch.EMBEDDED_ITEMS_MAX": ["items", "raw-transactions"],
  "client/routing/runBatch.BYTES_MAX": ["total", "raw-keys"],
  "client/raw/scans.PAGE_ENTRIES": ["items", "raw-keys"],
  "client/store/BatchLane.messageBytesMax": ["value", "raw-keys"],
  "client/txn/commit/CommitPlan.smallKeysMax": ["items", "raw-transactions"],
  "client/txn/commit/checkReads.batchKeysMax": ["items", "raw-transactions"],
  "client/txn/commit/checkReads.batchBytesMax": ["total", "raw-transactions"],
  "client/txn/reads/Cursor.pageEntriesMax": ["items", "raw-transactions", "lists", "sql"],
  "client/txn/commit/largeOnePhase.onePhaseKeysMax": ["items", "raw-transactions"],
  "client/txn/commit/largeOnePhase.onePhaseBytesMax": ["total", "transactions"],
  "wire/replies/Budget.SMALL_REPLY_BYTES": ["value", "point-reads"],
  "rpc/grpc/http2/frames.frameBytesMax": ["value", "point-writes"],
  "rpc/grpc/http2/frames.receiveWindow": ["value", "point-writes"],
  "server/store/transport/raftFrames.FRAME_BYTES_MAX": ["value", "raw-keys"],
  "storage/mvcc/LockRecord.shortValueMaxBytes": ["value", "raw-transactions", "watches", "sql"],
  "storage/mvcc/LockRecord.wideValueMaxBytes": ["value", "raw-transactions", "watches", "sql"],
  "storage/mvcc/PagedReader.pageRowsMax": ["items", "raw-transactions"],
  "storage/mvcc/ScanValues.rangeValueBytesMax": ["value", "snapshots"],
  "storage/feed/FeedStream.messageBytesMax": ["total", "watches", "live-queries", "sql"],
  "storage/backup/LongValues.bytesMax": ["total", "incremental-backup"],
  "storage/backup/readBlock.blockBytes": ["total", "backup"],
  "engine-sqlite/blocks/pack.packedBytesMax": ["value", "lists"],
  "backup/base/dataFile.pageBytesMin": ["total", "backup"],
  "backup/common/Batch.batchItemsMax": ["rows", "backup", "restore"],
  // The pages of a base backup are smaller than a batch, so only the replay of a log fills one.
  "backup/common/Batch.batchBytesMax": ["total", "continuous-backup"],
  "backup/common/frames.frameBytesMax": ["total", "continuous-backup"],
  "backup/writer/LogAppender.objectBytesMax": ["total", "continuous-backup"],
  "backup/archive/encryption/cipher.frameBytes": ["total", "incremental-backup"],
  "sql/Mirror.backlogBytes": ["total", "sql"],
  "sql/Mirror.pageRowsMax": ["items", "sql"],
  "sql/Mirror.pageBytesMax": ["total", "sql"],
  "sql/thread/TableWriter.rowsPerInsert": ["rows", "sql"],
  "client/watch/CommitFeed.usualBytesMax": ["total", "sql"],
  "ctl/transfer/importRows.batchRowsMax": ["items", "import"],
  "ctl/transfer/importRows.batchCharsMax": ["total", "import"],
  "ctl/transfer/exportRows.pageRowsMax": ["rows", "export"]
}

const placeOf = (name: string) => {
  const [, workspace, file, constant] = /^([\w-]+)\/(.+)\.(\w+)$/.exec(name)!
  return { workspace, file, constant, source: readFileSync(inCheckout(`${workspace}/src/${file}.ts`), "utf8") }
}

/** Most constants are not exported, so their value is taken from the source. It must be a product of numbers. */
export const thresholdOf = (name: string): number => {
  const { constant, file, source, workspace } = placeOf(name)
  const expression = new RegExp(`^(?:export )?const ${constant}(?:: number)? = (.+)$`, "m").exec(source)?.[1] ?? "none"
  const value = expression.split(" * ").reduce((product, factor) => {
    if (/^[a-z]\w*$/i.test(factor) && factor !== "none") return product * thresholdOf(`${workspace}/${file}.${factor}`)
    const [base, exponent = 1] = factor.replaceAll("_", "").split(" ** ").map(Number)
    return product * base! ** exponent
  }, 1)
  if (!Number.isSafeInteger(value)) throw new Error(`${name} is not a numeric constant: update pairs/thresholds.ts`)
  return value
}

export const firstPageRows = (): number => thresholdOf("database/store/PageSize.firstRows")

/** Whether the constant limits a `PageSize`, whose pages start small and grow. */
export const limitsGrowingPages = (name: string): boolean => {
  const { constant, source } = placeOf(name)
  return new RegExp(`new PageSize\\([^)]*\\b${constant}\\b`).test(source)
}

/** The rows of the pages that grow from `first` rows, and are still smaller than `limit`. */
const rowsBelow = (limit: number, first: number, growth: number): number =>
  first < limit ? first + rowsBelow(limit, first * growth, growth) : 0

/** The rows that a feature handles before its first page of `limit` rows. */
const earlierRowsOf = (name: string, limit: number): number => {
  // After its first page, a search takes `limit` index entries at a time. Its pages of rows still grow within the first of these.
  if (name === "database/collections/queries/searchIndex.pageMax") return firstPageRows() + limit
  // Calls wait in groups only behind those that may start at once.
  if (name === "client/facade/WriteQueue.groupCallsMax") return thresholdOf("client/facade/WriteQueue.startingMax")
  // The first update leads the group, and is no follower.
  if (name === "database/collections/writes/groupCommit.followersMax") return 1
  if (name === "storage/mvcc/PagedReader.pageRowsMax")
    return rowsBelow(limit, thresholdOf("storage/mvcc/PagedReader.pageRowsMin"), 2)
  if (!limitsGrowingPages(name)) return 0
  return rowsBelow(limit, firstPageRows(), thresholdOf("database/store/PageSize.growth"))
}

/** How often `raw-transactions` writes a key. With one version, the keys of a request cannot fill a page of versions. */
export const versionsPerKey = 2

/** The amount at which a feature meets the threshold. */
const boundaryOf = (name: string): number => {
  const limit = thresholdOf(name)
  const rows = earlierRowsOf(name, limit) + limit
  return name === "storage/mvcc/PagedReader.pageRowsMax" ? rows / versionsPerKey : rows
}

export type Position = "below" | "at" | "above"

/** Only items can be exactly at a limit. Rows include those of the partner, and bytes include keys and headers. */
export const positionsOf = (unit: Unit): ReadonlyArray<Position> =>
  unit === "items" ? ["at", "above"] : ["below", "above"]

export const usualSize: Size = { count: 3, bytes: 20 }

/** More than the key, the other fields and the headers of one value take in any layer. */
const overheadBytes = 160
/** The number of values that make up a total, if not 16. These pages start with few rows, which must reach the limit. */
const fewerValues: Readonly<Record<string, number>> = {
  "database/store/PageSize.pageBytesMax": 4,
  "storage/backup/LongValues.bytesMax": 2
}
/** More than a partner with the usual size ever has. */
const partnerRows = 4 * usualSize.count

export const sizeAt = (name: string, position: Position): Size => {
  const [unit] = thresholds[name]!
  const limit = boundaryOf(name)
  if (unit === "items") return { ...usualSize, count: limit + (position === "above" ? 1 : 0) }
  if (unit === "rows") return { ...usualSize, count: position === "above" ? limit + 1 : limit - partnerRows }
  if (unit === "value") return { count: 2, bytes: position === "above" ? limit + 1 : limit - overheadBytes }
  const valuesOfTotal = fewerValues[name] ?? 16
  // Above a total, one more value follows the one that crosses it. Below, the other feature's rows must fit too.
  return position === "above"
    ? { count: valuesOfTotal + 2, bytes: Math.ceil(limit / valuesOfTotal) }
    : { count: valuesOfTotal - 1, bytes: Math.floor(limit / valuesOfTotal) - 3 * overheadBytes }
}

/** Where the values that a feature has read or written lie, compared with the threshold. */
export const positionOf = (name: string, values: ReadonlyArray<{ readonly length: number }>): Position => {
  const lengths = values.map(({ length }) => length)
  const amounts = {
    items: lengths.length,
    rows: lengths.length,
    value: Math.max(...lengths),
    total: lengths.reduce((sum, length) => sum + length, 0)
  }
  const difference = amounts[thresholds[name]![0]] - boundaryOf(name)
  return difference < 0 ? "below" : difference > 0 ? "above" : "at"
}
