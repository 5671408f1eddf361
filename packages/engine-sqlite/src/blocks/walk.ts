/**
 * Walks over a range of a tree in bounded steps, without the cache, to verify or to copy it. A step goes on after a bad
 * block, and must run within one transaction. The tree may change between steps.
 */
import { allFamilies, RowCursor } from "@reefkv/engine"
import {
  type Block,
  type Bound,
  blockLimits,
  damagedBit,
  external,
  formBits,
  get48,
  higherStart,
  idAt,
  isBelow,
  lowerEnd,
  noBytes
} from "./Block.ts"
import {
  type BlockSource,
  type FamilyRange,
  type Finding,
  findingOfError,
  findingOfValue,
  markedCause,
  readBlock,
  readValue,
  readValues,
  type ValueRef,
  valueRefAt
} from "./BlockTable.ts"
import { setKey, setValue } from "./leafRows.ts"
import { Roots, rootAt } from "./Roots.ts"
import type { TreeOp } from "./TreeWriter.ts"

export interface WalkStep {
  /** The key at which the next step starts, or undefined if the range is finished. */
  readonly next: Uint8Array | undefined
  /** Bad blocks and damaged ranges with their whole bounds, which can extend beyond the range, and bad values. */
  readonly found: ReadonlyArray<Finding>
}

/** Checks about `bytesMax` of leaves and values from the start of the range. Throws if the roots are corrupt. */
export const verifyStep = (source: BlockSource, range: FamilyRange, bytesMax: number): WalkStep =>
  new Walk(source, range, bytesMax, "verify").run()

/**
 * Like `verifyStep`, but also returns the operations with which a `TreeWriter` reproduces that part of the range,
 * including its damage. Throws SQLite's error at an unreadable page, because that may be transient.
 */
export const copyStep = (
  source: BlockSource,
  range: FamilyRange,
  bytesMax: number
): WalkStep & { readonly ops: ReadonlyArray<TreeOp> } => {
  const walk = new Walk(source, range, bytesMax, "copy")
  return { ...walk.run(), ops: walk.ops }
}

/** Lists the damaged ranges of all families. It reads only the blocks above them, so nothing in a healthy file. */
export const damagedRanges = (source: BlockSource): ReadonlyArray<Finding> =>
  allFamilies.flatMap(
    (cf) => new Walk(source, { cf, start: noBytes, end: undefined }, Number.POSITIVE_INFINITY, "marks").run().found
  )

class Walk {
  readonly ops: Array<TreeOp> = []
  private readonly found: Array<Finding> = []
  private readonly source: BlockSource
  private readonly range: FamilyRange
  private readonly purpose: "verify" | "copy" | "marks"
  private bytesLeft: number
  private next: Uint8Array | undefined

  constructor(source: BlockSource, range: FamilyRange, bytesMax: number, purpose: Walk["purpose"]) {
    this.source = source
    this.range = range
    this.bytesLeft = Math.max(1, bytesMax)
    this.purpose = purpose
  }

  run(): WalkStep {
    const { cf, end, start } = this.range
    const roots = Roots.parse(this.source.readRoots())
    if (isBelow(start, end)) this.visit(roots.view, rootAt(cf), false, noBytes, undefined)
    return { next: this.next, found: this.found }
  }

  private visit(parent: DataView, at: number, isLeaf: boolean, start: Uint8Array, end: Bound): void {
    const { purpose, range } = this
    const bounds = { cf: range.cf, start, end }
    const isDamaged = (parent.getUint8(at) & damagedBit) !== 0
    if (isLeaf && isDamaged) this.onRange({ ...bounds, cause: markedCause })
    if (get48(parent, at + idAt) === 0 || (purpose === "marks" && (isLeaf || !isDamaged))) return
    let block: Block
    try {
      block = readBlock(this.source, parent, at)
    } catch (cause) {
      const finding = this.accept(findingOfError(bounds, cause), cause)
      if (!(isLeaf && isDamaged)) this.onRange(finding)
      this.bytesLeft -= blockLimits.bytes
      return
    }
    if (block.level === 0) {
      this.visitLeaf(block)
      return
    }
    for (let row = block.childOf(range.start), to = block.from(range.end); row < to && this.next === undefined; row++) {
      const [low, high] = [block.key(row), row + 1 < block.count ? block.key(row + 1) : end]
      if (this.bytesLeft <= 0) this.next = low
      else this.visit(block.view, block.tagAt(row), block.level === 1, low, high)
    }
  }

  private visitLeaf(leaf: Block): void {
    const { cf, end, start } = this.range
    const refs: Array<ValueRef> = []
    const first = leaf.from(start)
    let to = leaf.from(end)
    for (let at = first; at < to; at++) {
      if ((leaf.tag(at) & formBits) !== external) continue
      if (this.bytesLeft <= 0) {
        this.next = leaf.key(at)
        to = at
      } else {
        refs.push(valueRefAt(leaf, leaf.tagAt(at)))
        this.bytesLeft -= refs.at(-1)!.length
      }
    }
    const isCopy = this.purpose === "copy"
    const values = readValues(this.source, refs)
    const row = new RowCursor()
    let copied = 0
    for (let at = first, next = 0; at < to; at++) {
      const isExternal = (leaf.tag(at) & formBits) === external
      let value = isExternal ? (values[next] ?? this.value(leaf.key(at), refs[next]!)) : undefined
      if (isExternal) next++
      if (!isCopy) continue
      setKey(leaf, at, row)
      if (setValue(leaf, at, row)) value = row.value()
      const key = row.key()
      copied += key.length + (isExternal ? 0 : value!.length)
      this.ops.push(value === undefined ? { type: "damagedValue", cf, key } : { type: "put", cf, key, value })
    }
    this.bytesLeft -= Math.max(leaf.bytes.length, copied)
  }

  private value(key: Uint8Array, ref: ValueRef): Uint8Array | undefined {
    try {
      return readValue(this.source, ref)
    } catch (cause) {
      this.found.push(this.accept(findingOfValue(this.range.cf, key, cause), cause))
      return undefined
    }
  }

  private accept(finding: Finding, cause: unknown): Finding {
    if (finding.isUnreadable && this.purpose === "copy") throw cause
    return finding
  }

  private onRange(finding: Finding): void {
    const { found, range } = this
    const [start, end] = [higherStart(finding.start, range.start), lowerEnd(finding.end, range.end)]
    if (this.purpose === "copy") this.ops.push({ type: "damagedRange", cf: range.cf, start, end })
    const last = found.at(-1)
    const continues = last?.cause === finding.cause && last.end !== undefined && !isBelow(last.end, finding.start)
    if (continues) found[found.length - 1] = { ...last, end: finding.end }
    else found.push(finding)
  }
}
