/** Walks over raw entries: a scan that collects live pairs, a checksum that adds them up. */
import type { ReadView } from "@reefkv/engine"
import { RowCursor, scanWithCursor } from "@reefkv/engine/internal"
import { isExpired, type KeyRange, nextKey, type RawChecksum } from "@reefkv/wire"
import { decodedLength, KeyForm, PAIR_BYTES, type PairWriter, rawExpiry, rawValueEnd } from "@reefkv/wire/internal"
import { PageFill } from "../region/PageFill.ts"
import type { ReplyBudget } from "../region/ReplyBudget.ts"
import type { Refused, Walk } from "../region/Walk.ts"
import type { StorageConfig } from "../StorageConfig.ts"
import { type DataFamily, usualFamily } from "./checks.ts"
import { fromStoredKey } from "./entries.ts"

/** The part common to all walks: position, slices, and what is alive. */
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

  /** A live entry in walking order, whose user value ends at `valueEnd`. Returns false to stop the walk. */
  protected abstract take(row: RowCursor, valueEnd: number): boolean

  /** How many more live entries the walk can use. */
  protected get wanted(): number {
    return Number.POSITIVE_INFINITY
  }

  /** The step must end, although it may read more entries. */
  protected get isSliceFull(): boolean {
    return false
  }

  step(view: ReadView, entries: number): number {
    let seen = 0
    // An engine reads ahead up to the limit. So the first scan is short, and each one after expired entries is twice as long.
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
        // Expiries and flags stand behind the value: without them only V1 knows what is alive.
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
    // Nothing lies before the empty key, and as an end it would stand for no end at all.
    this.over = stopped || (seen < entries && !this.isSliceFull) || (this.reverse && last?.length === 0)
    if (last !== undefined) {
      if (this.reverse) this.end = last
      else this.start = nextKey(last)
    }
    return seen
  }
}

/**
 * Collects at most `limit` live pairs. A client takes fewer pairs than its limit as the end of the region, so nothing but
 * `limit` and the client's own `PageLimit` may cut the result short: where a bound of ours would, the walk is refused instead.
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

  /** After `scanPairsMax` pairs, one more entry shows whether the range holds more. */
  protected override get wanted(): number {
    return Math.max(1, this.left)
  }

  protected override get isSliceFull(): boolean {
    return this.budget.isSliceFull
  }

  override step(view: ReadView, entries: number): number {
    const seen = super.step(view, entries)
    // The engine may overwrite the values before the next step.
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

/** Adds up live pairs. */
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
