/** Explains an error that comes from a stored index which the caller's definition does not have. */

import { CollectionError } from "../../errors/errors.ts"
import { plainNameOf } from "../../format/indexPaths.ts"
import { shown } from "../../format/shown.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { fieldsOf, nameOf } from "../definitions/indexEntries.ts"

/**
 * Adds advice to a `taken` error of a unique index that the definition does not declare. Other errors are returned
 * unchanged.
 */
export const explainIndexError = (error: unknown, { name: collection, unique }: AnyCollection): unknown => {
  if (!(error instanceof CollectionError) || error.reason !== "taken" || error.collection !== collection) return error
  const { field, key, message, position } = error
  if (field === undefined || key === undefined || unique.some((fields) => plainNameOf(nameOf(fields)) === field))
    return error
  const { length: start } = new CollectionError("taken", "", { collection, key }).message
  const fields = fieldsOf(field).map((name) => shown(name))
  const argument = fields.length === 1 ? fields.join() : `[${fields.join(", ")}]`
  const way = `Another version of the program has made that unique. When none needs it any more, call db.dropIndex(collection, ${argument})`
  return new CollectionError("taken", `${message.slice(start).trimStart()}. ${way}`, {
    collection,
    key,
    field,
    ...(position !== undefined && { position })
  })
}
