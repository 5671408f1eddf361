/**
 * Lets a scan read several regions at once while they have few entries. One after the other, each would cost a request to the
 * scheduler and one to a store. A scan that finds full pages reads one region at a time.
 */
import type { PairPage } from "@reefkv/wire/internal"
import { Effect, Fiber, Option } from "effect"
import { nonEmpty } from "../contract/arguments.ts"
import type { KvError } from "../contract/KvError.ts"
import type { Range } from "../contract/keys.ts"
import type { Locator } from "../routing/Locator.ts"

/** Sparse pages in a row before the first read ahead. */
const sparsePagesMin = 3
const regionsMax = 64
/** A region that the caller may never reach must not hold back the entries before it for longer. */
const patienceMs = 250

export interface ScanPage<Entries = PairPage> {
  readonly entries: Entries
  /** What is left of the range. */
  readonly rest: Range | undefined
  /** The store has ended the page because of its bytes. */
  readonly isFull?: boolean
}
type ReadPage<Entries> = (range: Range, limit: number) => Effect.Effect<ScanPage<Entries>, KvError>

interface List<Self> {
  readonly length: number
  concat(...others: Array<Self>): Self
}

/** For one scan. */
export class ReadAhead<Entries extends List<Entries>> {
  private readonly locator: Pick<Locator, "boundsIn">
  private readonly reverse: boolean
  private readonly read: ReadPage<Entries>
  private sparsePages = 0

  /** `read` reads from the first region of a range; in reverse, from the last one. */
  constructor(locator: Pick<Locator, "boundsIn">, reverse: boolean, read: ReadPage<Entries>) {
    this.locator = locator
    this.reverse = reverse
    this.read = read
  }

  /** At most `limit` entries. */
  page(range: Range, limit: number): Effect.Effect<ScanPage<Entries>, KvError> {
    const count = Math.min(regionsMax, 2 ** (this.sparsePages - sparsePagesMin + 1))
    const page =
      count < 2
        ? this.read(range, limit)
        : Effect.flatMap(this.locator.boundsIn(range, count, this.reverse), (bounds) =>
            bounds.length < 2 ? this.read(range, limit) : this.readParts(range, bounds, limit)
          )
    return Effect.map(page, (found) => {
      if (found.isFull !== true && found.entries.length < limit / 4) this.sparsePages++
      else if (count < 2) this.sparsePages = 0
      return found
    })
  }

  /** The bounds are only hints: a part that ends before its bound is the last one that counts. */
  private readParts(
    range: Range,
    bounds: ReadonlyArray<Uint8Array>,
    limit: number
  ): Effect.Effect<ScanPage<Entries>, KvError> {
    const { read, reverse } = this
    const restFrom = (bound: Uint8Array) => (reverse ? nonEmpty(range.start, bound) : nonEmpty(bound, range.end))
    const parts = bounds.map((bound, i) =>
      reverse ? { start: bound, end: bounds[i - 1] ?? range.end } : { start: bounds[i - 1] ?? range.start, end: bound }
    )
    return Effect.gen({ self: this }, function* () {
      const share = Math.ceil(limit / parts.length)
      const fibers = yield* Effect.forEach(parts, (part) => Effect.forkScoped(read(part, share)))
      const taken: Array<Entries> = []
      let count = 0
      let rest: Range | undefined = range
      for (const [i, fiber] of fibers.entries()) {
        const joined = Fiber.join(fiber)
        // The scan meets the cause of a failure again when it reaches that part.
        const page =
          count === 0
            ? yield* joined
            : Option.getOrUndefined(Option.flatten(yield* Effect.option(Effect.timeoutOption(joined, patienceMs))))
        const isTaken = page !== undefined && count + page.entries.length <= limit
        if (isTaken) {
          taken.push(page.entries)
          count += page.entries.length
        }
        if (isTaken && page.rest === undefined) {
          rest = restFrom(bounds[i]!)
          if (count < limit) continue
        } else if (isTaken) rest = restFrom(reverse ? page.rest!.end : page.rest!.start)
        this.sparsePages = 0
        break
      }
      // The first part is always taken.
      return { entries: taken[0]!.concat(...taken.slice(1)), rest }
    }).pipe(Effect.scoped)
  }
}
