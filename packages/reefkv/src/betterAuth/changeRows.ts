/**
 * Writes rows and enforces the references between them, as SQL's foreign keys do. Each function checks before it
 * writes, so a refused call leaves no partial writes in the transaction, which may continue. The checks rely on
 * serializable isolation.
 */

import type { DatabaseTransaction } from "@reefkv/database"
import { errorIn } from "@reefkv/database"
import { comparable, compare, oneOf } from "./conditions.ts"
import { findRows } from "./findRows.ts"
import type { Fields, Id, Model, Reference, Row } from "./Model.ts"
import { referenceViolation } from "./violations.ts"

const valuesAt = (rows: ReadonlyArray<Fields>, field: string): ReadonlyArray<unknown> =>
  rows.map((row) => row[field] ?? null).filter((value) => value !== null)

const childrenOf = (tx: DatabaseTransaction, { child, field, target }: Reference, parents: ReadonlyArray<Row>) =>
  findRows(tx, child, oneOf(field, valuesAt(parents, target)))

const checkParents = async (tx: DatabaseTransaction, reference: Reference, rows: ReadonlyArray<Fields>) => {
  const { child, field, parent, target } = reference
  const wanted = valuesAt(rows, field)
  // A row can reference itself.
  const parents = [...(await findRows(tx, parent, oneOf(target, wanted))), ...(parent === child ? rows : [])]
  const found = new Set(valuesAt(parents, target).map(comparable))
  if (!wanted.every((value) => found.has(comparable(value))))
    throw referenceViolation(reference, "there is no such row")
}

const putRows = (tx: DatabaseTransaction, model: Model, rows: ReadonlyArray<Row>): Promise<void> =>
  tx.in(model.rows).putMany(
    rows.map((row) => [[row.id], row]),
    { fresh: true }
  )

export const createRow = async (tx: DatabaseTransaction, model: Model, fields: Fields): Promise<Row> => {
  for (const reference of model.references) await checkParents(tx, reference, [fields])
  return tx.in(model.rows).create(fields, { fresh: true })
}

/** Returns the new rows. */
export const updateRows = async (
  tx: DatabaseTransaction,
  model: Model,
  rows: ReadonlyArray<Row>,
  change: (row: Row) => Fields
): Promise<ReadonlyArray<Row>> => {
  const pairs = rows.map((old) => ({ old, row: { ...old, ...change(old) } }))
  const changedIn = (field: string) => pairs.filter(({ old, row }) => compare(old[field], row[field]) !== 0)
  for (const reference of model.references) {
    const changed = changedIn(reference.field).map(({ row }) => row)
    await checkParents(tx, reference, changed)
  }
  for (const reference of model.referencedBy) {
    const changed = changedIn(reference.target).map(({ old }) => old)
    if ((await childrenOf(tx, reference, changed)).length > 0)
      throw referenceViolation(reference, "a value that is referenced cannot change")
  }
  if (changedIn("id").length > 0) throw errorIn(model.name, "the id of a row is its key, and cannot change")
  const updated = pairs.map(({ row }) => row)
  await putRows(tx, model, updated)
  return updated
}

/** Deletes rows. Rows that reference a deleted row are deleted or changed as their reference's `onDelete` says. */
export const deleteRows = async (tx: DatabaseTransaction, model: Model, rows: ReadonlyArray<Row>): Promise<void> => {
  const deleted = new Map<Model, Set<Id>>()
  const others: Array<readonly [Reference, Row]> = []
  const cascade = async (parent: Model, found: ReadonlyArray<Row>): Promise<void> => {
    const ids = deleted.get(parent) ?? new Set()
    // Skip rows that are already marked for deletion, because references can form a cycle.
    const added = found.filter(({ id }) => !ids.has(id))
    if (added.length === 0) return
    for (const { id } of added) ids.add(id)
    deleted.set(parent, ids)
    for (const reference of parent.referencedBy) {
      const children = await childrenOf(tx, reference, added)
      if (reference.onDelete === "cascade") await cascade(reference.child, children)
      else for (const child of children) others.push([reference, child])
    }
  }
  await cascade(model, rows)

  const reset = new Map<Model, Map<Id, Row>>()
  for (const [reference, row] of others) {
    const { child, field, onDelete, parent, target } = reference
    if (deleted.get(child)?.has(row.id)) continue
    if (onDelete === "restrict" || onDelete === "no action")
      throw referenceViolation(reference, `its onDelete is "${onDelete}"`)
    const value = onDelete === "set default" ? (child.defaults[field] ?? null) : null
    if (value === null && child.fields.get(field)?.required !== false)
      throw referenceViolation(reference, "it is required, so it cannot be set to null")
    const parents = await findRows(tx, parent, oneOf(target, [value]))
    if (value !== null && parents.every(({ id }) => deleted.get(parent)?.has(id)))
      throw referenceViolation(reference, "there is no row for its default")
    const changed = reset.get(child) ?? new Map<Id, Row>()
    reset.set(child, changed.set(row.id, { ...(changed.get(row.id) ?? row), [field]: value }))
  }
  for (const [child, changed] of reset) await putRows(tx, child, [...changed.values()])
  for (const [one, ids] of deleted) await tx.in(one.rows).deleteMany([...ids].map((id) => [id]))
}
