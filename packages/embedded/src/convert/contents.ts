/**
 * Verifies, copies and compares the whole contents of an engine and its Raft log. It uses only their interfaces, and
 * works in bounded batches.
 */

import { KvError } from "@reefkv/client"
import { peekIdent } from "@reefkv/core"
import {
  allFamilies,
  type ColumnFamily,
  columnFamilies,
  type EngineService,
  type GroupAppend,
  type GroupLog,
  type LogEntry,
  type RaftLogService,
  verifyRows,
  WriteBatch
} from "@reefkv/engine"
import { EMPTY } from "@reefkv/wire"
import { Effect } from "effect"

/** A batch ends with the item that reaches one of these bounds. */
const batchBytes = 2 * 2 ** 20
const batchItems = 4_096

export interface Contents {
  readonly engine: EngineService
  /** The Raft log. Undefined for the scheduler of an embedded database, which has none. */
  readonly raftLog: RaftLogService | undefined
  /** Turns a failure of these files into an error that names them. */
  readonly explain: (cause: unknown) => KvError
}

type Row = { readonly type: "row"; readonly cf: ColumnFamily; readonly key: Uint8Array; readonly value: Uint8Array }
type Item =
  | Row
  | { readonly type: "group"; readonly groupId: number; readonly log: GroupLog }
  | { readonly type: "entry"; readonly groupId: number; readonly entry: LogEntry }

function* rowsOf({ latest }: EngineService, cf: ColumnFamily): Generator<Row> {
  for (let start: Uint8Array = EMPTY; ;) {
    const rows: Array<Row> = []
    let bytes = 0
    latest.scan(cf, { start, end: EMPTY, limit: batchItems }, (key, value) => {
      rows.push({ type: "row", cf, key, value })
      bytes += key.length + value.length
      return bytes < batchBytes
    })
    const last = rows.at(-1)
    if (last === undefined) return
    yield* rows
    start = new Uint8Array(last.key.length + 1)
    start.set(last.key)
  }
}

function* itemsOf({ engine, raftLog }: Contents): Generator<Item> {
  for (const cf of engine.hasRawFamilies === true ? allFamilies : columnFamilies) yield* rowsOf(engine, cf)
  if (raftLog === undefined) return
  for (const groupId of raftLog.groups()) {
    const log = raftLog.group(groupId)
    if (log === undefined) throw new Error(`the Raft log lists group ${groupId}, but does not have it`)
    yield { type: "group", groupId, log }
    for (let next = log.truncated.index + 1; next <= log.lastIndex;) {
      const entries = raftLog.entries(groupId, next, Math.min(next + batchItems, log.lastIndex + 1), batchBytes)
      if (entries.length === 0) throw new Error(`the Raft log of group ${groupId} lacks entry ${next}`)
      for (const entry of entries) yield { type: "entry", groupId, entry }
      next += entries.length
    }
  }
}

const bytesOf = (item: Item): number => {
  if (item.type === "row") return item.key.length + item.value.length
  return item.type === "entry" ? item.entry.data.length : (item.log.state?.length ?? 0)
}

/** Each run of the effect returns the next batch, or an empty one at the end. Equal contents give equal batches. */
const batchesOf = (contents: Contents): Effect.Effect<ReadonlyArray<Item>, KvError> => {
  const items = itemsOf(contents)
  const read = () => {
    const batch: Array<Item> = []
    for (let bytes = 0; bytes < batchBytes && batch.length < batchItems;) {
      const next = items.next()
      if (next.done === true) break
      batch.push(next.value)
      bytes += bytesOf(next.value)
    }
    return batch
  }
  // The pause lets the process handle signals and the messages of an engine's threads.
  return Effect.andThen(Effect.sleep(1), Effect.try({ try: read, catch: contents.explain }))
}

/**
 * A progress callback. It receives the number of rows and log entries that are done, and an estimate of their total.
 */
export type OnItems = (done: number, total: number) => void

const estimateItems = ({ engine, explain, raftLog }: Contents) =>
  Effect.try({
    try: () => engine.approximateSize({ start: EMPTY, end: EMPTY }).keys + (raftLog?.stats().entries ?? 0),
    catch: explain
  })

export const identOf = ({ engine, explain }: Contents) =>
  Effect.mapError(peekIdent({ getConstant: (cf, key) => engine.latest.get(cf, key) }), explain)

