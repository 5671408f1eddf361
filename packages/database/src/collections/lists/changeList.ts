/**
 * `update`, `patch` and `delete` of a list. They find the rows in one view that has none of their own writes, so a row that a change
 * moves within the index is not found again.
 */
import type { KvSnapshot, KvTransaction } from "@reefkv/client/facade"
import { checkSurplus, frozenView, unrecordedView } from "@reefkv/client/internal"
import { join, type Row, unpackKey } from "@reefkv/format"
import { equalBytes } from "@reefkv/wire"
import { slabCopy } from "@reefkv/wire/internal"
import { CollectionError, errorIn, KvError, messageOfThrown } from "../../common/errors.ts"
import { afterPart } from "../../common/rowsChanged.ts"
import { held, rowIn } from "../../common/storedRows.ts"
import { checkBoundsSet } from "../keys/rowKeys.ts"
import type { Finder, Listed, Query } from "../queries/Query.ts"
import { isSelfRefusal, withinLimits } from "../references/selfRefusals.ts"
import { PackedRows } from "../rows/PackedRows.ts"
import { valueToStore } from "../rows/readValue.ts"
import { checkUniqueAcrossVersions, hasSeveralForms, type NewRow } from "../rows/uniqueAcrossVersions.ts"
import { manyRowsMax, writeMany } from "../rows/writeMany.ts"
import { type Found, findRow, writeRow } from "../rows/writeRow.ts"
import type { Shape } from "../shapes/shapes.ts"
import type { Body, RowWriter } from "../writes/RowWriter.ts"
import { changing, patching, type Rewrite, rewriteRow } from "../writes/rewriteRow.ts"
import { checkBounds } from "./checkBounds.ts"
import { ListWrite, type RowClaim } from "./ListWrite.ts"
import { RefusedRest } from "./RefusedRest.ts"
import { type Selection, selectRows, skipping, unlimited } from "./selectRows.ts"

/** The most rows of one transaction, outside of the program's own. The pages of a list bound their bytes. */
const pageRowsMax = 128
/** A list in a transaction keeps up to `pageRowsMax` found rows of this total size, instead of reading them again. */
const keptBytesMax = 2 ** 18

/** Calls `work` after the earlier writes of the rows, and before the later ones. Each `step` is a transaction, or a part of the open one. */
export type InSteps = <A>(claim: RowClaim, work: (step: <B>(body: Body<B>) => Promise<B>) => Promise<A>) => Promise<A>

type Matches = (at: number, row: Found) => boolean | Promise<boolean>

interface Change {
  readonly writer: RowWriter
  readonly call: string
  readonly query: Query
  readonly selection: Selection
  /** Undefined deletes the rows. */
  readonly rewrite: Rewrite | undefined
}

export const writesOfList = (
  writer: RowWriter,
  inSteps: InSteps,
  query: Query,
  selection: Selection,
  options: object
) => {
  const { access, definition } = writer
  const run = (call: string, rewrite: Rewrite | undefined): Promise<number> => {
    if (query.scope.kind === "sorted") {
      const advice = `In a transaction, pass its keys() to ${call === "delete" ? "deleteMany" : `the table's ${call}`}`
      throw errorIn(definition.name, `a list with sort cannot ${call} its rows. ${advice}`)
    }
    checkBoundsSet(definition.name, call, options)
    const change = { writer, call, query, selection, rewrite }
    const order = new ListWrite(writer, query, selection.where)
    return inSteps(order, (step) =>
      access.calls === undefined
        ? changeInPages(change, order, step)
        : step((txn, shape) => changeAtOnce(change, txn, shape))
    )
  }
  return {
    update: async (change: (value: never) => unknown, ...surplus: ReadonlyArray<unknown>) => {
      checkSurplus("update", 1, surplus, "To change a TTL, use expire")
      return run("update", changing(definition, "update", change))
    },
    patch: async (fields: unknown, ...surplus: ReadonlyArray<unknown>) => {
      checkSurplus("patch", 1, surplus, "To change a TTL, use expire")
      return run("patch", patching(definition, fields))
    },
    delete: async (...surplus: ReadonlyArray<unknown>) => {
      // A key or a filter that is ignored here would delete more rows than the program has meant.
      if (surplus.length > 0)
        throw errorIn(definition.name, "delete of a list takes no arguments; it deletes all of its rows")
      return run("delete", undefined)
    }
  }
}

/** The check of the bounds reads rows outside of them, so it uses `unrecorded`, which must see the same data as `view`. */
const openChecked = async ({ call, query, writer }: Change, view: KvSnapshot, unrecorded = view): Promise<Finder> => {
  for (const search of query.searches) await checkBounds(writer.access.shapes, unrecorded, call, search)
  return query.open(view, query.after)
}

const changeAtOnce = async (change: Change, txn: KvTransaction, shape: Shape): Promise<number> => {
  const { call, selection, writer } = change
  const keys: Array<Uint8Array> = []
  let kept: Array<Found> | undefined = []
  let keptBytes = 0
  const [view, unrecorded] = [frozenView(txn), unrecordedView(txn)]
  try {
    const finder = await openChecked(change, view, unrecorded)
    // Keys alone would need a search for expired rows, now and again in the commit.
    for await (const page of selectRows(...(await skipping(finder, selection)))) {
      for (const { 0: key, 1: row } of page) {
        // A key or a row can be a part of a buffer with its whole page.
        keys.push(new Uint8Array(key.subarray(writer.rows.length)))
        keptBytes += row.encoded.length
        if (keys.length > pageRowsMax || keptBytes > keptBytesMax) kept = undefined
        kept?.push({ encoded: slabCopy(row.encoded), expiresMs: row.expiresMs, version: row.version, isExpired: false })
      }
      if (keys.length <= manyRowsMax) continue
      const problem = `${call} of a list can change at most ${manyRowsMax} rows in a transaction; give it a limit, or call it outside`
      throw errorIn(writer.definition.name, problem)
    }
  } finally {
    view.release()
    unrecorded.release()
  }
  return changeRows(change, txn, shape, keys, () => true, kept)
}

