/**
 * Refuses a search value or bound whose type the schema rules out for its field. An index sorts by type first, so such
 * a search would match all rows or none.
 */

import { errorIn } from "../../errors/errors.ts"
import { plainNameOf } from "../../format/indexPaths.ts"
import { typedFieldsOf, typeOf } from "../definitions/typedFields.ts"
import type { Search } from "./Search.ts"

/** Throws KvError for the first value of the wrong type. The message does not contain the value. */
export const checkSearchTypes = ({ bounds, definition, name }: Search): void => {
  const fields = typedFieldsOf(definition).get(name) ?? []
  for (const bound in bounds) {
    const values = bounds[bound] ?? []
    for (let at = 0; at < values.length; at++) {
      const typed = fields[at]
      const value = values[at]
      if (typed === undefined || value === undefined || value === null || typed.accepted.has(typeOf(value))) continue
      const { field, stated } = typed
      const index = plainNameOf(name)
      const what = bound === "value" ? "the value" : bound
      const message = `in a search by ${index}, ${what} has the type ${typeOf(value)}, but the schema gives ${field} the type ${stated.join(" or ")}. Convert the value first`
      throw errorIn(definition.name, message)
    }
  }
}
