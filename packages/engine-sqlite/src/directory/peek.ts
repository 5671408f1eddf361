/**
 * Implements `Peek`, which reads a SQLite directory before it is opened. Supports every version of the tables, and
 * includes the batches that a crash has left in the journal.
 */

import { closeSync, existsSync, openSync, readSync } from "node:fs"
import {
  type ColumnFamily,
  damagedRow,
  type EngineError,
  emptyPeek,
  type Peek,
  rowSum,
  type WriteOp
} from "@reefkv/engine"
import Database from "better-sqlite3"
import { Effect, type Scope } from "effect"
import { BlockCache } from "../blocks/BlockCache.ts"
import { TreeReader } from "../blocks/TreeReader.ts"
import { busyTimeoutMs } from "../contract/options.ts"
import { prepareLogFiles, prepareRows } from "../file/connection.ts"
import { toEngineError } from "../file/sqliteError.ts"
import { getRow, getValue } from "../generated/statements.ts"
import { blocksVersion, dataRole, type FileInfo, type FileRole, filePath, raftRole } from "../info/storeFile.ts"
import { format } from "../journal/Journal.ts"
import { absentFiles, journalPath, sides } from "../journal/JournalFiles.ts"
import { readOps } from "../journal/opsCodec.ts"
import type { RecordFormat } from "../journal/RecordFormat.ts"
import { logFormat } from "../log/journalRecords.ts"
import { TreeTable } from "../trees/TreeTable.ts"
import { checkDirectory, checkFiles, journalMemTables, journalRecords, keepLogFiles } from "./storeDirectory.ts"
import { lockOf } from "./storeLock.ts"

const rolesOf = { store: [raftRole, dataRole], engine: [dataRole], raftLog: [raftRole] }
/** Rows have checksums since this version. */
const sumsVersion = 2

/** Locks and checks the directory, and returns its `Peek`. `part` says which files the caller is going to open. */
export const peekSqlite = Effect.fnUntraced(function* (
  directory: string,
  part: keyof typeof rolesOf
): Effect.fn.Return<Peek, EngineError, Scope.Scope> {
  const attempt = <A>(step: () => A) =>
    Effect.try({ try: step, catch: (cause) => toEngineError(cause, "opening the directory", directory) })
  const holding = <A>(acquire: () => A, release: (held: A) => void) =>
    Effect.acquireRelease(attempt(acquire), (held) => Effect.sync(() => release(held)))

  yield* attempt(() => checkDirectory(directory))
  const roles: ReadonlyArray<FileRole> = rolesOf[part]
  const paths = roles.map((role) => filePath(directory, role))
  if (!paths.some(existsSync)) return emptyPeek
  for (const role of roles) {
    yield* holding(
      () => lockOf(directory, role),
      (lock) => lock.abandon()
    )
    yield* holding(
      () => keepLogFiles(filePath(directory, role)),
      (putBack) => putBack()
    )
  }
  const { data, raft } = yield* attempt(() => checkFiles(directory, roles))
  const path = filePath(directory, dataRole)
  if (raft !== undefined)
    yield* attempt(() => checkJournals(filePath(directory, raftRole), raft, logFormat, journalRecords))
  if (data === undefined || part === "raftLog") return emptyPeek
  yield* attempt(() => checkJournals(path, data, format, journalMemTables))
  yield* attempt(() => prepareLogFiles(path))
  const db = yield* holding(
    () => new Database(path, { readonly: true, timeout: busyTimeoutMs }),
    (opened) => opened.close()
  )
  return peekInto(db, path, data)
})

/**
 * Checks only the headers of the journal files. If a file that the store may need is missing, reads the whole journal.
 */
const checkJournals = (
  path: string,
  info: FileInfo,
  journal: RecordFormat,
  readAll: (path: string, info: FileInfo) => unknown
): void => {
  if (info.progress.neededRecord > 0 && absentFiles(path, journal).length > 0) readAll(path, info)
  for (const file of sides.map((side) => journalPath(path, side)).filter(existsSync)) {
    const head = Buffer.alloc(journal.recordsAt)
    const fd = openSync(file, "r")
    try {
      journal.readHead(head.subarray(0, readSync(fd, head)), info.pairId, file)
    } finally {
      closeSync(fd)
    }
  }
}

const peekInto = (db: Database.Database, path: string, info: FileInfo): Peek => {
  const reading = <A>(read: () => A): A => {
    try {
      return read()
    } catch (cause) {
      throw toEngineError(cause, "reading", path)
    }
  }
  let ops: ReadonlyArray<WriteOp> | undefined
  /** Returns the journal's operations, oldest first. */
  const journal = (): ReadonlyArray<WriteOp> => {
    ops ??= journalMemTables(path, info)
      .toReversed()
      .flatMap(({ batches }) => batches.flatMap(readOps))
    return ops
  }
  // No transaction is needed, because the lock excludes every writer.
  const trees =
    info.version < blocksVersion ? undefined : new TreeReader(new TreeTable(db), new BlockCache(0), path, () => {})
  const inFile = (cf: ColumnFamily, key: Uint8Array): Uint8Array | undefined => {
    if (trees !== undefined) return trees.get(cf, key)
    const hasSums = info.version >= sumsVersion
    const row = prepareRows<readonly [Uint8Array, number?]>(db, hasSums ? getRow(cf) : getValue(cf)).get(key)
    if (row !== undefined && hasSums && row[1] !== rowSum(key, row[0])) throw damagedRow(cf, key, path)
    return row?.[0]
  }
  const get = (cf: ColumnFamily, key: Uint8Array): Uint8Array | undefined => {
    const last = journal().findLast((op) => op.cf === cf && touches(op, key))
    if (last === undefined) return inFile(cf, key)
    return last.type === "put" ? last.value : undefined
  }
  return {
    get: (cf, key) => reading(() => get(cf, key)),
    getConstant: (cf, key) => reading(() => inFile(cf, key) ?? get(cf, key)),
    isEmpty: () => info.empty && reading(journal).length === 0
  }
}

const touches = (op: WriteOp, key: Uint8Array): boolean => {
  if (op.type === "put" || op.type === "delete") return Buffer.compare(op.key, key) === 0
  return Buffer.compare(op.start, key) <= 0 && (op.type === "deleteFrom" || Buffer.compare(key, op.end) < 0)
}
