/**
 * Checks the bounds of a list before its rows are changed. A bound is refused if it would select other rows than the
 * program probably intends, for example because it has the wrong type.
 */
import type { KvSnapshot } from "@reefkv/client/facade"
import { decodeValue, entryStart, type Range, stepsOf, tuplesWith, valuesAt } from "@reefkv/format/internal"
import { isBytes } from "@reefkv/wire"
import { CollectionError, errorIn } from "../../errors/errors.ts"
import { fieldsOf } from "../definitions/indexEntries.ts"
import { within } from "../keys/cursors.ts"
import { checkInPrefix } from "../keys/rowKeys.ts"
import type { Listed } from "../queries/Query.ts"
import type { Search } from "../queries/Search.ts"
import { searchIndex } from "../queries/searchIndex.ts"
import { valueToStore } from "../rows/readValue.ts"
import type { Shapes } from "../shapes/shapes.ts"

const typeOf = (value: unknown): string =>
  isBytes(value) ? "bytes" : typeof value === "object" ? "Date" : typeof value

const valueOf = async ({ definition }: Search, [key, row]: Listed): Promise<unknown> => {
  try {
    return await valueToStore(definition, row, key)
  } catch (error) {
    // Fall back to the stored value, so that a row whose migration fails can still be deleted.
    if (error instanceof CollectionError) return decodeValue(row.encoded)
    throw error
  }
}

export const checkBounds = async (shapes: Shapes, view: KvSnapshot, call: string, search: Search): Promise<void> => {
  const { all, bounds, definition, name } = search
  const { prefix = [] } = bounds
  const rangeWith = (values: ReadonlyArray<unknown>) => tuplesWith(entryStart(definition.name, name, values))
  /**
   * Returns the types of `field` in the first and last rows of the range. Stored rows are used because a schema need
   * not declare its types. An index sorts by type first, so these two rows reveal whether the range has several types.
   */
  const typesIn = async (range: Range, field: string): Promise<ReadonlyArray<string>> => {
    const types = new Set<string>()
    for (const reverse of [false, true]) {
      for await (const [first] of searchIndex(shapes, view, { ...search, all: range, range, reverse }, 1)) {
        const value = first && (await valueOf(search, first))
        for (const one of valuesAt(value, field, stepsOf(field))) types.add(typeOf(one))
      }
    }
    return [...types]
  }
  for (const [bound, values] of Object.entries(bounds)) {
    const unset = fieldsOf(name)[values.indexOf(undefined)]
    if (unset !== undefined)
      throw errorIn(definition.name, `${call}: ${bound} is undefined for ${unset}; give a value or null`)
    if (bound !== "from" && bound !== "to") continue
    checkInPrefix(definition.name, bound, rangeWith(values).start, rangeWith(prefix))
    for (const [at, field] of fieldsOf(name).slice(0, values.length).entries()) {
      if (at < prefix.length || values[at] === null) continue
      const [before, type] = [values.slice(0, at), typeOf(values[at])]
      const compared = { start: rangeWith([...before, null]).end, end: rangeWith(before).end }
      const selected = await typesIn(within(compared, all), field)
      const types = selected.length > 0 ? selected : await typesIn(compared, field)
      const other = types.find((one) => one !== type)
      // Accept a bound that selects no rows if the field has several types, because the empty result then does not
      // indicate a mistake.
      if (other === undefined || (selected.length === 0 && types.length > 1)) continue
      const problem = `${bound} has the type ${type}, but a row's ${field} has the type ${other}`
      throw errorIn(definition.name, `${call}: ${problem}. Convert the bound, or select the rows with where`)
    }
  }
}
