/**
 * Checks the bounds of a list before its rows are changed. A bound is refused if it would select other rows than the
 * program probably intends, for example because it has the wrong type.
 */
import type { KvSnapshot } from "@reefkv/client"
import { isBytes } from "@reefkv/wire"
import { errorIn } from "../../errors/errors.ts"
import { entryStart } from "../../format/indexEntries.ts"
import { stepsOf, valuesAt } from "../../format/indexPaths.ts"
import { tuplesWith } from "../../format/layout.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { fieldsOf } from "../definitions/indexEntries.ts"
import { within } from "../keys/cursors.ts"
import { checkInPrefix } from "../keys/rowKeys.ts"
import { refuseUnset, unsetOptionIn } from "../keys/unsetOptions.ts"
import type { Listed, Pages, Query, WriteQuery } from "../queries/Query.ts"
import type { Search } from "../queries/Search.ts"
import { searchIndex } from "../queries/searchIndex.ts"
import { valueOrStored } from "../rows/readValue.ts"
import type { Shapes } from "../shapes/shapes.ts"

export const boundTypeOf = (value: unknown): string =>
  isBytes(value) ? "bytes" : typeof value === "object" ? "Date" : typeof value

/** Returns the types of a field or path in a row. */
const typesAt = async (definition: AnyCollection, listed: Listed, field: string): Promise<ReadonlyArray<string>> =>
  valuesAt(await valueOrStored(definition, listed), field, stepsOf(field)).map(boundTypeOf)

export interface Bound {
  readonly name: "from" | "to"
  readonly field: string
  /** The `boundTypeOf` the value that the program has passed. */
  readonly type: string
  /**
   * Yields the rows with the lowest and the highest value of the field, among the selected rows or among all rows that
   * the bound is compared with. Values sort by type first, so these two rows reveal whether there are several types.
   */
  readonly ends: (among: "selected" | "compared") => Pages<Listed>
}

/** Refuses a bound whose type differs from the stored values. Rows are read because a schema need not state its types. */
export const checkBoundType = async (definition: AnyCollection, call: string, bound: Bound): Promise<void> => {
  const { ends, field, name, type } = bound
  const typesIn = async (pages: Pages<Listed>): Promise<ReadonlyArray<string>> => {
    const types = new Set<string>()
    for await (const page of pages)
      for (const listed of page) for (const one of await typesAt(definition, listed, field)) types.add(one)
    return [...types]
  }
  const selected = await typesIn(ends("selected"))
  const types = selected.length > 0 ? selected : await typesIn(ends("compared"))
  const other = types.find((one) => one !== type)
  // Accept a bound that selects no rows if the field has several types, because the empty result then does not indicate
  // a mistake.
  if (other === undefined || (selected.length === 0 && types.length > 1)) return
  const problem = `${name} has the type ${type}, but a row's ${field} has the type ${other}`
  throw errorIn(definition.name, `${call}: ${problem}. Convert the bound, or select the rows with where`)
}

const checkSearch = async (shapes: Shapes, view: KvSnapshot, call: string, search: Search): Promise<void> => {
  const { all, bounds, definition, name } = search
  const { prefix = [] } = bounds
  const rangeWith = (values: ReadonlyArray<unknown>) => tuplesWith(entryStart(definition.name, name, values))
  for (const [bound, values] of Object.entries(bounds)) {
    const unset = fieldsOf(name)[values.indexOf(undefined)]
    if (unset !== undefined)
      throw errorIn(definition.name, `${call}: ${bound} is undefined for ${unset}; give a value or null`)
    if (bound !== "from" && bound !== "to") continue
    checkInPrefix(definition.name, bound, rangeWith(values).start, rangeWith(prefix))
    for (const [at, field] of fieldsOf(name).slice(0, values.length).entries()) {
      if (at < prefix.length || values[at] === null) continue
      const before = values.slice(0, at)
      const compared = { start: rangeWith([...before, null]).end, end: rangeWith(before).end }
      const ends: Bound["ends"] = async function* (among) {
        const range = among === "selected" ? within(compared, all) : compared
        for (const reverse of [false, true])
          yield* searchIndex(shapes, view, { ...search, all: range, range, reverse }, 1)
      }
      await checkBoundType(definition, call, { name: bound, field, type: boundTypeOf(values[at]), ends })
    }
  }
}

/** Checks the options of `list`, `by`, `listBy` or `byAny` for a write, and returns the query of that write. */
export const checkedForWrite = (
  shapes: Shapes,
  { name }: AnyCollection,
  query: Query,
  options: object,
  call: string
): WriteQuery => {
  if (query.scope.kind === "sorted")
    throw errorIn(name, `a list with sort cannot ${call} its rows, unless it comes from find`)
  refuseUnset(name, call, unsetOptionIn(options))
  return {
    rowRange: query.rowRange,
    checkBounds: async (view) => {
      for (const search of query.searches) await checkSearch(shapes, view, call, search)
    },
    open: (view) => query.open(view, query.after)
  }
}