/**
 * Fails if the contents have damage that ordinary reads do not notice: bad pages or digest mismatches. The checksums of
 * rows and entries need no extra check, because every read verifies them.
 */
export const verifyContents = Effect.fnUntraced(function* ({ engine, explain, raftLog }: Contents) {
  yield* Effect.mapError(engine.checkPages ?? Effect.void, explain)
  const ofRows = yield* Effect.mapError(verifyRows(engine), explain)
  const [damage] = [...ofRows, ...(engine.digests?.mismatches() ?? []), ...(raftLog?.mismatches?.() ?? [])]
  if (damage !== undefined) return yield* explain(damage)
})

export interface Counts {
  rows: number
  groups: number
  entries: number
}

/**
 * Copies all rows and log entries, and syncs the copy. `to` must be empty, and must have a Raft log if `from` has one.
 */
export const copyContents = Effect.fnUntraced(function* (from: Contents, to: Contents, onItems: OnItems) {
  if ((yield* identOf(from))?.apiVersion === "DUAL" && to.engine.hasRawFamilies !== true) {
    const message = `the store has API version dual, which needs an engine with raw families, and ${to.engine.kind} has none`
    return yield* new KvError({ reason: "refused", message })
  }
  const total = yield* estimateItems(from)
  const counts: Counts = { rows: 0, groups: 0, entries: 0 }
  const next = batchesOf(from)
  for (let items = yield* next; items.length > 0; items = yield* next) {
    const rows = new WriteBatch()
    const appends: Array<GroupAppend & { readonly entries: Array<LogEntry> }> = []
    for (const item of items) {
      if (item.type === "row") {
        rows.put(item.cf, item.key, item.value)
        counts.rows++
      } else if (item.type === "group") {
        appends.push({ groupId: item.groupId, entries: [], reset: item.log.truncated, state: item.log.state })
        counts.groups++
      } else {
        // If the batch starts with entries, an earlier batch has created their group. Continue that group.
        if (appends.length === 0) appends.push({ groupId: item.groupId, entries: [] })
        appends.at(-1)?.entries.push(item.entry)
        counts.entries++
      }
    }
    if (rows.length > 0) yield* Effect.mapError(to.engine.write(rows, { sync: false }), to.explain)
    if (appends.length > 0 && to.raftLog !== undefined) yield* Effect.mapError(to.raftLog.append(appends), to.explain)
    onItems(counts.rows + counts.entries, total)
  }
  yield* Effect.mapError(to.engine.sync, to.explain)
  return counts
})

const sameBytes = (a: Uint8Array | undefined, b: Uint8Array | undefined): boolean =>
  a === undefined || b === undefined ? a === b : Buffer.compare(a, b) === 0

const isSame = (a: Item, b: Item | undefined): boolean => {
  if (a.type === "row")
    return b?.type === "row" && a.cf === b.cf && sameBytes(a.key, b.key) && sameBytes(a.value, b.value)
  if (b === undefined || b.type === "row" || a.groupId !== b.groupId) return false
  if (a.type === "entry" && b.type === "entry") {
    const [x, y] = [a.entry, b.entry]
    return x.index === y.index && x.term === y.term && x.kind === y.kind && sameBytes(x.data, y.data)
  }
  if (a.type !== "group" || b.type !== "group") return false
  const [x, y] = [a.log, b.log]
  const hasSameMark = x.truncated.index === y.truncated.index && x.truncated.term === y.truncated.term
  return hasSameMark && x.lastIndex === y.lastIndex && x.lastTerm === y.lastTerm && sameBytes(x.state, y.state)
}

/** Returns the column family or Raft log in which the two contents first differ, or undefined if they are equal. */
export const findDifference = Effect.fnUntraced(function* (one: Contents, other: Contents, onItems: OnItems) {
  const total = yield* estimateItems(one)
  const next = Effect.all([batchesOf(one), batchesOf(other)])
  for (let done = 0; ;) {
    const [ours, theirs] = yield* next
    const item = ours.find((own, i) => !isSame(own, theirs[i])) ?? theirs[ours.length]
    if (item !== undefined) {
      return item.type === "row" ? `the column family ${item.cf}` : `the Raft log of group ${item.groupId}`
    }
    if (ours.length === 0) return undefined
    done += ours.length
    onItems(done, total)
  }
})
