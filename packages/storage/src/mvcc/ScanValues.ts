/**
 * Fetches the long values of a scan, which are in the `default` column family. It queues their keys as offsets into the
 * scanned rows, and reads them in batches.
 */
import { type ReadView, RowCursor, scanWithCursor, versionBytes } from "@reefkv/engine"
import { copyInto, LastView, newBytes, timestampOf } from "@reefkv/wire"
import { missingValue } from "./MvccReader.ts"
import { putStartTs } from "./WriteRecord.ts"

/**
 * The size of the first batch. The sizes of values are only known after reading, so each later batch is sized by the
 * previous one.
 */
export const firstValues = 32
const valuesMax = 128
const valueBytesMax = 2 ** 20
/**
 * Values are fetched with a range scan only while their average size is at most this, because the scan reads old
 * versions too.
 */
const rangeValueBytesMax = 2_048

/**
 * Returns the size of the next batch. The previous batch had the limit `before`, and found `count` values with `bytes`
 * bytes in total.
 */
export const valuesAtOnce = (before: number, count: number, bytes: number): number =>
  Math.min(valuesMax, before * 4, Math.ceil((valueBytesMax * count) / bytes))

/** Receives the pair index that was passed to `add`, and a cursor at the value. Returns false to stop reading. */
export type TakeValue = (pair: number, row: RowCursor) => boolean

// The layout of the entries of `numbers` for one queued value.
const pairAt = 0
const keyStartAt = 1
const keyLengthAt = 2
const recordStartAt = 3
const numbersPerValue = 4

const startTs = new Uint8Array(versionBytes)

export class ScanValues {
  /**
   * Two buffers for each queued value: the buffer that contains its key, and the buffer that contains its write record.
   */
  private sources: Array<Uint8Array> = []
  /** The offsets of the queued values. All batches reuse this array, so that it grows only once. */
  private readonly numbers: Array<number> = []
  private atOnce = firstValues
  private readonly reverse: boolean
  /** True as long as at least half of the rows in each range scan were needed. */
  private isDense = true
  private hasShortValues = false
  private readonly ownWords = new LastView()
  private readonly rowWords = new LastView()

  /** The keys must be added in the order of the scan. */
  constructor(reverse: boolean) {
    this.reverse = reverse
  }

  /**
   * Queues the value of the put at the cursor. The cursor's bytes must stay unchanged until `read`. Returns true if the
   * batch is full.
   */
  add(pair: number, put: RowCursor): boolean {
    const { numbers } = this
    const at = (this.sources.length >> 1) * numbersPerValue
    numbers[at + pairAt] = pair
    numbers[at + keyStartAt] = put.keyStart
    numbers[at + keyLengthAt] = put.keyEnd - put.keyStart - versionBytes
    numbers[at + recordStartAt] = put.valueStart
    return this.sources.push(put.keys, put.values) >= 2 * this.atOnce
  }

  /**
   * Reads the queued values, and passes them to `take` in order. Returns false if `take` has stopped. Throws
   * EngineError.
   */
  read(view: ReadView, take: TakeValue): boolean {
    const count = this.sources.length / 2
    if (count === 0) return true
    let taken = 0
    let bytes = 1
    let goesOn = true
    const takeNext = (row: RowCursor): boolean => {
      bytes += row.valueEnd - row.valueStart
      goesOn = take(this.numbers[taken++ * numbersPerValue + pairAt]!, row)
      return goesOn
    }
    if (this.isDense && this.hasShortValues) {
      // Try a range scan first, because it takes half as long per row as a seek.
      const [lowest, highest] = this.reverse ? [count - 1, 0] : [0, count - 1]
      const range = { start: this.keyOf(lowest), end: this.keyOf(highest, 1), limit: count, reverse: this.reverse }
      let rangeBytes = 0
      scanWithCursor(view, "default", range, (row) => {
        rangeBytes += row.valueEnd - row.valueStart
        return (!this.isAt(taken, row) || takeNext(row)) && rangeBytes < valueBytesMax
      })
      this.isDense = taken * 2 >= count
    }
    if (goesOn && taken < count) this.seek(view, taken, count, takeNext)
    this.sources = []
    this.atOnce = valuesAtOnce(this.atOnce, count, bytes)
    this.hasShortValues = bytes <= rangeValueBytesMax * count
    return goesOn
  }

  private seek(view: ReadView, from: number, to: number, takeNext: (row: RowCursor) => boolean): void {
    const keys: Array<Uint8Array> = []
    for (let i = from; i < to; i++) keys.push(this.keyOf(i))
    const values = view.getMany("default", keys)
    const row = new RowCursor()
    for (let i = 0; i < keys.length; i++) {
      const value = values[i]
      if (value === undefined) throw missingValue(keys[i]!.subarray(0, -versionBytes), timestampOf(keys[i]!))
      row.setValue(value)
      if (!takeNext(row)) return
    }
  }

  /** Returns the key of queued value `i` in the `default` column family, followed by `suffixBytes` zeros. */
  private keyOf(i: number, suffixBytes = 0): Uint8Array {
    const { numbers, sources } = this
    const length = numbers[i * numbersPerValue + keyLengthAt]!
    const key = newBytes(length + versionBytes + suffixBytes)
    copyInto(sources[2 * i]!, numbers[i * numbersPerValue + keyStartAt]!, length, key, 0)
    putStartTs(sources[2 * i + 1]!, numbers[i * numbersPerValue + recordStartAt]!, key, length)
    return key
  }

  /** Returns true if the cursor is at the row of queued value `i`. */
  private isAt(i: number, { keyEnd, keyStart, keys }: RowCursor): boolean {
    const { numbers, sources } = this
    const length = numbers[i * numbersPerValue + keyLengthAt]!
    if (keyEnd - keyStart !== length + versionBytes) return false
    const own = sources[2 * i]!
    const start = numbers[i * numbersPerValue + keyStartAt]!
    let left = length
    const ownWords = this.ownWords.of(own)
    const words = ownWords && this.rowWords.of(keys)
    if (ownWords !== undefined && words !== undefined) {
      for (; left >= 4; left -= 4)
        if (words.getInt32(keyStart + left - 4, true) !== ownWords.getInt32(start + left - 4, true)) return false
    }
    for (let at = left - 1; at >= 0; at--) if (keys[keyStart + at] !== own[start + at]) return false
    putStartTs(sources[2 * i + 1]!, numbers[i * numbersPerValue + recordStartAt]!, startTs, 0)
    for (let at = 0; at < versionBytes; at++) if (keys[keyStart + length + at] !== startTs[at]) return false
    return true
  }
}
