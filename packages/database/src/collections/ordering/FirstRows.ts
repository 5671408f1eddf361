/**
 * A top-N selection: receives any number of rows in any order, and keeps the keys and sort values of the rows that sort
 * first.
 */
import { Heap } from "./Heap.ts"
import { compareBytes, detached, keptBytesMax, type Part, sizeOf } from "./order.ts"
import { compareByTerms, type Term } from "./terms.ts"

/** A position in a sort order. */
export interface Position {
  /** The sort values, one for each sort term. */
  parts: ReadonlyArray<Part>
  /** The stored key. */
  key: Uint8Array
}

export interface Kept extends Position {
  readonly rowBytes: number
  isDropped: boolean
}

export const comparePositions = (terms: ReadonlyArray<Term>, a: Position, b: Position): number =>
  compareByTerms(terms, a.parts, b.parts) || compareBytes(a.key, b.key)

export const bytesOf = ({ key, parts }: Position): number => {
  let bytes = key.length
  for (let i = 0; i < parts.length; i++) bytes += sizeOf(parts[i] as Part)
  return bytes
}

export class FirstRows {
  private readonly terms: ReadonlyArray<Term>
  private readonly wanted: number
  private readonly heap: Heap<Kept>
  /** The rows that were added since the last `detach`. Their bytes are still views of the page that they came from. */
  private recent: Array<Kept> = []
  private bytes = 0
  /**
   * The lowest row that was dropped because of the memory limit. The result is still complete if enough lower rows
   * arrive later.
   */
  private cutOff: Kept | undefined

  /** `wanted` is at least 1, and can be infinite. */
  constructor(terms: ReadonlyArray<Term>, wanted: number) {
    this.terms = terms
    this.wanted = wanted
    this.heap = new Heap((a, b) => comparePositions(terms, a, b))
  }

  get size(): number {
    return this.heap.size
  }

  /** True if a row of the result is missing, because the first `wanted` rows so far exceed `keptBytesMax`. */
  get isIncomplete(): boolean {
    return this.cutOff !== undefined && this.heap.size < this.wanted
  }

  /** Adds a row if it sorts among the first rows. The caller may reuse the `position` object afterwards. */
  add(position: Position, rowBytes: number): void {
    const { heap } = this
    const isFull = heap.size === this.wanted
    const bound = isFull ? heap.top : this.cutOff
    if (bound !== undefined && comparePositions(this.terms, position, bound) > 0) return
    const kept: Kept = { parts: position.parts.slice(), key: position.key, rowBytes, isDropped: false }
    this.recent.push(kept)
    this.bytes += bytesOf(kept)
    if (isFull) this.drop(heap.replaceTop(kept))
    else heap.push(kept)
    while (this.bytes > keptBytesMax) {
      this.cutOff = heap.pop() as Kept
      this.drop(this.cutOff)
    }
  }

  /**
   * Copies the bytes of the recently added rows, so that their page can be freed. Must be called after each page.
   * Copying at this point, and not in `add`, avoids copying rows that later rows of the same page replace.
   */
  detach(): void {
    for (const kept of this.recent) {
      if (kept.isDropped) continue
      kept.key = new Uint8Array(kept.key)
      kept.parts = kept.parts.map(detached)
    }
    this.recent = []
  }

  /**
   * Returns the kept rows in order, without the first `offset` rows. May be called only once, after all rows were
   * added.
   */
  sorted(offset: number): Promise<ReadonlyArray<Kept>> {
    return this.heap.drain(offset)
  }

  private drop(kept: Kept): void {
    kept.isDropped = true
    this.bytes -= bytesOf(kept)
  }
}
