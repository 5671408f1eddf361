/** The page of a scan: the encoded pairs of its reply. Each byte is taken from the reply's budget before it is allocated. */
import { type ReadView, versionBytes } from "@reefkv/engine"
import type { RowCursor } from "@reefkv/engine/internal"
import { type kvrpcpb, pairBytes } from "@reefkv/wire"
import { decodedLength, type EncodedList, KeyForm, PAIR_BYTES, PairsField, PairWriter } from "@reefkv/wire/internal"
import type { ReplyBudget } from "../region/ReplyBudget.ts"
import type { Refused } from "../region/Walk.ts"
import { ScanValues, type TakeValue } from "./ScanValues.ts"
import { shortValueStart } from "./WriteRecord.ts"

/** Each method that returns a boolean returns false once the reply is too large. */
export class ReplyPairs {
  refusal: Refused | undefined
  private readonly budget: ReplyBudget
  private readonly page: PairWriter
  private readonly longValues: ScanValues

  constructor(budget: ReplyBudget, direction: "forward" | "reverse" = "forward", field: PairsField = PairsField.scan) {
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

  /** Complete after `endStep`. */
  list(): EncodedList<kvrpcpb.KvPair> {
    return this.page.list()
  }
  /** The same as objects, for checks and tests. */
  get pairs(): Array<kvrpcpb.KvPair> {
    return this.list().decode()
  }

  add(pair: kvrpcpb.KvPair): boolean {
    if (!this.take(pairBytes(pair))) return false
    this.page.add(pair)
    return true
  }

  /** Adds the key of a row of the write family, without a value. Throws WireError. */
  addKey({ keyEnd, keyStart, keys }: RowCursor): boolean {
    const length = decodedLength(keys, keyStart, keyEnd - versionBytes)
    if (!this.take(PAIR_BYTES + length)) return false
    this.page.addKey(KeyForm.memcomparable, keys, keyStart, length)
    return true
  }

  /** Adds the key of a put in the write family, and the value that it wrote. Throws EngineError or WireError. */
  addPut(view: ReadView, put: RowCursor): boolean {
    if (!this.addKey(put)) return false
    const pair = this.page.count - 1
    const start = shortValueStart(put)
    if (start >= 0) return this.setValue(pair, put.values, start, start + put.values[start - 1]!)
    return !this.longValues.add(pair, put) || this.longValues.read(view, this.takeValue)
  }

  /** Copies the rows out of the engine's buffers. Call it before the view changes. Throws EngineError. */
  endStep(view: ReadView): boolean {
    if (this.refusal !== undefined || !this.longValues.read(view, this.takeValue)) return false
    this.page.copyPending()
    return true
  }

  private readonly takeValue: TakeValue = (pair, row) => this.setValue(pair, row.values, row.valueStart, row.valueEnd)

  private setValue(pair: number, values: Uint8Array, start: number, end: number): boolean {
    if (!this.take(end - start)) return false
    this.page.setValue(pair, values, start, end)
    return true
  }

  private take(bytes: number): boolean {
    if (!this.budget.takeBytes(bytes)) this.refusal = this.budget.refusal
    return this.refusal === undefined
  }
}
