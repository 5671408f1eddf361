/**
 * Chooses how a `find` reads its rows. The planning functions are pure generators: they yield requests for row counts,
 * and the caller supplies the counts. Each count stops at a limit beyond which it could not change the choice, so
 * planning is cheap even in a large table.
 */
import { onlyValueOf } from "./conditions.ts"
import { fixesArrays, isLookup, type Source } from "./Source.ts"

/**
 * A request for a count. With a numeric `limit`, it asks for the estimated rows of the source, up to that limit. With
 * `"absent"`, it asks for the exact number of rows that a sparse source lacks.
 */
export type Count = { readonly source: Source; readonly limit: number | "absent" }
export type Planning<Result> = Generator<Count, Result, number>

export interface PlanInput {
  /** The sources of the primary key and of the completely filled indexes. */
  readonly sources: ReadonlyArray<Source>
  readonly hasWhere: boolean
  readonly hasTotal: boolean
  /**
   * Whether the planner may request counts. False for the first plan of a transaction or a live query; see Trial.ts.
   */
  readonly mayCount: boolean
}

export interface Plan {
  readonly source: Source
  /** `walk` reads the source in its order until the page is full. `sort` reads all of it. */
  readonly method: "walk" | "sort"
}

export interface Estimate {
  readonly source: Source
  readonly rows: number
  readonly cost: number
}

/**
 * Approximate costs in microseconds: of scanning a row, of reading a row through an index, of reading a row again after
 * a sort, and of seeking to one value of `anyOf`.
 */
const costs = { scan: 8, row: 22, reread: 14, seek: 40 }
/** Sorting this many rows costs less than looking for a better plan. */
export const fewRows = 128
/** If a source has more ranges than this, a scan can be cheaper than seeking to each range. */
const fewSeeks = 16
/**
 * If even the cheapest source has this many rows per wanted row, a walk is chosen without estimating the walk's length.
 */
const candidatesPerRow = 64
const countGrowth = 8
/** The ranges of the values of `allOf` are counted up to this length, to find the shortest for a walk. */
const comparedRowsMax = 16_384

export const rowCostOf = ({ path }: Source): number => (path.name === undefined ? costs.scan : costs.row)

/**
 * Returns whether the source can be walked without first counting the rows that it lacks. A sparse index lacks the rows
 * without a value, which sort first. In reverse order these rows come last, so they can be read after the walk.
 */
export const walksWithoutCount = ({ isSparse, order }: Source): boolean =>
  order !== undefined && (!isSparse || order.reverse)

/** Ranks how much of the query's sort order a source provides. Higher is better. */
export const orderRankOf = (source: Source): number => {
  if (source.order === undefined || !walksWithoutCount(source)) return 0
  return source.order.isExact ? Number.MAX_VALUE : source.order.depth
}

/**
 * Ranks a source without counts, mainly by the number of fields that it uses. Ranks are compared element by element,
 * and higher is better.
 */
const rankOf = (source: Source): ReadonlyArray<number> => [
  isLookup(source) ? 1 / source.seeks : 0,
  source.used.length,
  source.ranges === undefined
    ? source.prefix.length
    : source.used.filter((field) => onlyValueOf(source.conditions.get(field)) !== undefined).length,
  -source.residual.length,
  orderRankOf(source)
]

/** Returns the source with the highest rank. A tie goes to the earlier source, so the primary key is preferred. */
const bestOf = (sources: ReadonlyArray<Source>): Source =>
  sources.reduce((best, source) => {
    const [own, other] = [rankOf(source), rankOf(best)]
    const at = own.findIndex((rank, i) => rank !== other[i])
    return at >= 0 && own[at]! > other[at]! ? source : best
  })

/** Returns the best-ranked source if no other source can have fewer rows, and otherwise undefined. */
export const narrowestOf = (sources: ReadonlyArray<Source>): Source | undefined => {
  const best = bestOf(sources)
  // The sources of different values of `allOf` use the same field, but not the same condition.
  const containsBest = ({ conditions, used }: Source): boolean =>
    used.every((field) => best.used.includes(field) && conditions.get(field) === best.conditions.get(field))
  const isNarrowest = isLookup(best) || sources.every(containsBest)
  return isNarrowest && best.seeks <= fewSeeks ? best : undefined
}

/** The source that is cheapest to read completely. Undefined if each costs `costMax` or more. */
export function* cheapestOf(sources: ReadonlyArray<Source>, costMax: number): Planning<Estimate | undefined> {
  // Count the indexes first, because a small index lowers the limit for counting the table.
  const candidates = sources.filter(({ path, used }) => used.length > 0 || path.name === undefined).reverse()
  for (let bound = countGrowth * fewRows * costs.row; ; bound *= countGrowth) {
    // If the next round would exceed `costMax`, count up to `costMax` now, which is cheaper than two rounds.
    if (bound * countGrowth > costMax) bound = costMax
    let best: Estimate | undefined
    for (const source of candidates) {
      const seeking = source.seeks * costs.seek
      const limit = Math.ceil(((best?.cost ?? bound) - seeking) / rowCostOf(source))
      const rows = limit > 0 ? yield { source, limit } : limit
      if (rows < limit) best = { source, rows, cost: seeking + rows * rowCostOf(source) }
    }
    if (best !== undefined || bound === costMax) return best
  }
}

