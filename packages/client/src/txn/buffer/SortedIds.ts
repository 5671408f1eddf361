/** A set of strings in order. It is divided into chunks, so that an insert moves few entries however many there are. */
import { firstNotBelow } from "@reefkv/wire"

const chunkMax = 512

export class SortedIds {
  /** The sorted strings, divided into chunks. No chunk is empty. */
  private readonly chunks: Array<Array<string>> = []

  /** The ids must be distinct. */
  constructor(ids: Array<string> = []) {
    ids.sort()
    for (let at = 0; at < ids.length; at += chunkMax) this.chunks.push(ids.slice(at, at + chunkMax))
  }

  add(id: string): void {
    const index = this.chunkOf(id)
    const chunk = this.chunks[index]
    if (chunk === undefined) {
      this.chunks.push([id])
      return
    }
    const at = insertionPointOf(chunk, id)
    if (chunk[at] !== id) chunk.splice(at, 0, id)
    if (chunk.length > chunkMax) this.chunks.splice(index + 1, 0, chunk.splice(chunkMax / 2))
  }

  delete(id: string): void {
    const index = this.chunkOf(id)
    const chunk = this.chunks[index] ?? []
    const at = insertionPointOf(chunk, id)
    if (chunk[at] !== id) return
    chunk.splice(at, 1)
    if (chunk.length === 0) this.chunks.splice(index, 1)
  }

  /**
   * Returns the first `limit` ids in `[start, end)` that `isWanted` accepts. With `reverse`, it returns the last such
   * ids, in descending order.
   */
  between(
    start: string,
    end: string,
    limit: number,
    reverse = false,
    isWanted?: (id: string) => boolean
  ): Array<string> {
    const found: Array<string> = []
    const bound = reverse ? end : start
    const first = this.chunkOf(bound)
    const step = reverse ? -1 : 1
    for (let index = first; index >= 0 && index < this.chunks.length; index += step) {
      const chunk = this.chunks[index] as Array<string>
      const point = index === first ? insertionPointOf(chunk, bound) : reverse ? chunk.length : 0
      for (let at = reverse ? point - 1 : point; at >= 0 && at < chunk.length; at += step) {
        const id = chunk[at] as string
        if (id < start || id >= end || found.length >= limit) return found
        if (isWanted === undefined || isWanted(id)) found.push(id)
      }
    }
    return found
  }

  /**
   * Returns the index of the first chunk whose last id is at least `id`. If there is none, it returns the index of the
   * last chunk.
   */
  private chunkOf(id: string): number {
    const { chunks } = this
    return firstNotBelow(Math.max(0, chunks.length - 1), (at) => (chunks[at]?.at(-1) as string) < id)
  }
}

/** Returns the index of the first element that is at least `id`. */
const insertionPointOf = (sorted: ReadonlyArray<string>, id: string): number =>
  firstNotBelow(sorted.length, (at) => (sorted[at] as string) < id)
