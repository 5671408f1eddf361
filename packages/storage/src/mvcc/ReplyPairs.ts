/** The pairs of one reply, within its bytes. Values of the default family are read several at a time, and filled in afterwards. */
import type { ReadView } from "@reefkv/engine"
import { EMPTY, type kvrpcpb, pairBytes, timestampOf } from "@reefkv/wire"
import { slabVersioned } from "@reefkv/wire/internal"
import type { ReplyBudget } from "../region/ReplyBudget.ts"
import type { Refused } from "../region/Walk.ts"
import { isVersionOf, type MvccKey } from "./MvccKey.ts"
import { missingValue } from "./MvccReader.ts"
import type { WriteRecord } from "./WriteRecord.ts"

/** Values that are read at once. Their sizes are known only afterwards, so the number follows those of the last ones. */
const firstValues = 32
const valuesMax = 128
const valueBytesMax = 2 ** 20
/** A range of the default family is read only while the values are this short on average, because it has old versions too. */
const rangeValueBytesMax = 2_048

interface Waiting {
  readonly at: number
  readonly key: MvccKey
  readonly startTs: bigint
  readonly commitTs: bigint
}

/** Each method that returns a boolean returns false once the reply is too large. */
export class ReplyPairs {
  /** Complete after `readValues`. */
  readonly pairs: Array<kvrpcpb.KvPair> = []
  refusal: Refused | undefined
  private readonly budget: ReplyBudget
  private waiting: Array<Waiting> = []
  private atOnce = firstValues
  /** Undefined unless the keys are those of a scan, and most values in their range were needed so far. */
  private direction: "forward" | "reverse" | undefined
  private hasShortValues = false

  /** `direction`: the keys are the consecutive ones of a scan. */
  constructor(budget: ReplyBudget, direction?: "forward" | "reverse") {
    this.budget = budget
    this.direction = direction
  }

  add(pair: kvrpcpb.KvPair): boolean {
    return this.set(this.pairs.length, pair)
  }

  /** Adds the value that a put wrote. `commitTs` is what the pair shows. */
  addPut(view: ReadView, key: MvccKey, { shortValue, startTs }: WriteRecord, commitTs: bigint): boolean {
    if (shortValue !== undefined) return this.add({ error: undefined, key: key.user, value: shortValue, commitTs })
    this.waiting.push({ at: this.pairs.length, key, startTs, commitTs })
    this.pairs.push(unread)
    return this.waiting.length < this.atOnce || this.readValues(view)
  }

  /** Call it before the view changes. Throws EngineError. */
  readValues(view: ReadView): boolean {
    const { waiting } = this
    if (waiting.length === 0 || this.refusal !== undefined) return this.refusal === undefined
    this.waiting = []
    const inRange = this.direction !== undefined && this.hasShortValues ? this.readRange(view, waiting) : []
    const others: Array<Uint8Array> = []
    for (let i = inRange.length; i < waiting.length; i++)
      others.push(slabVersioned(waiting[i]!.key.stored, waiting[i]!.startTs))
    const sought = others.length === 0 ? others : view.getMany("default", others)
    let bytes = 1
    for (let i = 0; i < waiting.length; i++) {
      const { at, commitTs, key, startTs } = waiting[i]!
      const value = i < inRange.length ? inRange[i] : sought[i - inRange.length]
      if (value === undefined) throw missingValue(key.stored, startTs)
      if (!this.set(at, { error: undefined, key: key.user, value, commitTs })) return false
      bytes += value.length
    }
    this.atOnce = Math.min(valuesMax, this.atOnce * 4, Math.ceil((valueBytesMax * waiting.length) / bytes))
    this.hasShortValues = bytes <= rangeValueBytesMax * waiting.length
    return true
  }

  /** The first of the values. A scan of the default family takes half as long for a row as a seek. */
  private readRange(view: ReadView, waiting: ReadonlyArray<Waiting>): Array<Uint8Array> {
    const reverse = this.direction === "reverse"
    const [lowest, highest] = reverse ? [waiting.at(-1)!, waiting[0]!] : [waiting[0]!, waiting.at(-1)!]
    const start = slabVersioned(lowest.key.stored, lowest.startTs)
    const end = slabVersioned(highest.key.stored, highest.startTs, 1)
    const values: Array<Uint8Array> = []
    let bytes = 0
    view.scan("default", { start, end, limit: waiting.length, reverse }, (versioned, value) => {
      const { key, startTs } = waiting[values.length]!
      if (isVersionOf(key.stored, versioned) && timestampOf(versioned) === startTs) values.push(value)
      bytes += value.length
      return bytes < valueBytesMax
    })
    if (values.length * 2 < waiting.length) this.direction = undefined
    return values
  }

  private set(at: number, pair: kvrpcpb.KvPair): boolean {
    if (this.budget.takeBytes(pairBytes(pair))) this.pairs[at] = pair
    else this.refusal = this.budget.refusal
    return this.refusal === undefined
  }
}

const unread: kvrpcpb.KvPair = { error: undefined, key: EMPTY, value: EMPTY, commitTs: 0n }
