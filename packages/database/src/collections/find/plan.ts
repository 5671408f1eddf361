/**
 * Chooses how a `find` reads its rows. The functions are pure: they yield the counts that they need, and the caller
 * answers. Each count stops where it could no longer change the choice, so planning costs little in a large table.
 */
import { isPath } from "./conditions.ts"
import { isLookup, type Source } from "./Source.ts"

/** Either the estimated rows of a source, up to `limit`, or the exact number of rows that a sparse source lacks. */
export type Count = { readonly source: Source; readonly limit: number | "absent" }
export type Planning<Result> = Generator<Count, Result, number>

export interface PlanInput {
  /** The key, and indexes that are completely filled. */
  readonly sources: ReadonlyArray<Source>
  readonly hasWhere: boolean
  readonly hasTotal: boolean
  /** False for the first plan of a transaction or a live query; see Trial.ts. */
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

/** Roughly in microseconds: a row of a scan, a row by an index, a row that a sort reads again, and a value of `anyOf`. */
const costs = { scan: 8, row: 22, reread: 14, seek: 40 }
/** Sorting this many rows costs less than looking for a better plan. */
export const fewRows = 128
/** With more ranges, a scan can be cheaper than the seeks. */
const fewSeeks = 16
/** With this many candidates for each wanted row, a walk starts without an estimate of its length. */
const candidatesPerRow = 64
const countGrowth = 8

export const rowCostOf = ({ path }: Source): number => (path.name === undefined ? costs.scan : costs.row)

/** A sparse index lacks the rows that come first in ascending order. In reverse, those can follow the walk. */
export const walksWithoutCount = ({ isSparse, order }: Source): boolean =>
  order !== undefined && (!isSparse || order.reverse)

/** How much of the wanted order a source has. Higher is better. */
export const orderRankOf = (source: Source): number => {
  if (source.order === undefined || !walksWithoutCount(source)) return 0
  return source.order.isExact ? Number.MAX_VALUE : source.order.columns.length
}

/** Higher is better. It is a guess from the number of fields. */
const rankOf = (source: Source): ReadonlyArray<number> => [
  isLookup(source) ? 1 / source.seeks : 0,
  source.used.length,
  source.prefix.length,
  -source.residual.length,
  orderRankOf(source)
]

/** Of equal sources it takes the first, which is that of the key. */
const bestOf = (sources: ReadonlyArray<Source>): Source =>
  sources.reduce((best, source) => {
    const [own, other] = [rankOf(source), rankOf(best)]
    const at = own.findIndex((rank, i) => rank !== other[i])
    return at >= 0 && own[at]! > other[at]! ? source : best
  })

/** The best source, if no other can have fewer rows. */
export const narrowestOf = (sources: ReadonlyArray<Source>): Source | undefined => {
  const best = bestOf(sources)
  const isNarrowest = isLookup(best) || sources.every(({ used }) => used.every((field) => best.used.includes(field)))
  return isNarrowest && best.seeks <= fewSeeks ? best : undefined
}

/** The source that is cheapest to read completely. Undefined if each costs `costMax` or more. */
export function* cheapestOf(sources: ReadonlyArray<Source>, costMax: number): Planning<Estimate | undefined> {
  // The indexes come first, because a small one shortens the count of the table.
  const candidates = sources.filter(({ path, used }) => used.length > 0 || path.name === undefined).reverse()
  for (let bound = countGrowth * fewRows * costs.row; ; bound *= countGrowth) {
    // Counting once is cheaper than in rounds if the end is near.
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

/** A list of whole keys and an index on paths are counted by reading their rows. */
const countsWithoutRows = (source: Source): boolean =>
  source.path.name === undefined ? !isLookup(source) : !source.path.fields.some(isPath)

/** A source that has exactly the matching rows, unless counting it costs more than reading another. */
function* coveringOf({ hasWhere, mayCount, sources }: PlanInput): Planning<Source | undefined> {
  if (hasWhere) return undefined
  const covering = sources.filter(({ isSparse, residual }) => residual.length === 0 && !isSparse)
  const withFewSeeks = covering.find(({ seeks }) => seeks <= fewSeeks)
  if (withFewSeeks !== undefined) return withFewSeeks
  const counted = covering.find(countsWithoutRows)
  if (counted === undefined) return undefined
  if (!mayCount) return covering.includes(bestOf(sources)) ? counted : undefined
  // Only the seeks have a price: for each entry that is counted, any other source reads at least one row.
  const others = sources.filter((source) => source !== counted)
  return (yield* cheapestOf(others, counted.seeks * costs.seek)) === undefined ? counted : undefined
}

export function* planTotal(input: PlanInput): Planning<Source> {
  return (yield* coveringOf(input)) ?? (yield* planScan(input))
}

/**
 * The input with which a transaction or a live query can replace its first source. It lacks the whole table and whole
 * indexes, which would conflict with every write. Undefined if no source serves a condition that `first` has to test.
 */
export const secondInputOf = (input: PlanInput, first: Source): PlanInput | undefined => {
  const mayBeNarrower = (source: Source): boolean =>
    source !== first && first.residual.some(({ field }) => source.used.includes(field))
  if (isLookup(first) && first.seeks <= fewRows) return undefined
  if (!input.sources.some(mayBeNarrower)) return undefined
  return { ...input, mayCount: true, sources: input.sources.filter(({ used }) => used.length > 0) }
}

/** Plans with only the unread rows of `begun`, so that a source is not left just before its end. */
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

/** `wanted` includes the rows that `offset` skips, and can be infinite. */
export function* planPage(input: PlanInput, wanted: number): Planning<Plan> {
  const { hasTotal, mayCount, sources } = input
  // The total has to read all rows, and the same pass finds the page.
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
  const walk = bestOf(ordered)
  const sorting = yield* cheapestOf(sources, wanted * candidatesPerRow * costs.row)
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
