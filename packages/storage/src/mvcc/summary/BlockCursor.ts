/**
 * Guides one scan through the summary blocks (Block.ts) of its range, and builds new blocks from the rows that the scan
 * reads between them.
 */
import type { ReadView, RowCursor } from "@reefkv/engine"
import { equalBytes, firstNotBelow, type KeyRange, mapKey } from "@reefkv/wire"
import type { MvccRead } from "../read.ts"
import { type Block, type BlockLimits, bytesOfName, caughtUp, openEnd, rowsPerLookup } from "./Block.ts"
import { BlockBuilder } from "./BlockBuilder.ts"
import { firstAfter, type ScanBlocks } from "./BlockSummary.ts"

/** Adds all keys of a block to a count. Returns false if they have to be counted one by one instead. */
export type CountBlock = (block: Block, view: ReadView) => boolean

export class BlockCursor {
  /**
   * The keys that the scan must look up next, and remove from this list. After them, it scans the rows of the range
   * `stretch`.
   */
  readonly keys: Array<string> = []
  stretch: KeyRange | undefined
  hasUsedBlocks = false
  private readonly blocks: ScanBlocks
  private readonly range: KeyRange
  private readonly read: MvccRead
  private readonly reverse: boolean
  private readonly countBlock: CountBlock | undefined
  private readonly start: string
  private readonly end: string
  /** The bound up to which `keys` and `stretch` cover the range. `at` is the index of the next block. */
  private reached: string
  private at: number
  private builder: BlockBuilder | undefined
  /** True if no block that this scan can use overlaps `stretch`. */
  private isGap = false
  private found: Array<Block> = []

  constructor(
    blocks: ScanBlocks,
    range: KeyRange,
    read: MvccRead,
    reverse: boolean,
    countBlock: CountBlock | undefined
  ) {
    const { known } = blocks
    this.blocks = blocks
    this.range = range
    this.read = read
    this.reverse = reverse
    this.countBlock = countBlock
    this.start = mapKey(range.start)
    this.end = mapKey(range.end) || openEnd
    this.reached = reverse ? this.end : this.start
    this.at = reverse
      ? firstNotBelow(known.length, (at) => known[at]!.start < this.end) - 1
      : firstAfter(known, this.start)
  }

  get limits(): BlockLimits {
    return this.blocks.limits
  }

  get isOver(): boolean {
    return this.keys.length === 0 && this.stretch === undefined && this.isAtEnd
  }

  /**
   * Moves through the blocks until there is something to read, or until its work equals reading `rowsMax` rows. Returns
   * that work, in rows.
   */
  advance(view: ReadView, keysWanted: number, rowsMax: number): number {
    const { keys, read, reverse } = this
    let rows = 0
    while (this.stretch === undefined && keys.length < keysWanted && rows < rowsMax && !this.isAtEnd) {
      let block = this.nextBlock()
      if (block === undefined || (reverse ? block.end < this.reached : block.start > this.reached)) {
        this.isGap = true
        if (!read.onlyNewest) this.builder = new BlockBuilder(this.reached, reverse, this.blocks.limits)
        this.readUpTo(reverse ? (block?.end ?? this.start) : (block?.start ?? this.end))
        break
      }
      this.at += reverse ? -1 : 1
      block.usedAt = this.blocks.evictions
      const isExact = block.ts <= read.ts && !read.onlyNewest
      if (isExact && block.changed !== undefined) {
        const marks = block.changed.size
        rows += marks * rowsPerLookup
        block = caughtUp(block, view, read.ts, this.blocks.limits)
        if (block.changed?.size !== marks) this.found.push(block)
      }
      const far = reverse ? block.start : block.end
      if ((isExact && this.passWhole(block, view)) || this.takeKeys(block, isExact)) {
        this.reached = far
        this.hasUsedBlocks = true
      } else this.readUpTo(far)
    }
    return rows
  }

  /** Adds a key that the scan has read from `stretch` to the block that is being built. */
  onKey(row: RowCursor, rows: number, visible: RowCursor | undefined, hasNewer: boolean): void {
    const { builder } = this
    if (builder === undefined) return
    const { limits } = this.blocks
    builder.add(row, Math.min(rows, limits.rowsMax), visible, hasNewer)
    if (builder.rows < limits.rowsMax) return
    const { reached } = builder
    this.keep(builder, reached)
    this.builder = new BlockBuilder(reached, this.reverse, limits)
  }

  /** Passes the first `part` of `stretch`, which the engine has counted. `block` describes it, if it can be kept. */
  onCounted(part: KeyRange, block: Block | undefined): void {
    const { end, start } = this.stretch!
    this.builder = undefined
    this.hasUsedBlocks = true
    if (block !== undefined && this.isGap && block.rows >= this.limits.rowsMin) this.found.push(block)
    if (this.reverse ? equalBytes(part.start, start) : equalBytes(part.end, end)) this.endStretch()
    else this.stretch = this.reverse ? { start, end: part.start } : { start: part.end, end }
  }

  endStretch(): void {
    this.stretch = undefined
    this.isGap = false
    if (this.builder === undefined || this.isAtEnd) return
    // Keep a block even for a small gap before the next block, because otherwise the gap would cost each scan an engine
    // call.
    this.keep(this.builder, this.reached)
    this.builder = undefined
  }

  /**
   * Hands the new blocks to the summary. This happens after each step, because a long scan may be abandoned before its
   * end.
   */
  endStep(isLast: boolean): void {
    const { blocks, builder } = this
    if (isLast && builder !== undefined && builder.rows >= blocks.limits.rowsMin) this.keep(builder)
    if (this.found.length > 0) {
      blocks.add(this.found)
      this.found = []
    }
    if (isLast) blocks.close()
  }

  private get isAtEnd(): boolean {
    return this.reverse ? this.reached <= this.start : this.reached >= this.end
  }

  /**
   * Returns the next usable block. Only a count can use a block that does not list its keys. Other scans read its rows,
   * and may find parts that are worth listing.
   */
  private nextBlock(): Block | undefined {
    for (const { known } = this.blocks; this.at >= 0 && this.at < known.length; this.at += this.reverse ? -1 : 1) {
      const block = known[this.at]!
      if (this.reverse ? block.end <= this.start : block.start >= this.end) return undefined
      if (block.isListed || this.countBlock !== undefined) return block
    }
    return undefined
  }

  private passWhole(block: Block, view: ReadView): boolean {
    if (block.count === 0) return true
    if (this.countBlock === undefined || this.keys.length > 0) return false
    return block.keys[0]! >= this.start && block.keys.at(-1)! < this.end && this.countBlock(block, view)
  }

  private takeKeys({ changed, deletedTs, isListed, keys }: Block, isExact: boolean): boolean {
    if (!isListed || deletedTs > this.read.ts) return false
    const all = isExact || changed === undefined ? keys : [...new Set([...keys, ...changed])].sort()
    for (const name of this.reverse ? all.toReversed() : all)
      if (name >= this.start && name < this.end) this.keys.push(name)
    return true
  }

  private readUpTo(bound: string): void {
    const [start, end] = this.reverse ? [bound, this.reached] : [this.reached, bound]
    this.stretch = {
      start: start <= this.start ? this.range.start : bytesOfName(start),
      end: end >= this.end ? this.range.end : bytesOfName(end)
    }
    this.reached = bound
  }

  private keep(builder: BlockBuilder, to?: string): void {
    const block = builder.isListed || this.countBlock !== undefined ? builder.build(to ?? builder.reached) : undefined
    if (block !== undefined) this.found.push(block)
  }
}
