/**
 * Changes the trees, within the caller's SQLite transaction. It visits the changed blocks in key order, and passes their
 * rows to a builder for each level. A new block takes the row of a block that it replaces. Readers on other connections
 * keep their own state of the file, so no old block needs to be kept for them.
 *
 * Each call leaves complete trees and their roots in the table, so the caller may commit after any call, and continue
 * with another writer. A load is a series of calls with ascending puts, of a few hundred KiB each. It writes full
 * blocks. If a call throws, the caller must roll back.
 *
 * The bounds of a block change only when it is rewritten. So damage never spreads to the keys of a neighbour.
 *
 * A block that does not match its reference becomes a damaged range (Block.ts) when a write falls into it. The write is
 * kept, and the block's row stays for a salvage. A page that SQLite cannot read is different: the failure may be
 * transient, and SQLite refuses all further writes in that transaction. The call throws, and the caller tries again
 * with the same writer, which after `failuresMax` failures touches only the rows that it must change. An unreadable
 * block is never given up, so a change that needs some of its rows keeps failing (space/Rebuild.ts).
 */
import { crc32 } from "@reefkv/base/checksum"
import { type ColumnFamily, equalBytes, versionBytes, type WriteOp } from "@reefkv/engine"
import { isUnreadablePage } from "../file/corruption.ts"
import {
  type Block,
  type Bound,
  blockLimits,
  changeBits,
  changeOf,
  damagedBit,
  external,
  externalBytes,
  familyAt,
  familyTags,
  formBits,
  generationAt,
  get48,
  higherStart,
  idAt,
  isBelow,
  lengthAt,
  lowerEnd,
  noBytes,
  ownIdAt,
  packed,
  plain,
  refBytes,
  set48,
  sumAt,
  valueRowsBit,
  viewOf
} from "./Block.ts"
import { BlockBuilder, type Emit } from "./BlockBuilder.ts"
import {
  type BlockTable,
  type FamilyRange,
  type Finding,
  findingOfError,
  readBlock,
  sumOfBlock,
  valueRefAt
} from "./BlockTable.ts"
import { overrunBytes, pack, packedBytesMax, sampleOf } from "./pack.ts"
import { Roots, rootAt } from "./Roots.ts"

/** A conversion or a copy keeps damage visible with the two additional operations. */
export type TreeOp =
  | WriteOp
  /** Puts a key whose value is lost. Reads of the value throw until the key is written again or deleted. */
  | { readonly type: "damagedValue"; readonly cf: ColumnFamily; readonly key: Uint8Array }
  /** Makes a range a damaged range. Its rows are kept, like those that are written to it later. */
  | ({ readonly type: "damagedRange" } & FamilyRange)

type KeyOp = Extract<TreeOp, { readonly key: Uint8Array }>

interface RangeChange {
  readonly start: Uint8Array
  end: Bound
  readonly isDelete: boolean
}

/** Shorter values are not packed. */
const packedBytesMin = 96
/** A packed value may have at most this share of its length. */
const packedShare = 0.75
/** One less than `readAttemptsMax`, so that the last attempt of a flush avoids the unreadable pages. */
const failuresMax = 2
/** In the budget of `clear`, a value counts as one more row for each this many bytes. */
const valueBytesPerRow = 32 * 1024

export class TreeWriter {
  private readonly table: BlockTable
  private readonly builders: Array<BlockBuilder> = []
  private failures = 0
  private roots = new Roots()
  private found: Array<Finding> = []

  /** The running change: ascending operations on keys, or one on a range. */
  private cf: ColumnFamily = "default"
  private ops: ReadonlyArray<KeyOp> = []
  private next = 0
  private range: RangeChange | undefined
  /** The number of rows that range deletions may still remove from the table. */
  private budget = 0
  private isCut = false
  /** The rows of replaced blocks. Those before `reused` have been written again. */
  private readonly freed: Array<number> = []
  private reused = 0
  /** The last long value that could not be packed, and how many of them have followed each other. */
  private unpacked: Uint8Array | undefined
  private unpackedCount = 0

  constructor(table: BlockTable) {
    this.table = table
  }

  /**
   * Applies the operations in order. It is fast if the keys of a family ascend. Returns the bad blocks that have become
   * damaged ranges.
   */
  write(ops: ReadonlyArray<TreeOp>): ReadonlyArray<Finding> {
    return this.apply(ops, Number.POSITIVE_INFINITY)
  }

