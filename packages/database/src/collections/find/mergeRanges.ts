/** Merges the rows of several ranges, each of which is in the query's order. */
import { comparePositions, type Position } from "../ordering/FirstRows.ts"
import type { Term } from "../ordering/terms.ts"
import type { Listed, Pages } from "../queries/Query.ts"
import { positionOf } from "./Positions.ts"

type Placed = Listed & Position

interface Input {
  readonly pages: AsyncIterator<ReadonlyArray<Listed>>
  /** The rows that have been read, but not yet merged. After `fill`, it is empty only if the range has ended. */
  ahead: Array<Placed>
}

const fill = async (terms: ReadonlyArray<Term>, input: Input): Promise<void> => {
  while (input.ahead.length === 0) {
    const page = await input.pages.next()
    if (page.done === true) return
    input.ahead = page.value.map((listed) => {
      const { parts } = positionOf(terms, listed)
      return { key: listed.key, row: listed.row, sortKey: undefined, sortValues: parts, parts }
    })
  }
}

/**
 * Yields a row only when no unread row can precede it, and reads on only in the ranges whose rows are used up. A row that
 * is in several ranges of an array has the same position in each, and is yielded once.
 */
export async function* mergeRanges(terms: ReadonlyArray<Term>, ranges: ReadonlyArray<Pages<Listed>>): Pages<Listed> {
  const compare = (a: Position, b: Position): number => comparePositions(terms, a, b)
  let inputs = ranges.map((range): Input => ({ pages: range[Symbol.asyncIterator](), ahead: [] }))
  try {
    while (true) {
      // Wait for all reads even if one fails, so that none outlives the view.
      for (const result of await Promise.allSettled(inputs.map((input) => fill(terms, input))))
        if (result.status === "rejected") throw result.reason
      inputs = inputs.filter(({ ahead }) => ahead.length > 0)
      if (inputs.length === 0) return
      const horizon = inputs.map(({ ahead }) => ahead.at(-1)!).reduce((a, b) => (compare(a, b) <= 0 ? a : b))
      const rows = inputs
        .flatMap(({ ahead }) => ahead.splice(0, ahead.findLastIndex((row) => compare(row, horizon) <= 0) + 1))
        .sort(compare)
      yield rows.filter((row, at) => at === 0 || compare(row, rows[at - 1]!) !== 0)
    }
  } finally {
    await Promise.all(inputs.map(({ pages }) => pages.return?.()))
  }
}
