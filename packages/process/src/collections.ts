/** Collections as the dashboard shows them, of a cluster or of a directory. */
import type { KvError, TxnClientService } from "@reefkv/client"
import { cellsOf, countMax, listCollections, rowsIn, type StoredRow, valueText } from "@reefkv/format/browse"
import type { Collections, RowsPage } from "@reefkv/server/dashboard"
import { fromHex, hex } from "@reefkv/wire"
import { Effect, type Scope, Stream } from "effect"

const pageRows = 50
/** If the rows of a page have more fields, each value is shown as a whole. */
const columnsMax = 24

const pageOf = (found: ReadonlyArray<StoredRow>): RowsPage => {
  const shown = found.slice(0, pageRows)
  const fields = shown.map(({ value }) => new Map(cellsOf(value)))
  const names = [...new Set(fields.flatMap((one) => [...one.keys()]))]
  const isWide = names.length > columnsMax
  const last = found.length > pageRows ? shown.at(-1) : undefined
  return {
    columns: isWide ? [""] : names,
    rows: shown.map(({ expiresMs, key, value }, at) => ({
      key: key.map(valueText).join(", "),
      cells: isWide ? [valueText(value)] : names.map((name) => fields[at]?.get(name) ?? ""),
      ...(Number.isFinite(expiresMs) ? { expires: new Date(expiresMs).toISOString() } : {})
    })),
    ...(last === undefined ? {} : { next: hex(last.storedKey) })
  }
}

/** `client` runs for each request. */
export const collectionsOver = (client: Effect.Effect<TxnClientService, KvError, Scope.Scope>): Collections => ({
  list: Effect.flatMap(client, (txn) => listCollections(txn.snapshot())).pipe(
    Effect.map((found) => found.map((one) => ({ ...one, hasMore: one.rows === countMax }))),
    Effect.scoped
  ),
  rows: ({ after, collection, prefix, reverse }) =>
    Effect.flatMap(client, (txn) => {
      const rows = rowsIn(txn.snapshot(), collection, { prefix, reverse, after: after ? fromHex(after) : undefined })
      return Effect.map(Stream.runCollect(Stream.take(rows, pageRows + 1)), pageOf)
    }).pipe(Effect.scoped)
})
