/**
 * Adapts a `find` to the writes of a list. A write gets the rows in the query's order, and tests a changed row against
 * all conditions. So neither the rows that it changes nor its refusals depend on the plan.
 */
import type { KvSnapshot } from "@reefkv/client"
import { errorIn } from "../../errors/errors.ts"
import { hasElements } from "../../format/indexPaths.ts"
import { sharedRowsOf, tuplesWith } from "../../format/layout.ts"
import { isWindow, refuseUnset, unsetOptionIn } from "../keys/unsetOptions.ts"
import { type Bound, checkBoundType } from "../lists/checkBounds.ts"
import { unlimited } from "../lists/selectRows.ts"
import { ColumnReader } from "../ordering/columns.ts"
import { comparePositions } from "../ordering/FirstRows.ts"
import { keptMax } from "../ordering/order.ts"
import { termsOf } from "../ordering/terms.ts"
import { byRowsOnly, type Finder, type Listed, type Pages, type WriteQuery } from "../queries/Query.ts"
import { type Condition, emptyAllOfIn, optionalListIn, rowTestOf, unsetConditionIn } from "./conditions.ts"
import type { FindQuery } from "./FindQuery.ts"
import { checkFieldsKnown } from "./knownFields.ts"
import { fewRows } from "./plan.ts"
import { rangeOfSource } from "./SourceReader.ts"

/** Each round of `inRounds` asks for this many times as many rows as the round before. */
const roundGrowth = 8
/** The value that sorts first, apart from null. */
const lowestValue = new Uint8Array()

/**
 * Yields all rows that meet the conditions, in rounds that each continue after the last row. A write can need more rows
 * than its limit, because it skips the rows that no longer match. No round exceeds the limit of a sort, so a write can
 * have any length with any indexes.
 */
async function* inRounds(query: FindQuery, view: KvSnapshot): Pages<Listed> {
  const { limit, offset, where } = query.selection
  let { after } = query
  for (let wanted = Math.max(offset + limit, where === undefined ? 1 : fewRows); ; wanted *= roundGrowth) {
    const size = Math.min(wanted, keptMax)
    const round = query.first(size)
    let count = 0
    let last: Listed | undefined
    for await (const page of (await round.open(view, after)).rows(size)) {
      count += page.length
      last = page.at(-1) ?? last
      yield page
    }
    if (last === undefined || count < size) return
    after = round.sortKeyOf(last)
  }
}

/** Returns a test of whether a row meets the conditions and follows the cursor. It can test one row at a time. */
const membershipOf = ({ access: { shapes }, conditions, definition, position, terms }: FindQuery): Finder["has"] => {
  const sortValues = new ColumnReader(shapes, definition, terms, { asIndexed: true })
  const isAfterCursor: Finder["has"] = async (listed) => {
    if (position === undefined) return true
    if (terms.length > 0) await sortValues.read(listed)
    return comparePositions(terms, { key: listed.key, parts: sortValues.parts(listed.key) }, position) > 0
  }
  return rowTestOf(shapes, definition, [...conditions.values()], isAfterCursor) ?? isAfterCursor
}

const finderOf = (query: FindQuery, view: KvSnapshot): Finder => {
  // Later writes call `has` while the list's own write does, so each open call needs a test of its own.
  const idle: Array<Finder["has"]> = []
  const has: Finder["has"] = async (listed) => {
    const test = idle.pop() ?? membershipOf(query)
    const matches = await test(listed)
    idle.push(test)
    return matches
  }
  return { ...byRowsOnly, rows: () => inRounds(query, view), has }
}

const endsOf = (query: FindQuery, view: KvSnapshot, { field, ignoreCase }: Condition): Bound["ends"] =>
  async function* (among) {
    const { name, schema } = query.definition
    const conditions = new Map(query.conditions)
    if (among === "compared") conditions.set(field, { field, ignoreCase, from: lowestValue })
    if (hasElements(field)) {
      // Rows cannot be sorted by the elements of an array, so all rows take the place of the two ends.
      const finder = await query.first(unlimited, conditions, []).open(view, undefined)
      return yield* finder.allRows?.(false) ?? finder.rows(unlimited)
    }
    for (const reverse of [false, true]) {
      const terms = termsOf(name, [{ on: field, reverse }], schema).map((term) => ({ ...term, ignoreCase }))
      let isEmpty = true
      for await (const page of (await query.first(1, conditions, terms).open(view, undefined)).rows(1)) {
        isEmpty &&= page.length === 0
        yield page
      }
      if (isEmpty) return
    }
  }

/** What a write must know about the options of its `find`, and cannot tell from the query. */
interface WriteOptions {
  /** The first condition or option that the program has left undefined. */
  readonly unset: string | undefined
  readonly optionalList: string | undefined
  readonly emptyAllOf: string | undefined
  readonly isWindow: boolean
}

export const writeOptionsOf = (options: object): WriteOptions => ({
  unset: unsetConditionIn(options) ?? unsetOptionIn(options),
  optionalList: optionalListIn(options),
  emptyAllOf: emptyAllOfIn(options),
  isWindow: isWindow(options)
})

/** Returns the query of a write, or throws if a mistake in its options could select other rows than were meant. */
export const writeQueryOf = (query: FindQuery, call: string, options: WriteOptions): WriteQuery => {
  const { conditions, declared, definition } = query
  refuseUnset(definition.name, call, options.unset)
  // A request could send an array in place of one value. A read shows no more for it than without the filter.
  if (options.optionalList !== undefined)
    throw errorIn(definition.name, `${call}: optional.${options.optionalList} is a list. A write takes lists in anyOf`)
  if (options.emptyAllOf !== undefined)
    throw errorIn(definition.name, `${call}: allOf.${options.emptyAllOf} is empty, and would match every row`)
  const checkFieldsInRows = checkFieldsKnown(query, call, options.isWindow)
  const [byKey] = declared
  return {
    rowRange: byKey === undefined ? tuplesWith(sharedRowsOf(definition.name)) : rangeOfSource(definition, byKey),
    checkBounds: async (view) => {
      await checkFieldsInRows(view)
      for (const condition of conditions.values()) {
        for (const name of ["from", "to"] as const) {
          const [field, type] = [condition.field, condition.boundTypes?.[name]]
          if (type !== undefined)
            await checkBoundType(definition, call, { name, field, type, ends: endsOf(query, view, condition) })
        }
      }
    },
    open: (view) => finderOf(query, view)
  }
}
