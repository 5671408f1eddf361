/** Walks over raw entries. PairWalk collects the live pairs for a scan, and ChecksumWalk computes their checksum. */
import type { ReadView } from "@reefkv/engine"
import { RowCursor, scanWithCursor } from "@reefkv/engine"
import {
  decodedLength,
  isExpired,
  KeyForm,
  type KeyRange,
  nextKey,
  PAIR_BYTES,
  type PairWriter,
  type RawChecksum,
  rawExpiry,
  rawValueEnd
} from "@reefkv/wire"
import type { StorageConfig } from "../command/StorageConfig.ts"
import { PageFill } from "../region/PageFill.ts"
import type { ReplyBudget } from "../region/ReplyBudget.ts"
import type { Refused, Walk } from "../region/Walk.ts"
import { type DataFamily, usualFamily } from "./checks.ts"
import { fromStoredKey } from "./entries.ts"

/** The base class of the raw walks. It tracks the position, divides the work into slices, and skips expired entries. */
abstract class RangeWalk implements Walk {
  over = false
  refusal: Refused | undefined
  protected readonly config: StorageConfig
  private readonly cf: DataFamily
  private readonly nowSeconds: number
  private readonly reverse: boolean
  private readonly keyOnly: boolean
  private start: Uint8Array
  private end: Uint8Array

  constructor(
    config: StorageConfig,
    nowSeconds: number,
    cf: DataFamily,
    range: KeyRange,
    options: { readonly reverse: boolean; readonly keyOnly: boolean }
  ) {
    this.config = config
    this.nowSeconds = nowSeconds
    this.cf = cf
    this.start = range.start
    this.end = range.end
    this.reverse = options.reverse
    this.keyOnly = options.keyOnly
  }

  /** Receives each live entry in scan order. The user's value ends at `valueEnd`. Returns false to stop the walk. */
  protected abstract take(row: RowCursor, valueEnd: number): boolean

  /** How many more live entries the walk can use. */
  protected get wanted(): number {
    return Number.POSITIVE_INFINITY
  }

  /** True if the current step must end even though it has not read all the entries that it may. */
  protected get isSliceFull(): boolean {
    return false
  }

  step(view: ReadView, entries: number): number {
    let seen = 0
    // An engine reads ahead up to the scan's limit, so ask only for the entries that are wanted. If expired entries
    // make another scan necessary, it is about twice as long.
    while (!this.over && seen < entries && !this.isSliceFull)
      seen += this.scan(view, Math.min(entries - seen, this.wanted + seen))
    return seen
  }

  private scan(view: ReadView, entries: number): number {
    let seen = 0
    let stopped = false
    const at = new RowCursor()
    const api = this.config.apiVersion
    scanWithCursor(
      view,
      this.cf,
      {
        start: this.start,
        end: this.end,
        limit: entries,
        reverse: this.reverse,
        // Only V1 can skip the values. In other versions, the expiry time and the flags are stored at the end of the
        // value.
        keyOnly: this.keyOnly && api === "V1"
      },
      (row) => {
        seen++
        at.takeKey(row)
        const valueEnd = rawValueEnd(api, row.values, row.valueStart, row.valueEnd)
        if (isExpired(rawExpiry(row.values, valueEnd, row.valueEnd), this.nowSeconds)) return true
        stopped = !this.take(row, this.keyOnly ? row.valueStart : valueEnd)
        return !stopped && !this.isSliceFull
      }
    )
    const last = seen === 0 ? undefined : at.key()
    // A reverse walk is over at the empty key. No key precedes it, and as an end bound it would mean unbounded.
    this.over = stopped || (seen < entries && !this.isSliceFull) || (this.reverse && last?.length === 0)
    if (last !== undefined) {
      if (this.reverse) this.end = last
      else this.start = nextKey(last)
    }
    return seen
  }
}

/**
 * Collects at most `limit` live pairs. A client treats a result with fewer pairs as the end of the region, so only
 * `limit` and the client's own `PageLimit` may truncate it. If one of the store's limits is exceeded, the walk is
 * refused instead.
 */
export class PairWalk extends RangeWalk {
  private readonly pairs: PairWriter
  private readonly budget: ReplyBudget
  private readonly fill: PageFill
  private readonly limit: number
  private left: number

  constructor(
    config: StorageConfig,
    nowSeconds: number,
    cf: DataFamily,
    range: KeyRange,
    options: { readonly reverse: boolean; readonly keyOnly: boolean; readonly limit: number },
    budget: ReplyBudget,
    pairs: PairWriter,
    fill: PageFill = new PageFill()
  ) {
    super(config, nowSeconds, cf, range, options)
    this.limit = options.limit
    this.left = Math.min(options.limit, config.scanPairsMax)
    this.budget = budget
    this.pairs = pairs
    this.fill = fill
    this.over = options.limit === 0
  }

  /**
   * At least one entry is always wanted, because after `scanPairsMax` pairs one more entry shows whether the range has
   * more.
   */
  protected override get wanted(): number {
    return Math.max(1, this.left)
  }

  protected override get isSliceFull(): boolean {
    return this.budget.isSliceFull
  }

  override step(view: ReadView, entries: number): number {
    const seen = super.step(view, entries)
    // Copy the values, because the engine may overwrite its buffers before the next step.
    if (this.refusal === undefined) this.pairs.copyPending()
    return this.budget.endSlice() ? entries : seen
  }

  protected take({ keyEnd, keyStart, keys, valueStart, values }: RowCursor, valueEnd: number): boolean {
    if (this.left === 0) {
      this.refusal = {
        refused: `a limit of ${this.limit} pairs is over ${this.config.scanPairsMax} and the range holds more; ask for fewer and go on from the last key`
      }
      return false
    }
    const form = this.config.apiVersion === "V2" ? KeyForm.memcomparable : KeyForm.plain
    const keyLength = form === KeyForm.plain ? keyEnd - keyStart : decodedLength(keys, keyStart, keyEnd)
    const bytes = PAIR_BYTES + keyLength + valueEnd - valueStart
    if (!this.budget.takeBytes(bytes)) {
      this.refusal = this.budget.refusal
      return false
    }
    this.pairs.setValue(this.pairs.addKey(form, keys, keyStart, keyLength), values, valueStart, valueEnd)
    this.pairs.copyIfLarge()
    this.left--
    this.fill.add(bytes)
    return !this.fill.isFull && (this.left > 0 || this.limit > this.config.scanPairsMax)
  }
}

/** Adds each live pair to a checksum. */
export class ChecksumWalk extends RangeWalk {
  private readonly sum: RawChecksum

  constructor(config: StorageConfig, nowSeconds: number, range: KeyRange, sum: RawChecksum) {
    super(config, nowSeconds, usualFamily(config.apiVersion), range, { reverse: false, keyOnly: false })
    this.sum = sum
  }

  protected take(row: RowCursor, valueEnd: number): boolean {
    this.sum.add(fromStoredKey(this.config.apiVersion, row.key()), row.values.subarray(row.valueStart, valueEnd))
    return true
  }
}
