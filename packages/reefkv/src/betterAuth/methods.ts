/** The methods that better-auth calls. As in its SQL adapters, `update` and `delete` apply to all rows that match. */

import type { DatabaseTransaction } from "@reefkv/database"
import { errorIn } from "@reefkv/database"
import type { CleanedWhere, CustomAdapter, JoinConfig } from "better-auth/adapters"
import type { Access } from "./Access.ts"
import { createRow, deleteRows, updateRows } from "./changeRows.ts"
import { filterOf, oneOf } from "./conditions.ts"
import { countRows, findRows, type Window } from "./findRows.ts"
import type { Fields, Model, Models, Row } from "./Model.ts"

interface Selection extends Window {
  readonly model: string
  readonly modelKey?: string | undefined
  readonly where?: ReadonlyArray<CleanedWhere> | undefined
  readonly select?: ReadonlyArray<string> | undefined
  readonly join?: JoinConfig | undefined
}

/** Converts a row for better-auth. A field that the row lacks becomes null, as in SQL. */
const outputOf = (model: Model, row: Row, fields = ["id", ...model.fields.keys()]): Record<string, unknown> =>
  Object.fromEntries(fields.map((field) => [field, row[field] ?? null]))

const incremented = (model: Model, row: Row, increment: Readonly<Record<string, number>>): Fields =>
  Object.fromEntries(
    Object.entries(increment).map(([field, delta]) => {
      const old = row[field] ?? 0
      if (typeof old !== "number" || !Number.isFinite(old + delta))
        throw errorIn(model.name, `the field ${field} and its increment must be finite numbers`)
      return [field, old + delta]
    })
  )

export const methodsOf = (
  access: Access,
  models: Models,
  getFieldName: (of: { model: string; field: string }) => string
): CustomAdapter => {
  const modelOf = (name: string): Model => {
    const model = models.get(name)
    if (model === undefined) throw errorIn("reefkvAdapter", `better-auth's schema has no model ${name}`)
    return model
  }

  const find = ({ join = {}, limit, model: name, modelKey = name, offset, select, sortBy, where }: Selection) =>
    access.read(async (reader) => {
      const model = modelOf(name)
      // better-auth passes the stored names of fields, except in `select` and `sortBy`.
      const stored = (field: string) => getFieldName({ model: modelKey, field })
      const window = { limit, offset, sortBy: sortBy && { ...sortBy, field: stored(sortBy.field) } }
      const rows = await findRows(reader, model, filterOf(model, where), window)
      const withJoins = async (row: Row) => {
        const output = outputOf(model, row, select?.length ? select.map(stored) : undefined)
        for (const [joinedName, { limit, on, relation }] of Object.entries(join)) {
          const joined = modelOf(joinedName)
          const found = await findRows(reader, joined, oneOf(on.to, [row[on.from]]), { limit })
          const outputs = found.map((one) => outputOf(joined, one))
          output[joinedName] = relation === "one-to-one" ? (outputs[0] ?? null) : outputs
        }
        return output
      }
      return Promise.all(rows.map(withJoins))
    })

  /**
   * Finds and changes the rows in one transaction. Returns the number of rows that `apply` returns, and the first of
   * them.
   */
  const change = (
    { limit, model: name, where }: Selection,
    apply: (tx: DatabaseTransaction, model: Model, rows: ReadonlyArray<Row>) => Promise<ReadonlyArray<Row>>
  ) =>
    access.write(async (tx) => {
      const model = modelOf(name)
      const rows = await apply(tx, model, await findRows(tx, model, filterOf(model, where), { limit }))
      return { count: rows.length, first: rows[0] === undefined ? null : outputOf(model, rows[0]) }
    })
  const update = (selection: Selection, fieldsFor: (row: Row, model: Model) => Fields) =>
    change(selection, (tx, model, rows) => updateRows(tx, model, rows, (row) => fieldsFor(row, model)))
  const remove = (selection: Selection) =>
    change(selection, (tx, model, rows) => deleteRows(tx, model, rows).then(() => rows))

  // The caller of each method chooses the type of its rows, so the results are cast.
  return {
    create: async ({ data, model: name }) => {
      const model = modelOf(name)
      return outputOf(model, await access.write((tx) => createRow(tx, model, data))) as never
    },
    findOne: async (call) => ((await find({ ...call, limit: 1 }))[0] ?? null) as never,
    findMany: async (call) => (await find(call)) as never,
    count: ({ model, where }) =>
      access.read((reader) => countRows(reader, modelOf(model), filterOf(modelOf(model), where))),
    update: async (call) => (await update(call, () => call.update as Fields)).first as never,
    updateMany: async (call) => (await update(call, () => call.update)).count,
    incrementOne: async ({ increment, set, ...call }) => {
      const fieldsFor = (row: Row, model: Model) => ({ ...set, ...incremented(model, row, increment) })
      return (await update({ ...call, limit: 1 }, fieldsFor)).first as never
    },
    delete: async (call) => {
      // Without a condition, delete nothing, as better-auth's `update` updates nothing. Only `deleteMany` empties a
      // model.
      if (call.where.length > 0) await remove(call)
    },
    deleteMany: async (call) => (await remove(call)).count,
    consumeOne: async (call) => (await remove({ ...call, limit: 1 })).first as never
  }
}
