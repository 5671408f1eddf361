/**
 * Checks a call of `copyFrom`, and gives it its place among the other calls. The code that copies is imported on
 * demand, because most programs never call it.
 */
import { checkOptions } from "@reefkv/client"
import { onDemand } from "../../calls/onDemand.ts"
import { errorIn } from "../../errors/errors.ts"
import { rowsOf } from "../../format/layout.ts"
import { shown } from "../../format/shown.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { claimOf, rangeOf } from "../keys/rowKeys.ts"
import { refuseUnset, unsetOptionIn } from "../keys/unsetOptions.ts"
import { type CopySource, sourceOf } from "../rows/ReadAccess.ts"
import type { Step } from "../writes/Body.ts"
import type { TableWriter } from "../writes/TableWriter.ts"
import type { Options } from "./copyRows.ts"

export const copyRowsModule = onDemand(() => import("./copyRows.ts"))

export const copyFrom = async (to: TableWriter, table: unknown, options: Options = {}): Promise<number> => {
  const { definition } = to
  const source = checkedSource(definition, table, options)
  const [range, sourceRange] = [rangeOf(definition, options), rangeOf(source.definition, options)]
  // Request the view before this call joins the transaction's queue of calls. A transaction's view waits for all
  // earlier calls, so it would otherwise wait for this call.
  const viewing = source.access.kind === "transaction" ? source.access.view() : undefined
  const copy = async (write: Step): Promise<number> =>
    (copyRowsModule.loaded ?? (await copyRowsModule.load())).copyRows(
      { to, source, sourceRange, viewing, options },
      write
    )
  try {
    return await to.inSteps(claimOf(rowsOf(definition.name), range), copy)
  } finally {
    const view = await viewing
    view?.release?.()
  }
}

const checkedSource = ({ keyTypes, name }: AnyCollection, table: unknown, options: Options): CopySource => {
  const source = typeof table === "object" && table !== null ? sourceOf(table) : undefined
  if (source === undefined) throw errorIn(name, "copyFrom needs the table to copy from, such as before.in(orders)")
  checkOptions(name, options, ["from", "overwrite", "prefix", "to"])
  const { overwrite = false } = options
  if (typeof overwrite !== "boolean")
    throw errorIn(name, `copyFrom: overwrite must be true or false, got ${shown(overwrite)}`)
  refuseUnset(name, "copyFrom", unsetOptionIn(options))
  const [own, others] = [keyTypes.join(", "), source.definition.keyTypes.join(", ")]
  if (own !== others)
    throw errorIn(
      name,
      `copyFrom: the source has keys of [${others}], and this collection of [${own}]. List its rows, and put them with their new keys`
    )
  return source
}
