/**
 * Builds one page of a scan, as the encoded pairs of its reply. Each byte is taken from the reply's budget before it is
 * allocated.
 */

import type { RowCursor } from "@reefkv/engine"
import { type ReadView, versionBytes } from "@reefkv/engine"
import {
  decodedLength,
  type EncodedList,
  KeyForm,
  type kvrpcpb,
  PAIR_BYTES,
  PairsField,
  PairWriter,
  pairBytes
} from "@reefkv/wire"
import { PageFill } from "../region/PageFill.ts"
import type { ReplyBudget } from "../region/ReplyBudget.ts"
import type { Refused } from "../region/Walk.ts"
import { ScanValues, type TakeValue } from "./ScanValues.ts"
import { findShortValue, type ValueSpan } from "./WriteRecord.ts"

/** Each method that returns a boolean returns false once the reply is too large, or its page is full. */
export class ReplyPairs {
  refusal: Refused | undefined
  readonly fill: PageFill
  readonly budget: ReplyBudget
  private readonly page: PairWriter
  private readonly longValues: ScanValues
  /** Reused for each row. */
  private readonly span: ValueSpan = { start: 0, end: 0 }

  constructor(
    budget: ReplyBudget,
    direction: "forward" | "reverse" = "forward",
    field: PairsField = PairsField.scan,
    limit?: kvrpcpb.PageLimit
  ) {
    this.fill = new PageFill(limit)
    this.budget = budget
    this.page = new PairWriter(field)
    this.longValues = new ScanValues(direction === "reverse")
  }

  get count(): number {
    return this.page.count
  }
  get hasErrors(): boolean {
    return this.page.hasErrors
  }

  /** Returns the encoded pairs. They are complete only after `endStep`. */
  list(): EncodedList<kvrpcpb.KvPair> {
    return this.page.list()
  }
  /** The pairs as decoded objects, for checks and tests. */
  get pairs(): Array<kvrpcpb.KvPair> {
    return this.list().decode()
  }

  add(pair: kvrpcpb.KvPair): boolean {
    if (!this.take(pairBytes(pair))) return false
    this.page.add(pair)
    return !this.fill.isFull
  }

  /** Adds the key of a row of the write family, without a value. Throws WireError. */
  addKey(row: RowCursor): boolean {
    return this.beginPair(row) && !this.fill.isFull
  }

  /** Adds the key of a put in the write family, and the value that it wrote. Throws EngineError or WireError. */
  addPut(view: ReadView, put: RowCursor): boolean {
    if (!this.beginPair(put)) return false
    const pair = this.page.count - 1
    if (findShortValue(put, this.span)) {
      const { end, start } = this.span
      if (!this.take(end - start)) return false
      this.page.setValue(pair, put.values, start, end)
    } else if (this.longValues.add(pair, put)) {
      if (!this.longValues.read(view, this.takeValue)) return false
      this.page.copyIfLarge()
    }
    return !this.fill.isFull
  }

  /** Reads the values that the pairs still lack. Throws EngineError. */
  readValues(view: ReadView): boolean {
    if (this.refusal === undefined) this.longValues.read(view, this.takeValue)
    if (this.refusal !== undefined) return false
    this.page.copyIfLarge()
    return !this.fill.isFull
  }

  /** Copies the rows out of the engine's buffers. Call this before the view changes. Throws EngineError. */
  endStep(view: ReadView): boolean {
    const hasRoom = this.readValues(view)
    if (this.refusal !== undefined) return false
    this.page.copyPending()
    return hasRoom
  }

  private beginPair({ keyEnd, keyStart, keys }: RowCursor): boolean {
    const length = decodedLength(keys, keyStart, keyEnd - versionBytes)
    if (!this.take(PAIR_BYTES + length)) return false
    this.page.addKey(KeyForm.memcomparable, keys, keyStart, length)
    return true
  }

  private readonly takeValue: TakeValue = (pair, { valueEnd, valueStart, values }) => {
    if (!this.reserve(valueEnd - valueStart)) return false
    this.page.setValue(pair, values, valueStart, valueEnd)
    if (this.fill.addLate(valueEnd - valueStart)) return true
    this.page.truncate(pair + 1)
    return false
  }

  private take(bytes: number): boolean {
    this.fill.add(bytes)
    return this.reserve(bytes)
  }

  private reserve(bytes: number): boolean {
    if (!this.budget.takeBytes(bytes)) this.refusal = this.budget.refusal
    return this.refusal === undefined
  }
}
