/**
 * Lets a scan read several regions concurrently while they have few entries. Read sequentially, each of them would cost
 * a round trip to the scheduler and another to a store. A scan that finds full pages reads one region at a time.
 */
import type { PairPage } from "@reefkv/wire"
import { Effect, Fiber, Option } from "effect"
import { nonEmpty } from "../contract/arguments.ts"
import type { KvError } from "../contract/KvError.ts"
import type { Range } from "../contract/keys.ts"
import type { Locator } from "../routing/Locator.ts"

/** The number of consecutive sparse pages after which the scan starts to read ahead. */
const sparsePagesMin = 3
const regionsMax = 64
/**
 * How long the entries that were already found wait for a later region. The wait is short because the caller may never
 * need that region.
 */
const patienceMs = 250

export interface ScanPage<Entries = PairPage> {
  readonly entries: Entries
  /** The part of the range that remains to be read after this page. */
  readonly rest: Range | undefined
  /** True if the store ended the page because it reached the size limit in bytes. */
  readonly isFull?: boolean
}
type ReadPage<Entries> = (range: Range, limit: number) => Effect.Effect<ScanPage<Entries>, KvError>

interface List<Self> {
  readonly length: number
  concat(...others: Array<Self>): Self
}

/** The read-ahead state of one scan. */
export class ReadAhead<Entries extends List<Entries>> {
  private readonly locator: Pick<Locator, "boundsIn">
  private readonly reverse: boolean
  private readonly read: ReadPage<Entries>
  private sparsePages = 0

  /** `read` reads one page from the first region of a range, or from its last region in a reverse scan. */
  constructor(locator: Pick<Locator, "boundsIn">, reverse: boolean, read: ReadPage<Entries>) {
    this.locator = locator
    this.reverse = reverse
    this.read = read
  }

  /** Reads the next page of the range, with at most `limit` entries. */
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

  /**
   * Reads the parts between `bounds` concurrently, and joins them into one page. The bounds are only hints. If the page
   * of a part ends before that part's bound, the results of all later parts are discarded.
   */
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
        // Ignore the failure of a later part. The scan gets the error again when it reaches that part.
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
      // `taken` is never empty, because the first part is always included.
      return { entries: taken[0]!.concat(...taken.slice(1)), rest }
    }).pipe(Effect.scoped)
  }
}