  /**
   * Does one step of the range deletions in `ops`, which removes about `rowsMax` rows from the table, and ignores all
   * other operations. The next step takes the same `ops`. Covered leaves are read only if they have external values.
   */
  clear(ops: ReadonlyArray<TreeOp>, rowsMax: number): { hasMore: boolean; found: ReadonlyArray<Finding> } {
    const found = this.apply(
      ops.filter(({ type }) => type === "deleteRange" || type === "deleteFrom"),
      rowsMax
    )
    return { hasMore: this.isCut, found }
  }

  /** Ends a flush. Failures of separate flushes do not add up, because they do not suggest a broken tree. */
  onFlushed(): void {
    if (!this.keepsRows) this.failures = 0
  }

  private apply(ops: ReadonlyArray<TreeOp>, budget: number): ReadonlyArray<Finding> {
    this.found = []
    this.budget = budget
    this.isCut = false
    if (ops.length === 0) return this.found
    try {
      this.roots = Roots.parse(this.table.readRoots())
      this.roots.generation++
      for (let from = 0; from < ops.length && !this.isCut;) from = this.applyNext(ops, from)
      this.table.writeRoots(this.roots.toText())
      return this.found
    } catch (cause) {
      if (isUnreadablePage(cause)) this.failures++
      throw cause
    } finally {
      this.ops = []
      this.unpacked = undefined
    }
  }

  /** Makes one change, and returns the index of the first operation after it. */
  private applyNext(ops: ReadonlyArray<TreeOp>, from: number): number {
    const first = ops[from]!
    if (!("key" in first)) {
      const [start, end] = [first.start, first.type === "deleteFrom" ? undefined : first.end]
      if (isBelow(start, end)) this.change(first.cf, [], { start, end, isDelete: first.type !== "damagedRange" })
      return from + 1
    }
    const run = [first]
    for (let at = from + 1; at < ops.length; at++) {
      const op = ops[at]!
      if (op.cf !== first.cf || !("key" in op) || !isBelow(run[run.length - 1]!.key, op.key)) break
      run.push(op)
    }
    this.change(first.cf, run, undefined)
    return from + run.length
  }

  private change(cf: ColumnFamily, ops: ReadonlyArray<KeyOp>, range: RangeChange | undefined): void {
    const { builders, freed, roots } = this
    this.cf = cf
    this.ops = ops
    this.range = range
    this.next = this.reused = freed.length = 0
    for (const builder of builders) builder.reset(cf === "write")
    const at = rootAt(cf)
    this.rewrite(roots.view, at, false, noBytes, undefined)
    roots.bytes.fill(0, at, at + refBytes)
    for (let level = 0; level < builders.length; level++) {
      const builder = builders[level]!
      const isTop = level > 0 && builder.count === 1 && builders.every((one, above) => above <= level || !one.isOpen)
      // A single leaf still gets a root above it. An empty range does not.
      if (isTop && (level > 1 || builder.firstRef().every((byte) => byte === 0))) {
        roots.bytes.set(builder.firstRef(), at)
        break
      }
      builder.flush(undefined)
    }
    for (let i = this.reused; i < freed.length; i++) this.remove(freed[i]!)
  }

  private builder(level: number): BlockBuilder {
    while (this.builders.length <= level) {
      const builder = new BlockBuilder(this.builders.length, this.store)
      builder.reset(this.cf === "write")
      this.builders.push(builder)
    }
    return this.builders[level]!
  }

  private readonly store: Emit = (level, low, block, ref) => {
    let [id, sum] = [0, 0]
    if (block !== undefined) {
      const view = viewOf(block)
      id = this.reused < this.freed.length ? this.freed[this.reused++]! : ++this.roots.lastId
      block[familyAt]! |= familyTags[this.cf]
      set48(view, ownIdAt, id)
      set48(view, generationAt, this.roots.generation)
      sum = sumOfBlock(view)
      view.setInt32(0, sum, true)
      this.table.write(id, block)
    }
    set48(ref, idAt, id)
    ref.setInt32(sumAt, sum, true)
    this.builder(level + 1).addChild(low, ref, 0)
  }

  /** True once SQLite's own tree seems broken. Deleting a row rebalances that tree, which can fail or spread the damage. */
  private get keepsRows(): boolean {
    return this.failures >= failuresMax
  }

  private remove(id: number): void {
    if (id === 0 || (!this.keepsRows && this.table.delete(id))) return
    this.failures = failuresMax
    this.roots.hasLeaks = true
  }

