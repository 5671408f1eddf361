/** Reads the collections and queues of a cluster or a directory, in the form in which the dashboard shows them. */
import type { KvError, Snapshot, TxnClientService } from "@reefkv/client"
import {
  backlogOf,
  backlogOfGroup,
  browseRows,
  cellsOf,
  countExpired,
  countMax,
  listCollections,
  messageAt,
  messagesIn,
  msOf,
  overviewOfQueues,
  queueSummary,
  rowAt,
  type StoredMessage,
  type StoredRow,
  shown,
  sourceInFull,
  sourceLine,
  timeText,
  valueText
} from "@reefkv/database"
import type { Collections, MessageRow, MessagesRequest, RowsPage, RowsRequest } from "@reefkv/server"
import { fromHex, hex } from "@reefkv/wire"
import { Effect, type Scope } from "effect"
import { readPage } from "./pages.ts"

/**
 * The maximum number of columns in a table. If the rows of a page have more fields, each value is shown whole in a
 * single column.
 */
const columnsMax = 24
const previewCharsMax = 200

const preview = (value: unknown): string => sourceLine(value, previewCharsMax)

/** A field with the time as text, or no field if there is no such time. */
const timeField = <Name extends string>(name: Name, ms: number): { [name in Name]?: string } => {
  const text = timeText(ms)
  return text === undefined ? {} : ({ [name]: text } as Record<Name, string>)
}

const notFound = (message: string) => Effect.fail({ reason: "not-found", message })

const tableRow = ({ expiresMs, id, isDamaged, key, value }: StoredRow) => ({
  heading: {
    key: key.map(valueText).join(", "),
    id,
    keyText: sourceLine(key),
    ...timeField("expires", expiresMs),
    ...(isDamaged ? { isDamaged } : {})
  },
  cells: new Map(cellsOf(value)),
  previews: new Map(cellsOf(value, preview)),
  whole: { cells: [valueText(value)], previews: [preview(value)] }
})

const rowsPage = Effect.fnUntraced(function* (
  reads: Snapshot,
  request: RowsRequest
): Effect.fn.Return<RowsPage, KvError> {
  const nowMs = msOf(yield* reads.timestamp)
  const clockOffsetMs = yield* reads.leadMs ?? Effect.succeed(0)
  const page = yield* readPage(
    request,
    (paging) => browseRows(reads, request.collection, { ...request, ...paging }),
    (row) => (row.expiresMs > nowMs ? tableRow({ ...row, expiresMs: row.expiresMs - clockOffsetMs }) : undefined)
  )
  const names = [...new Set(page.shown.flatMap(({ cells }) => [...cells.keys()]))]
  const isWide = names.length > columnsMax
  const inColumns = (texts: ReadonlyMap<string, string>) => names.map((name) => texts.get(name) ?? "")
  return {
    columns: isWide ? [""] : names,
    rows: page.shown.map(({ cells, heading, previews, whole }) => ({
      ...heading,
      ...(isWide ? whole : { cells: inColumns(cells), previews: inColumns(previews) })
    })),
    ...page.links,
    ...(page.skipped === 0 ? {} : { expired: page.skipped })
  }
})

const rowDetail = Effect.fnUntraced(function* (reads: Snapshot, collection: string, id: string) {
  const row = yield* rowAt(reads, collection, id)
  if (row === undefined) return yield* notFound(`there is no such row in ${collection}; it may be deleted or expired`)
  const { bytes, expiresMs, isDamaged, key, searches, value, version } = row
  return {
    key: key.map((part) => sourceLine(part)),
    value: sourceInFull(value),
    isDamaged,
    ...timeField("expires", expiresMs),
    version,
    bytes,
    searches
  }
})

const rootCauseIn = (causes: ReadonlyArray<string>): Pick<MessageRow, "rootCause"> => {
  const line = causes.at(-1)?.split("\n", 1)[0]
  return line === undefined ? {} : { rootCause: line.slice(0, previewCharsMax).toWellFormed() }
}

const messageRow = ({
  attempts,
  causes,
  dueMs,
  error,
  failedMs,
  group,
  id,
  isDamaged,
  position,
  process,
  sentMs,
  startedMs,
  state,
  value
}: StoredMessage): MessageRow => ({
  id,
  state,
  ...timeField("sent", sentMs),
  ...timeField("due", dueMs),
  ...timeField("started", startedMs),
  ...(process === undefined ? {} : { process }),
  ...(group === undefined ? {} : { group }),
  attempts,
  ...(error === undefined ? {} : { error }),
  ...timeField("failed", failedMs),
  ...rootCauseIn(causes),
  preview: preview(value),
  isDamaged,
  position: hex(position)
})

const messagesPage = Effect.fnUntraced(function* (reads: Snapshot, request: MessagesRequest) {
  const { queue, state } = request
  const summary = yield* queueSummary(reads, queue, preview)
  const page = yield* readPage(
    request,
    (paging) => messagesIn(reads, queue, state, paging),
    (message) => (message.state === state ? messageRow(message) : undefined)
  )
  const schedules = summary.schedules.map(({ nextMs, ...schedule }) => ({ ...schedule, ...timeField("next", nextMs) }))
  return { ...summary, schedules, messages: page.shown, ...page.links }
})

const messageDetail = Effect.fnUntraced(function* (reads: Snapshot, queue: string, id: string, position?: string) {
  const message = yield* messageAt(reads, queue, id, position === undefined ? undefined : fromHex(position))
  if (message === undefined) {
    return yield* notFound(`there is no message ${shown(id)} in ${queue}; it may be done, cancelled or discarded`)
  }
  const { causes, priority, stack, value, version } = message
  return {
    ...messageRow(message),
    ...(stack === undefined ? {} : { stack }),
    ...(causes.length === 0 ? {} : { causes }),
    ...(priority === 0 ? {} : { priority }),
    value: sourceInFull(value),
    version
  }
})

/** Implements the dashboard's reads of collections. The effect `client` is run anew for each request. */
export const collectionsOver = (
  client: Effect.Effect<TxnClientService, KvError, Scope.Scope>
): Required<Omit<Collections, "changeQueue">> => {
  const read = <A, E>(use: (reads: Snapshot) => Effect.Effect<A, E>) =>
    Effect.scoped(Effect.flatMap(client, (txn) => use(txn.snapshot())))
  return {
    list: Effect.map(read(listCollections), (found) =>
      found.map((one) => ({ ...one, hasMore: one.rows === countMax }))
    ),
    queues: read(overviewOfQueues),
    expired: read(countExpired),
    backlog: (queue, state) => read((reads) => backlogOf(reads, queue, state)),
    groupBacklog: (queue, group) => read((reads) => backlogOfGroup(reads, queue, group)),
    rows: (request) => read((reads) => rowsPage(reads, request)),
    row: (collection, id) => read((reads) => rowDetail(reads, collection, id)),
    messages: (request) => read((reads) => messagesPage(reads, request)),
    message: (queue, id, position) => read((reads) => messageDetail(reads, queue, id, position))
  }
}
