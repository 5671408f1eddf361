/**
 * Collects the pairs that point reads find, within the size limit of one reply. Values from the `default` column family
 * are read in batches, and filled in afterwards.
 */
import type { ReadView } from "@reefkv/engine"
import { EMPTY, type kvrpcpb, pairBytes, slabVersioned } from "@reefkv/wire"
import type { PageFill } from "../region/PageFill.ts"
import type { ReplyBudget } from "../region/ReplyBudget.ts"
import type { Refused } from "../region/Walk.ts"
import type { MvccKey } from "./MvccKey.ts"
import { missingValue } from "./MvccReader.ts"
import { firstValues, valuesAtOnce } from "./ScanValues.ts"
import type { WriteRecord } from "./WriteRecord.ts"

interface Waiting {
  readonly at: number
  readonly key: MvccKey
  readonly startTs: bigint
  readonly commitTs: bigint
}

/** Each method that returns a boolean returns false once the reply is too large, or its page is full. */
export class FoundPairs {
  /** The pairs that were found. Their values are complete only after `readValues`. */
  readonly pairs: Array<kvrpcpb.KvPair> = []
  refusal: Refused | undefined
  /** The last key that was kept, if `readValues` has dropped later pairs because the page is full. */
  lastKey: MvccKey | undefined
  private readonly budget: ReplyBudget
  private readonly fill: PageFill
  private waiting: Array<Waiting> = []
  private atOnce = firstValues

  constructor(budget: ReplyBudget, fill: PageFill) {
    this.fill = fill
    this.budget = budget
  }

  add(pair: kvrpcpb.KvPair): boolean {
    const bytes = pairBytes(pair)
    this.fill.add(bytes)
    return this.set(this.pairs.length, pair, bytes) && !this.fill.isFull
  }

  /** Adds the value that a put wrote. `commitTs` is the commit timestamp to report in the pair. */
  addPut(view: ReadView, key: MvccKey, { shortValue, startTs }: WriteRecord, commitTs: bigint): boolean {
    if (shortValue !== undefined) return this.add({ error: undefined, key: key.user, value: shortValue, commitTs })
    this.waiting.push({ at: this.pairs.length, key, startTs, commitTs })
    this.pairs.push(unread)
    return this.waiting.length < this.atOnce || (this.readValues(view) && !this.fill.isFull)
  }

  /**
   * Reads the values that are still missing. Call this before the view changes, even if the page is full. Returns false
   * only if the reply is too large. Throws EngineError.
   */
  readValues(view: ReadView): boolean {
    const { waiting } = this
    if (waiting.length === 0 || this.refusal !== undefined) return this.refusal === undefined
    this.waiting = []
    const keys: Array<Uint8Array> = []
    for (let i = 0; i < waiting.length; i++) keys.push(slabVersioned(waiting[i]!.key.stored, waiting[i]!.startTs))
    const values = view.getMany("default", keys)
    let bytes = 1
    for (let i = 0; i < waiting.length; i++) {
      const { at, commitTs, key, startTs } = waiting[i]!
      const value = values[i]
      if (value === undefined) throw missingValue(key.stored, startTs)
      const pair = { error: undefined, key: key.user, value, commitTs }
      const size = pairBytes(pair)
      if (!this.set(at, pair, size)) return false
      if (!this.fill.addLate(size)) {
        this.pairs.length = at + 1
        this.lastKey = key
        break
      }
      bytes += value.length
    }
    this.atOnce = valuesAtOnce(this.atOnce, waiting.length, bytes)
    return true
  }

  private set(at: number, pair: kvrpcpb.KvPair, bytes: number): boolean {
    if (this.budget.takeBytes(bytes)) this.pairs[at] = pair
    else this.refusal = this.budget.refusal
    return this.refusal === undefined
  }
}

const unread: kvrpcpb.KvPair = { error: undefined, key: EMPTY, value: EMPTY, commitTs: 0n }
