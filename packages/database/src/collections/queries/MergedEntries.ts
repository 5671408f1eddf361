/**
 * Merges the index entries of several values into the order of their row keys. A few entries are read ahead for each
 * value.
 */
import { equalBytes } from "@reefkv/wire"
import { smallReadMax } from "../../store/read.ts"

/** The most requests that are open at the same time. */
export const requestsMax = 64

export interface Candidate {
  /** The key of the row. */
  readonly packed: Uint8Array
}

/** Reads about `size` further entries of one value. Unless `isLast` is true, the result has at least one entry. */
export type ReadMore = (size: number) => Promise<{ readonly found: ReadonlyArray<Candidate>; readonly isLast: boolean }>

interface Source {
  readonly readMore: ReadMore
  ahead: Array<Candidate>
  size: number
  isOver: boolean
}

export class MergedEntries {
  private sources: Array<Source>
  private readonly order: (a: Candidate, b: Candidate) => number

  /** `wanted` is how many rows the caller will probably need. */
  constructor(reads: ReadonlyArray<ReadMore>, wanted: number, reverse: boolean) {
    const size = Math.min(smallReadMax, Math.ceil(wanted / reads.length) + 1)
    this.sources = reads.map((readMore) => ({ readMore, ahead: [], size, isOver: false }))
    this.order = (a, b) => (reverse ? -1 : 1) * Buffer.compare(a.packed, b.packed)
  }

  /** Returns the next row keys, without duplicates. Returns an empty array at the end. */
  async next(): Promise<Array<Uint8Array>> {
    const empty = this.sources.filter(({ ahead, isOver }) => ahead.length === 0 && !isOver)
    while (empty.length > 0) await Promise.all(empty.splice(0, requestsMax).map(fill))
    this.sources = this.sources.filter(({ ahead }) => ahead.length > 0)
    // Entries up to the horizon can be returned, because no unread entry sorts before the horizon.
    let horizon: Candidate | undefined
    for (const { ahead, isOver } of this.sources) {
      const last = isOver ? undefined : ahead.at(-1)
      if (last !== undefined && (horizon === undefined || this.order(last, horizon) < 0)) horizon = last
    }
    const sure = this.sources.flatMap(({ ahead }) => {
      const beyond = horizon === undefined ? -1 : ahead.findIndex((one) => this.order(one, horizon) > 0)
      return ahead.splice(0, beyond < 0 ? ahead.length : beyond)
    })
    const keys = sure.sort(this.order).map(({ packed }) => packed)
    return keys.filter((packed, i) => i === 0 || !equalBytes(packed, keys[i - 1]!))
  }
}

const fill = async (source: Source): Promise<void> => {
  const { found, isLast } = await source.readMore(source.size)
  source.ahead = [...found]
  source.isOver = isLast
  source.size = Math.min(smallReadMax, 2 * source.size)
}
