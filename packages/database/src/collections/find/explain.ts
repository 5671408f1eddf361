/** Names the index that a `find` lacks. */
import { hasElements, isFoldedAt } from "../../format/indexPaths.ts"
import { shown } from "../../format/shown.ts"
import type { Explanation } from "../contract/find.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import type { IndexFields } from "../definitions/indexEntries.ts"
import type { Term } from "../ordering/terms.ts"
import { type Condition, onlyValueOf } from "./conditions.ts"
import { orderRankOf } from "./plan.ts"
import {
  accessPathOf,
  accessPathsOf,
  differsInSort,
  fixedValueOf,
  ignoresCase,
  isLookup,
  mergedRangesMax,
  type Source,
  sourceOf
} from "./Source.ts"

const listed = (fields: ReadonlyArray<string>): string => fields.map((field) => shown(field)).join(", ")

export const indexText = (fields: ReadonlyArray<string>): string =>
  fields.length > 1 ? `[${listed(fields)}]` : listed(fields)

/** Returns the shortest lists whose combinations a walk can merge. A list for the first sort field needs no merge. */
const mergedListsIn = (conditions: ReadonlyArray<Condition>, firstSorted: unknown): ReadonlyArray<Condition> => {
  const sizeOf = ({ values }: Condition): number => values?.size ?? 0
  const lists = conditions.filter((one) => sizeOf(one) > 1 && one.field !== firstSorted)
  let ranges = 1
  return lists
    .sort((a, b) => sizeOf(a) - sizeOf(b))
    .filter((list) => {
      ranges *= sizeOf(list)
      return ranges <= mergedRangesMax
    })
}

/**
 * Recommends an index that would serve the query better. `declared` has the sources of all declared indexes, so that an
 * index that is still being filled is not reported as missing.
 */
export const adviceFor = (
  definition: AnyCollection,
  declared: ReadonlyArray<Source>,
  terms: ReadonlyArray<Term>
): Pick<Explanation, "advice" | "missingIndex"> => {
  const none = { missingIndex: undefined, advice: undefined }
  const conditions = declared[0]?.conditions
  if (conditions === undefined || declared.some(isLookup)) return none
  // An index can have only one array.
  const servable = [...conditions.values()].filter((condition) => condition === conditions.get(condition.field))
  const array = servable.find(({ field }) => hasElements(field))
  const all = servable.filter((condition) => condition === array || !hasElements(condition.field))
  const open = terms.filter(({ on }) => fixedValueOf(conditions, terms, on) === undefined)
  const end = open.findIndex(({ on }) => typeof on !== "string" || differsInSort(terms, on))
  const sorted = open.slice(0, end < 0 ? undefined : end).map(({ on }) => on as string)
  // Leave out a final sort term on the primary key, because each index entry ends with that key anyway.
  if (definition.keyFields?.length === 1 && sorted.at(-1) === definition.keyFields[0]) sorted.pop()
  // Key fields come first, so that the entries of a tenant stay together.
  const isOfKey = ({ field }: Condition): number => Number(definition.keyFields?.includes(field) === true)
  const single = all.filter((one) => onlyValueOf(one) !== undefined).sort((a, b) => isOfKey(b) - isOfKey(a))
  const fixed = [...single, ...mergedListsIn(all, sorted[0])]
  const others = all.filter((condition) => !fixed.includes(condition))
  const range = others.find(({ field }) => field === sorted[0]) ?? others[0]
  const keepsOrder = range === undefined || range.field === sorted[0]
  const equal = fixed.map(({ field }) => field)
  // If no single index can serve both the range and the order, recommend one index for the range and then one for the
  // order. The planner chooses between them.
  for (const last of keepsOrder ? [sorted] : [[range.field], sorted]) {
    const fields = [...new Set([...equal, ...last])]
    const [first] = fields
    if (first === undefined) break
    const nulls = conditions.has(first) ? conditions.get(first)?.values?.has(null) === true : !open[0]?.reverse
    const on = fields.length === 1 ? first : fields
    const folded = fields.filter((field) => ignoresCase(conditions, terms, field))
    const options = {
      ...(folded.length > 0 && (fields.length === 1 ? { ignoreCase: true } : { ignoreCaseIn: folded })),
      ...(nulls && { nulls })
    }
    const missingIndex: IndexFields = nulls || folded.length > 0 ? { on, ...options } : on
    const better = sourceOf(accessPathOf(definition, missingIndex, false), conditions, terms)
    if (
      better === undefined ||
      (!keepsOrder && last.length === 0) ||
      declared.some((source) => isAsGood(source, better))
    )
      continue
    // A list of fields can have only one index. Do not recommend a change of the case rules of a unique index, which
    // would change what it refuses, or of an index with `ignoreCase`, which other searches need.
    const existing = accessPathsOf(definition).find(
      (path) => path.name !== undefined && JSON.stringify(path.fields) === JSON.stringify(fields)
    )
    const foldsAlike = existing && fields.every((field, at) => isFoldedAt(existing, at) === folded.includes(field))
    if (foldsAlike === false && (existing?.ignoreCase === true || existing?.isUnique === true)) continue
    const optionTexts = Object.entries(options).map(
      ([option, value]) => `${option}: ${value === true ? value : `[${listed(folded)}]`}`
    )
    const text = missingIndex === on ? indexText(fields) : `{ on: ${indexText(fields)}, ${optionTexts.join(", ")} }`
    const effect = better.residual.length === 0 && (keepsOrder || sorted.length === 0) ? "cover" : "help"
    const added = foldsAlike === true ? "nulls: true" : optionTexts.join(" and ")
    const change = existing === undefined ? `the index ${text}` : `adding ${added} to the index ${indexText(fields)}`
    return { missingIndex, advice: `${change} of ${shown(definition.name)} would ${effect} this query` }
  }
  return none
}

const isAsGood = (source: Source, other: Source): boolean => {
  // It suffices that `source` provides the order of all fields of `other`, because then only ties remain to be sorted.
  const { prefix } = (other.order?.isMerged === true && other.ranges?.[0]) || other
  const needed = Math.min(orderRankOf(other), Math.max(1, other.path.fields.length - prefix.length))
  return source.used.length >= other.used.length && orderRankOf(source) >= needed
}
