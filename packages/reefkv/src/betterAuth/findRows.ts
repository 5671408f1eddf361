/** Reads and counts the rows that match a filter. */
import { CollectionError } from "@reefkv/database"
import type { Reader } from "./Access.ts"
import { compare, type Filter, matcherOf } from "./conditions.ts"
import { isIndexed, type LookUp, lookUpsOf, type Search } from "./lookUps.ts"
import type { Id, Model, Row } from "./Model.ts"

export interface Window {
  readonly limit?: number | undefined
  readonly offset?: number | undefined
  readonly sortBy?: { readonly field: string; readonly direction: "asc" | "desc" } | undefined
}

/**
 * A sorted read needs only the rows up to `offset + limit`. It discards the surplus rows in batches of at least this
 * size.
 */
const surplusRowsMin = 1_000
/** `find` gets only pages that end within this many rows. If it cannot walk the index, it refuses to sort many more. */
const walkedRowsMax = 10_000

const isEmpty = ({ all, any }: Filter): boolean => all.length + any.length === 0

const onlySearch = ([first, ...others]: ReadonlyArray<LookUp>): Search | undefined =>
  first !== undefined && others.length === 0 && "search" in first ? first.search : undefined

/**
 * Reads rows by id, and skips ids that are too long for a key, because no row can have them. `getMany` rejects the
 * whole list for one such id, so the list is bisected on that error.
 */
const rowsWithIds = async (reader: Reader, model: Model, ids: ReadonlyArray<Id>): Promise<Array<Row | undefined>> => {
  try {
    return await reader.in(model.rows).getMany(ids.map((id) => [id]))
  } catch (error) {
    if (!(error instanceof CollectionError && error.reason === "invalid-key")) throw error
    if (ids.length === 1) return []
    const halves = [ids.slice(0, ids.length >> 1), ids.slice(ids.length >> 1)]
    return (await Promise.all(halves.map((half) => rowsWithIds(reader, model, half)))).flat()
  }
}

/** Yields the rows that the look-ups find and `where` accepts, without duplicates. */
async function* matching(reader: Reader, model: Model, lookUps: ReadonlyArray<LookUp>, where: (row: Row) => boolean) {
  const table = reader.in(model.rows)
  const seen = new Set<Id>()
  const isNew = ({ id }: Row) => !seen.has(id) && Boolean(seen.add(id))
  for (const lookUp of lookUps) {
    if ("ids" in lookUp) {
      for (const row of await rowsWithIds(reader, model, lookUp.ids)) if (row && where(row) && isNew(row)) yield row
    } else {
      for await (const [, row] of lookUp.search(table, { where })) if (lookUps.length === 1 || isNew(row)) yield row
    }
  }
}

export const findRows = async (
  reader: Reader,
  model: Model,
  filter: Filter,
  window: Window = {}
): Promise<Array<Row>> => {
  const { limit, offset = 0, sortBy } = window
  const [lookUps, where] = [lookUpsOf(model, filter), matcherOf(filter)]
  const search = onlySearch(lookUps)
  if (search !== undefined && sortBy === undefined)
    return search(reader.in(model.rows), { where, offset, ...(limit !== undefined && { limit }) }).values()

  const { direction = "asc", field = "id" } = sortBy ?? {}
  const reverse = direction === "desc"
  const end = offset + (limit ?? Number.POSITIVE_INFINITY)
  // With a condition that few rows meet, a walk of the index is slower than a scan.
  if (isEmpty(filter) && isIndexed(model, field) && end <= walkedRowsMax) {
    const sort = [...new Set([field, "id"])].map((on) => ({ on, reverse }))
    return reader
      .in(model.rows)
      .find({}, { sort, offset, limit: end - offset })
      .values()
  }

  const sign = reverse ? -1 : 1
  const inOrder = (a: Row, b: Row) => sign * (compare(a[field], b[field]) || compare(a.id, b.id))
  const rows: Array<Row> = []
  for await (const row of matching(reader, model, lookUps, where))
    if (rows.push(row) >= 2 * end + surplusRowsMin) rows.sort(inOrder).length = end
  return rows.sort(inOrder).slice(offset, end)
}

export const countRows = async (reader: Reader, model: Model, filter: Filter): Promise<number> => {
  if (isEmpty(filter)) return reader.in(model.rows).count()
  let count = 0
  for await (const _ of matching(reader, model, lookUpsOf(model, filter), matcherOf(filter))) count++
  return count
}