const isUnchanged = (row: Row, seen: Row | undefined): boolean =>
  row.version === seen?.version && equalBytes(row.encoded, seen.encoded)

const changeInPages = async (
  change: Change,
  order: ListWrite,
  step: <B>(body: Body<B>) => Promise<B>
): Promise<number> => {
  const { call, selection, writer } = change
  const { limit, where } = selection
  // A write that cannot begin fails also if the list is empty, and the view must be of current data.
  await step(async () => {})
  const view = writer.access.reader()
  let count = 0
  const changeAll = async (): Promise<void> => {
    const finder = await openChecked(change, view)
    await view.timestamp()
    // A row that no longer matches does not count, so a later one takes its place.
    const all = { ...selection, limit: unlimited, where: order.onOpened(view, finder) }
    const matches = async (now: Listed) => (await finder.has(now)) && (where === undefined || where(now))
    const commit = async (keys: ReadonlyArray<Uint8Array>, stillMatches: Matches): Promise<void> => {
      const packed = keys.map((key) => key.subarray(writer.rows.length))
      count += await step((txn, shape) => changeRows(change, txn, shape, packed, stillMatches))
    }
    let rest: RefusedRest | undefined
    const commitPage = async (found: ReadonlyArray<Listed>): Promise<void> => {
      const keys = found.map(([key]) => key)
      try {
        await commit(keys, (i, row) => isUnchanged(row, found[i]![1]) || matches([keys[i]!, row]))
      } catch (error) {
        // An update creates no row, so a later page cannot supply its missing parent.
        if (change.rewrite !== undefined || !isSelfRefusal(error)) throw error
        rest = new RefusedRest(error)
      }
    }
    const commitRest = async (): Promise<void> => {
      if (rest === undefined) return
      const { keys, refusal } = rest
      rest = undefined
      // The values were not kept. As in a page, an unchanged row stays selected even if `where` now answers otherwise.
      const committing = commit(keys, async (i, row) => {
        const key = keys[i]!
        return (await matches([key, row])) || isUnchanged(row, await rowIn(key, await view.get(key), view))
      })
      await withinLimits(refusal, committing)
    }
    const wanted = (): number => limit - count - (rest?.keys.length ?? 0)
    for await (const page of selectRows(...(await skipping(finder, all)))) {
      for (let at = 0; at < page.length && count < limit; ) {
        const found = page.slice(at, at + Math.min(pageRowsMax, wanted()))
        at += found.length
        if (rest === undefined) await commitPage(found)
        rest?.add(found)
        if (wanted() === 0) await commitRest()
      }
      if (count === limit) return
    }
    await commitRest()
  }
  try {
    if (limit > 0) await held(view, changeAll)
    return count
  } catch (error) {
    const done = `${count} rows were ${call === "delete" ? "deleted" : "changed"} before that`
    throw afterPart(error, count, done)
  }
}

/**
 * Writes all rows or none, and returns their number. `matches` gets the position in `keys`, and the row as it is now.
 * `found` has those rows if this transaction has just read them. The write of one row changes no other living row.
 */
const changeRows = async (
  { call, rewrite, writer }: Change,
  txn: KvTransaction,
  shape: Shape,
  keys: ReadonlyArray<Uint8Array>,
  matches: Matches,
  found?: ReadonlyArray<Found>
): Promise<number> => {
  const { access, definition, rows } = writer
  const { keyTypes, name: collection } = definition
  const isOwn = access.calls === undefined
  const writes = new PackedRows(keys.length)
  for (const [at, packed] of keys.entries()) writes.set(at, packed)
  // `rewriteRow` compares a row with those in the transaction, which has none of these writes yet.
  const toCompare: Array<NewRow> | undefined = hasSeveralForms(definition, shape) ? [] : undefined
  let at = 0
  let count = 0
  await writeMany(txn, shape.target, writes, { isOwn, readsRows: found === undefined }, async (store, { packed }) => {
    const previous = found?.[at] ?? (await findRow(store, collection, packed))
    if (previous?.isExpired === false && (await matches(at, previous))) {
      const before = toCompare && rewrite && (await valueToStore(definition, previous, join(rows, packed)))
      const encode: RowWriter["encode"] = (value, details) => {
        const encoded = writer.encode(value, details)
        // The result of `onWrite` is encoded last.
        if (toCompare !== undefined) toCompare[count] = { packed, encoded, before }
        return encoded
      }
      try {
        if (rewrite === undefined) await writeRow(store, shape.target, packed, previous, undefined)
        else await rewriteRow({ ...writer, encode }, txn, shape, { packed, previous }, rewrite, store)
      } catch (cause) {
        if (!isOwn || cause instanceof KvError || cause instanceof CollectionError) throw cause
        // The program's own error has no place for the number of changed rows.
        const details = { collection, key: unpackKey(packed, keyTypes), cause }
        throw new CollectionError("invalid-value", `${call} threw an error: ${messageOfThrown(cause)}`, details)
      }
      count += 1
    }
    at += 1
    if (at === keys.length && toCompare !== undefined && toCompare.length > 1) {
      await checkUniqueAcrossVersions(txn, definition, shape, toCompare)
    }
  })
  return count
}