/** The source from which to read all matching rows. */
export function* planScan({ mayCount, sources }: PlanInput): Planning<Source> {
  const complete = sources.filter(({ path, used }) => used.length > 0 || path.name === undefined)
  const narrowest = narrowestOf(complete)
  const isClear = narrowest !== undefined && (narrowest.path.name === undefined || isLookup(narrowest))
  if (isClear || !mayCount) return bestOf(complete)
  return ((yield* cheapestOf(complete, Number.POSITIVE_INFINITY)) as Estimate).source
}

/**
 * Returns whether the source can be counted from its keys alone. A list of full primary keys, and a range of the
 * elements of an array, are counted by reading their rows.
 */
const countsWithoutRows = (source: Source): boolean =>
  source.path.name === undefined ? !isLookup(source) : fixesArrays(source)

/**
 * Returns a source that contains exactly the matching rows. Returns undefined if there is no such source, or if
 * counting it would cost more than reading another source.
 */
function* coveringOf({ hasWhere, mayCount, sources }: PlanInput): Planning<Source | undefined> {
  if (hasWhere) return undefined
  const covering = sources.filter(({ isSparse, residual }) => residual.length === 0 && !isSparse)
  const few = covering.filter(({ seeks }) => seeks <= fewSeeks)
  const withFewSeeks = few.find(fixesArrays) ?? few[0]
  if (withFewSeeks !== undefined) return withFewSeeks
  const counted = covering.find(countsWithoutRows)
  if (counted === undefined) return undefined
  if (!mayCount) return covering.includes(bestOf(sources)) ? counted : undefined
  // Only the cost of the seeks is compared. Counting the entries is no extra cost, because any other source would read
  // at least one row per entry.
  const others = sources.filter((source) => source !== counted)
  return (yield* cheapestOf(others, counted.seeks * costs.seek)) === undefined ? counted : undefined
}

export function* planTotal(input: PlanInput): Planning<Source> {
  return (yield* coveringOf(input)) ?? (yield* planScan(input))
}

/**
 * Returns the planner's input for replacing the first source of a transaction or a live query. Scans of the whole table
 * or of a whole index are left out, because they would conflict with every write. Returns undefined if no other source
 * serves a condition that `first` has to test on each row.
 */
export const secondInputOf = (input: PlanInput, first: Source): PlanInput | undefined => {
  const mayBeNarrower = (source: Source): boolean =>
    source !== first && first.residual.some(({ field }) => source.used.includes(field))
  if (isLookup(first) && first.seeks <= fewRows) return undefined
  if (!input.sources.some(mayBeNarrower)) return undefined
  return { ...input, mayCount: true, sources: input.sources.filter(({ used }) => used.length > 0) }
}

/**
 * Runs `planning` with the size of `begun` reduced by the rows already read, so that a source is not abandoned just
 * before its end.
 */
export function* afterReading<Result>(begun: Source, rowsRead: number, planning: Planning<Result>): Planning<Result> {
  let step = planning.next()
  while (step.done !== true) {
    const { limit, source } = step.value
    if (source !== begun || limit === "absent") step = planning.next(yield step.value)
    else step = planning.next(Math.max(0, (yield { source, limit: limit + rowsRead }) - rowsRead))
  }
  return step.value
}

const inOwnOrder = (source: Source): Plan => ({ source, method: walksWithoutCount(source) ? "walk" : "sort" })

/** Chooses the plan for one page. `wanted` includes the rows that `offset` skips, and can be infinite. */
export function* planPage(input: PlanInput, wanted: number): Planning<Plan> {
  const { hasTotal, mayCount, sources } = input
  // If the total has to read all matching rows anyway, find the page in the same pass.
  if (hasTotal && (yield* coveringOf(input)) === undefined) return { source: yield* planScan(input), method: "sort" }
  if (!mayCount) return inOwnOrder(bestOf(sources))
  const narrowest = narrowestOf(sources)
  if (narrowest !== undefined) {
    const { residual, used } = narrowest
    const filtersAllRows = used.length === 0 && residual.length > 0 && !Number.isFinite(wanted)
    if (isLookup(narrowest) || (walksWithoutCount(narrowest) && !filtersAllRows)) return inOwnOrder(narrowest)
    if (used.length > 0 && (yield { source: narrowest, limit: fewRows + 1 }) <= fewRows) return inOwnOrder(narrowest)
  }
  const ordered = sources.filter(({ order }) => order !== undefined)
  if (ordered.length === 0 || sources.length === 1) return inOwnOrder(yield* planScan(input))
  let walk = bestOf(ordered)
  const sorting = yield* cheapestOf(sources, wanted * candidatesPerRow * costs.row)
  const ofAllOf = ordered.filter(({ path, used }) => path.name === walk.path.name && used.length === walk.used.length)
  if (ofAllOf.length > 1 && sorting?.source.order === undefined)
    walk = (yield* cheapestOf(ofAllOf, comparedRowsMax * costs.row))?.source ?? walk
  if (sorting !== undefined) {
    const { cost, rows, source } = sorting
    if (rows === 0 || (source.order !== undefined && source.used.length > 0)) return inOwnOrder(source)
    // If the matches are spread evenly, the walk reads the share `taken / rows` of its source.
    const taken = Math.min(wanted, rows)
    const limit = Math.ceil(((cost + taken * costs.reread) * rows) / taken / rowCostOf(walk))
    if ((yield { source: walk, limit }) >= limit) return inOwnOrder(source)
  }
  if (walksWithoutCount(walk) || (yield { source: walk, limit: "absent" }) === 0)
    return { source: walk, method: "walk" }
  return inOwnOrder(sorting?.source ?? (yield* planScan(input)))
}