  /** Passes the rows of a child that the change touches to the builders. */
  private rewrite(parent: DataView, at: number, isLeaf: boolean, low: Uint8Array, high: Bound): void {
    const [id, flags] = [get48(parent, at + idAt), parent.getUint8(at)]
    if (this.deletes(low, high) && (this.keepsRows || (isLeaf && (flags & valueRowsBit) === 0))) {
      this.remove(id)
      if (id !== 0) this.budget--
      this.builder(0).open(low, false)
    } else if (id === 0) this.mergeLeaf(undefined, (flags & damagedBit) !== 0, low, high)
    else {
      const block = this.read(parent, at, low, high)
      if ("cause" in block) {
        if (!this.deletes(low, high)) this.found.push(block)
        this.roots.hasLeaks = true
        this.mergeLeaf(undefined, true, low, high)
      } else this.merge(block, flags, low, high)
    }
  }

  /** Lets small pending blocks take in a child that the change does not touch. Returns false if they do not. */
  private takesIn(parent: Block, at: number, low: Uint8Array, high: Bound): boolean {
    const { builders } = this
    const lowest = builders.findIndex((builder) => builder.isOpen)
    if (lowest < 0 || !builders.some((builder, level) => level >= lowest && level < parent.level && builder.isSmall))
      return false
    const flags = parent.bytes[at]!
    const isDamaged = (flags & damagedBit) !== 0
    if (this.keepsRows || (parent.level === 1 && isDamaged !== builders[0]!.isDamaged)) return false
    if (get48(parent.view, at + idAt) === 0) {
      builders[0]!.open(low, isDamaged)
      return true
    }
    const block = this.read(parent.view, at, low, high)
    // A bad neighbour stays as it is. Reads and checks report it.
    if ("cause" in block) return false
    this.merge(block, flags, low, high)
    return true
  }

  private read(parent: DataView, at: number, start: Uint8Array, end: Bound): Block | Finding {
    try {
      return readBlock(this.table, parent, at)
    } catch (cause) {
      if (isUnreadablePage(cause)) throw cause
      return findingOfError({ cf: this.cf, start, end }, cause)
    }
  }

  private merge(block: Block, flags: number, low: Uint8Array, high: Bound): void {
    this.freed.push(block.id)
    if (block.level === 0) this.mergeLeaf(block, (flags & damagedBit) !== 0, low, high)
    else this.mergeChildren(block, low, high)
  }

  private mergeChildren(block: Block, low: Uint8Array, high: Bound): void {
    const own = this.builder(block.level)
    for (let row = 0, start = low; row < block.count; row++) {
      const end = row + 1 < block.count ? block.key(row + 1) : high
      const at = block.tagAt(row)
      if (this.budget <= 0 && this.deletes(start, end)) {
        this.range!.end = start
        this.isCut = true
      }
      if (this.touches(start, end)) this.rewrite(block.view, at, block.level === 1, start, end)
      else if (!this.takesIn(block, at, start, end)) {
        for (let level = 0; level < block.level; level++) this.builders[level]!.flush(start)
        own.addChild(start, block.view, at)
      }
      start = end!
    }
  }

  private touches(start: Uint8Array, end: Bound): boolean {
    const { next, ops, range } = this
    if (range !== undefined) return isBelow(range.start, end) && isBelow(start, range.end)
    return next < ops.length && isBelow(ops[next]!.key, end)
  }

  /** True if the change deletes all of `[start, end)`. */
  private deletes(start: Uint8Array, end: Bound): boolean {
    const { range } = this
    if (range?.isDelete !== true || isBelow(start, range.start)) return false
    return range.end === undefined || !isBelow(range.end, end)
  }

  private mergeLeaf(block: Block | undefined, isDamaged: boolean, low: Uint8Array, high: Bound): void {
    const { ops, range } = this
    const builder = this.builder(0)
    if (block !== undefined && block.sampleLength > 0) takeSample(builder, block, low)
    if (range !== undefined && this.touches(low, high)) {
      this.mergeRange(block, isDamaged, low, high)
      return
    }
    builder.open(low, isDamaged)
    let row = 0
    for (; this.next < ops.length && isBelow(ops[this.next]!.key, high); this.next++) {
      const op = ops[this.next]!
      if (block !== undefined && row < block.count) {
        const found = block.search(op.key)
        const to = found < 0 ? ~found : found
        builder.addFrom(block, row, to)
        row = to
        if (found >= 0) this.forget(block, row++)
      }
      if (op.type === "delete") continue
      const mayChangeSample = block === undefined || block.sampleLength === 0 || row === block.count
      this.put(builder, op.key, op.type === "put" ? op.value : undefined, mayChangeSample)
    }
    if (block !== undefined) builder.addFrom(block, row, block.count)
  }

