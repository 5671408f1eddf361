/** Keeps the keys and sort values of the first rows in a sort order, of any number of rows that arrive in another order. */
import { Heap } from "./Heap.ts"
import { compareBytes, detached, keptBytesMax, type Part, sizeOf } from "./order.ts"
import { compareByTerms, type Term } from "./terms.ts"

/** A place in a sort order. */
export interface Position {
  /** One for each term. */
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
  /** The rows that were added since `detach`. They still refer to the page that they came from. */
  private recent: Array<Kept> = []
  private bytes = 0
  /** The first row that was dropped for lack of memory. Smaller rows can still push it out of the answer. */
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

  /** True if the wanted rows of those that have arrived exceed `keptBytesMax`. */
  get isIncomplete(): boolean {
    return this.cutOff !== undefined && this.heap.size < this.wanted
  }

  /** The caller may reuse `position`. */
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

  /** Call it after each page. Copying only then saves the copies of the rows that later ones of the page have replaced. */
  detach(): void {
    for (const kept of this.recent) {
      if (kept.isDropped) continue
      kept.key = new Uint8Array(kept.key)
      kept.parts = kept.parts.map(detached)
    }
    this.recent = []
  }

  /** Call it once, at the end. */
  sorted(offset: number): Promise<ReadonlyArray<Kept>> {
    return this.heap.drain(offset)
  }

  private drop(kept: Kept): void {
    kept.isDropped = true
    this.bytes -= bytesOf(kept)
  }
}
