/**
 * The list of `find`. For one definition and one stored state it has the rows, the order and the cursors of
 * `list({ where, sort })` with the conditions in `where`, whatever the plan:
 *
 *   conditions.ts ─▶ Source.ts, for the key and each index ─▶ plan.ts ─▶ PlannedFinder.ts ─▶ OrderedRows.ts
 */
import { checkOptions, checkSurplus } from "@reefkv/client/internal"
import { join, sharedRowsOf } from "@reefkv/format/internal"
import { meterOf } from "../../common/CallMeter.ts"
import { errorIn } from "../../common/errors.ts"
import { keyReadsOf } from "../../common/read.ts"
import { held } from "../../common/storedRows.ts"
import type { Explanation, QueryList } from "../contract/find.ts"
import type { FindOptions } from "../contract/List.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { hasTotalIn, listOf } from "../lists/listOf.ts"
import { selectionOf } from "../lists/selectRows.ts"
import { isSorted, sortedCursors } from "../lists/sortedQuery.ts"
import type { RowQuery } from "../queries/Query.ts"
import { queryByKeys } from "../queries/queryByKeys.ts"
import { termsOf } from "../reports/terms.ts"
import { type ReadAccess, readInView } from "../rows/ReadAccess.ts"
import { conditionsOf, operators } from "./conditions.ts"
import { adviceFor, explainPlan } from "./explain.ts"
import { emptyFinder, PlannedFinder } from "./PlannedFinder.ts"
import type { PlanInput } from "./plan.ts"
import { type Source, sourcesOf } from "./Source.ts"
import { SourceReader } from "./SourceReader.ts"

const knownOptions = [...operators, "cursor", "limit", "offset", "sort", "where"].sort()

type Options = FindOptions<never, never> & Readonly<Partial<Record<(typeof operators)[number] | "sort", unknown>>>

/** A program without types can call the writes of other lists. */
const refusalOf = (call: string, other: string) => async (): Promise<never> => {
  throw errorIn("find", `its list cannot ${call} rows. In a transaction, pass its keys() to the table's ${other}`)
}
const refusals = {
  update: refusalOf("update", "update"),
  patch: refusalOf("patch", "patch"),
  delete: refusalOf("delete", "deleteMany")
}

export const findList = <Key, Value>(
  access: ReadAccess,
  definition: AnyCollection,
  equals: unknown,
  given: object
): QueryList<Key, Value> => {
  const { shapes } = access
  const { name } = definition
  checkOptions(name, given, knownOptions)
  const options: Options = given
  const selection = selectionOf(definition, options)
  const hasSort = isSorted(options)
  const terms = hasSort ? termsOf(name, options.sort) : []
  const declared = sourcesOf(definition, conditionsOf(definition, equals, options), terms)
  const rows = sharedRowsOf(name)
  const byKeys = queryByKeys(definition, {}, hasSort ? undefined : options.cursor)
  const sorted = hasSort ? sortedCursors(definition, byKeys.scope, terms, options.cursor) : undefined

  const inputOf = ({ view }: SourceReader, sources: ReadonlyArray<Source>, hasTotal: boolean): PlanInput => ({
    sources,
    hasTotal,
    hasWhere: selection.where !== undefined,
    mayCount: access.calls === undefined && view.live === undefined && keyReadsOf(view) !== undefined
  })

  const query: RowQuery = {
    scope: (sorted ?? byKeys).scope,
    after: (sorted ?? byKeys).after,
    sortKeyOf: sorted?.sortKeyOf ?? (([key]) => key.subarray(rows.length)),
    open: async (view, after, hasTotal = false) => {
      if (declared.length === 0) return emptyFinder
      const meter = meterOf(view)
      if (meter !== undefined) meter.advice ??= adviceFor(definition, declared, terms).advice
      const reader = new SourceReader(shapes, definition, view)
      const input = inputOf(reader, await reader.usable(declared), hasTotal)
      const position = after && (sorted?.positionOf(after) ?? { key: join(rows, after), parts: [] })
      return new PlannedFinder(reader, input, terms, selection, position)
    }
  }

  const explain = async (asked: object = {}, ...surplus: ReadonlyArray<unknown>): Promise<Explanation> => {
    checkSurplus("explain", 1, surplus)
    const hasTotal = hasTotalIn(name, asked)
    return readInView(access, (view) =>
      held(view, async () => {
        await shapes.check(definition)
        const reader = new SourceReader(shapes, definition, view)
        const input = inputOf(reader, await reader.usable(declared), hasTotal)
        const plan = await reader.run(explainPlan(input, selection.offset + selection.limit + 1))
        return { ...plan, ...adviceFor(definition, declared, terms) }
      })
    )
  }

  const list = listOf<Key, Value>(access, definition, query, { offset: 0, limit: selection.limit, where: undefined })
  return Object.assign(list, { explain }, refusals)
}