  private mergeRange(block: Block | undefined, isDamaged: boolean, low: Uint8Array, high: Bound): void {
    const [builder, range] = [this.builder(0), this.range!]
    const [start, end] = [higherStart(low, range.start), lowerEnd(high, range.end)]
    const add = (from: Uint8Array, to: Bound, isMarked: boolean): void => {
      if (!isBelow(from, to)) return
      builder.open(from, isMarked)
      if (block !== undefined) builder.addFrom(block, block.from(from), block.from(to))
    }
    add(low, start, isDamaged)
    if (range.isDelete) {
      builder.open(start, false)
      if (block !== undefined)
        for (let row = block.from(start), to = block.from(end); row < to; row++) this.forget(block, row)
    } else add(start, end, true)
    if (end !== undefined) add(end, high, isDamaged)
  }

  private forget(block: Block, row: number): void {
    if ((block.tag(row) & formBits) !== external) return
    const { id, length } = valueRefAt(block, block.tagAt(row))
    this.remove(id)
    this.budget -= 1 + length / valueBytesPerRow
  }

  /** `value` is undefined if it is lost. */
  private put(builder: BlockBuilder, key: Uint8Array, value: Uint8Array | undefined, mayChangeSample: boolean): void {
    builder.reserve(key.length + externalBytes + blockLimits.valueBytes + overrunBytes)
    let end = value === undefined ? -1 : this.pack(builder, key, value, mayChangeSample)
    const { bytes, view } = builder
    const tagAt = builder.end + key.length
    bytes.set(key, builder.end)
    let form = packed
    if (end < 0 && value !== undefined && value.length <= blockLimits.valueBytes) {
      form = plain
      bytes.set(value, tagAt + 1)
      end = tagAt + 1 + value.length
    } else if (end < 0) {
      form = external
      end = tagAt + externalBytes
      bytes.fill(0, tagAt, end)
      if (value !== undefined) {
        this.table.write(++this.roots.lastId, value)
        set48(view, tagAt + idAt, this.roots.lastId)
        view.setUint32(tagAt + sumAt, crc32(value), true)
        view.setUint32(tagAt + lengthAt, value.length, true)
      }
    }
    const isVersion = this.cf === "write" && key.length >= versionBytes
    bytes[tagAt] = form | (!isVersion ? 0 : value === undefined ? changeBits : changeOf(value[0]))
    builder.added(tagAt, end)
  }

  /**
   * Packs the value into the builder's next row and returns its end, or returns -1. If it does not suit the sample, the
   * previous such value may become the sample. That may cut a block short, so it is tried only after several values in a
   * row have failed, and ever more rarely.
   */
  private pack(builder: BlockBuilder, key: Uint8Array, value: Uint8Array, mayChangeSample: boolean): number {
    if (value.length < packedBytesMin || value.length > packedBytesMax) return -1
    const bytesMax = Math.min(blockLimits.valueBytes, packedShare * value.length)
    const packWith = (sample: Uint8Array) => pack(sample, value, builder.bytes, builder.end + key.length + 1, bytesMax)
    const end = builder.sample === undefined ? -1 : packWith(builder.sample)
    if (end >= 0) this.unpackedCount = 0
    if (end >= 0 || !mayChangeSample) return end
    const { unpacked } = this
    const failures = ++this.unpackedCount
    this.unpacked = value
    if (unpacked === undefined || ((failures & (failures - 1)) !== 0 && failures % 64 !== 0)) return -1
    const { hasPacked } = builder
    if (hasPacked && failures < 8) return -1
    const sample = sampleOf(unpacked)
    if (packWith(sample) < 0) return -1
    if (hasPacked) builder.flushBefore(key)
    builder.sample = sample
    this.unpackedCount = 0
    return packWith(sample)
  }
}

/** Makes the sample of a leaf that begins at `low` the builder's sample. */
const takeSample = (builder: BlockBuilder, { bytes, sampleLength, sampleStart }: Block, low: Uint8Array): void => {
  const stored = bytes.subarray(sampleStart, sampleStart + sampleLength)
  if (builder.sample !== undefined && equalBytes(builder.sample, stored)) return
  const sample = sampleOf(stored)
  if (builder.hasPacked && !(builder.isSmall && builder.repack(sample))) builder.flush(low)
  builder.sample = sample
}
