/**
 * The in-memory cache of a store's summary blocks (Block.ts), which scans build. With blocks, a scan reads only the
 * live keys of a range, and a count reads only the keys that have changed. Four rules keep the blocks correct:
 *
 * 1. Before a new version becomes visible, its key is marked as changed in its block (`mark`).
 * 2. A scan reads the data and the blocks as of its start. So the writes since then are marked in the blocks that it
 *    adds. If those writes are no longer known, the scan adds no blocks.
 * 3. A block that does not list its keys finds out whether it has counted a marked key by reading that key at the
 *    block's timestamp. The block is dropped if the result of that read could change. That can happen through a late
 *    commit, or through garbage collection, which preserves only the newest state of a key.
 * 4. A range deletion drops the blocks that it overlaps, and any change of a region drops all blocks of that region.
 */
import type { WriteCommand, WriteObserver } from "@reefkv/core"
import { versionBytes } from "@reefkv/engine"
import { firstNotBelow, mapKey, type RegionId, timestampOf } from "@reefkv/wire"
import {
  type Block,
  type BlockLimits,
  defaultBlockLimits,
  joined,
  memoryOf,
  memoryOfName,
  nameIn,
  openEnd
} from "./Block.ts"

/** The memory limit for the recent writes that are kept for rule 2. */
const recentBytesMax = 2 ** 19
/**
 * The share of the memory limit that is still in use after an eviction. An eviction sorts all blocks, so it frees more
 * than is needed.
 */
const keptShare = 7 / 8
/**
 * The value of an unused block halves after this many evictions. With a small number, a large count would evict its own
 * first blocks.
 */
const halfLifeEvictions = 64

interface Written {
  readonly name: string
  /** The timestamp of the written version, or undefined if garbage collection has removed a version. */
  readonly commitTs: bigint | undefined
}

/** The writes that have become visible while scans were under way. */
class RecentWrites {
  readonly written: Array<Written> = []
  bytes = 0
  scans = 0
}

/** The summary of a region for one scan. */
export interface ScanBlocks {
  /** The region's blocks, sorted and without overlaps. */
  readonly known: ReadonlyArray<Block>
  readonly limits: BlockLimits
  readonly evictions: number
  /** Adds new blocks, which must be correct for the state that the scan reads. */
  readonly add: (blocks: ReadonlyArray<Block>) => void
  /**
   * Ends the scan. If a scan is abandoned without this call, recent writes are kept until they reach `recentBytesMax`.
   */
  readonly close: () => void
}

/** Returns the index of the first block that ends after `name`. */
export const firstAfter = (blocks: ReadonlyArray<Block>, name: string): number =>
  firstNotBelow(blocks.length, (at) => blocks[at]!.end <= name)

const isCollection = (write: WriteCommand): boolean => write.type === "delete" && write.safePoints !== undefined

const deletesVersions = (write: WriteCommand): write is Extract<WriteCommand, { type: "deleteRange" }> =>
  write.type === "deleteRange" && write.cf === "write"

const writtenBy = (writes: ReadonlyArray<WriteCommand>): Array<Written> => {
  // Raw commands of API V1 can write to this column family too. So a delete that is not garbage collection may change
  // the state at any timestamp, and a key may lack a timestamp.
  const removedTs = writes.some(isCollection) ? undefined : 0n
  const written: Array<Written> = []
  for (const write of writes) {
    if (write.cf !== "write" || write.type === "deleteRange" || write.key.length <= versionBytes) continue
    written.push({ name: nameIn(write.key), commitTs: write.type === "put" ? timestampOf(write.key) : removedTs })
  }
  return written
}

export class BlockSummary implements WriteObserver {
  private readonly limits: BlockLimits
  /** The blocks of each region. Running scans hold these arrays, so each change creates a new array. */
  private readonly regions = new Map<RegionId, ReadonlyArray<Block>>()
  /** The writes of the batch that is being written. */
  private applied: Array<ReadonlyArray<WriteCommand>> = []
  private recent = new RecentWrites()
  private evictions = 0
  /** The memory of all blocks. */
  bytes = 0

  constructor(limits: BlockLimits = defaultBlockLimits) {
    this.limits = limits
  }

  onApply(regionId: RegionId, writes: ReadonlyArray<WriteCommand>): void {
    this.applied.push(writes)
    if (!this.regions.has(regionId)) return
    for (const { end, start } of writes.filter(deletesVersions))
      this.replace(regionId, mapKey(start), mapKey(end) || openEnd)
    for (const written of writtenBy(writes)) this.markIn(regionId, written)
    this.evict()
  }

  onWritten(): void {
    const { recent } = this
    if (recent.scans > 0) {
      const written = this.inOpenBatch()
      for (const one of written ?? []) {
        recent.written.push(one)
        recent.bytes += memoryOfName(one.name)
      }
      if (written === undefined || recent.bytes > recentBytesMax) this.forgetWrites()
    }
    if (this.applied.length > 0) this.applied = []
  }

  /**
   * Drops the blocks of a region. Running scans can no longer add blocks either, because the data may have changed
   * without a write batch.
   */
  forget(regionId: RegionId): void {
    this.replace(regionId, "", openEnd)
    this.forgetWrites()
  }

  /**
   * Returns the region's blocks for a new scan. Call this in the same event-loop tick in which the scan takes its view.
   */
  forScan(regionId: RegionId): ScanBlocks {
    const { evictions, limits, recent } = this
    const seen = recent.written.length
    recent.scans++
    return {
      known: this.regions.get(regionId) ?? [],
      limits,
      evictions,
      add: (blocks) => {
        const open = recent === this.recent ? this.inOpenBatch() : undefined
        if (open !== undefined) this.add(regionId, blocks, [...recent.written.slice(seen), ...open])
      },
      close: () => {
        if (--recent.scans === 0 && recent === this.recent && recent.bytes > 0) this.forgetWrites()
      }
    }
  }

  private forgetWrites(): void {
    this.recent.written.length = 0
    this.recent = new RecentWrites()
  }

  /** Returns the keys of the batch that is being written, or undefined if that batch deletes a range. */
  private inOpenBatch(): Array<Written> | undefined {
    return this.applied.some((writes) => writes.some(deletesVersions)) ? undefined : this.applied.flatMap(writtenBy)
  }

  private add(regionId: RegionId, blocks: ReadonlyArray<Block>, since: ReadonlyArray<Written>): void {
    const { limits } = this
    for (let block of blocks) {
      const { end, start } = block
      if (!since.every((one) => one.name < start || one.name >= end || this.mark(block, one))) continue
      const known = this.regions.get(regionId) ?? []
      const left = known[firstAfter(known, start) - 1]
      const right = known[firstAfter(known, end)]
      block = (left && joined(left, block, limits)) ?? block
      block = (right && joined(block, right, limits)) ?? block
      block.usedAt = this.evictions
      this.replace(regionId, block.start, block.end, block.rows > 2 * limits.rowsMax ? undefined : block)
    }
    this.evict()
  }

  private markIn(regionId: RegionId, written: Written): void {
    const blocks = this.regions.get(regionId) ?? []
    const block = blocks[firstAfter(blocks, written.name)]
    if (block === undefined || written.name < block.start) return
    const marks = block.changed?.size
    const isKept = this.mark(block, written)
    if (block.changed?.size !== marks) this.bytes += memoryOfName(written.name)
    if (!isKept) this.replace(regionId, block.start, block.end)
  }

  /**
   * Records a write in a block. Returns false if the block must be dropped, because it is no longer correct or saves no
   * work.
   */
  private mark(block: Block, { commitTs, name }: Written): boolean {
    if (commitTs === undefined) {
      block.rows = Math.max(block.count, block.rows - 1)
      return block.isListed ? block.rows > block.count : block.changed?.has(name) !== true
    }
    if (!block.isListed && commitTs <= block.ts) return false
    block.changed ??= new Set()
    return block.changed.add(name).size <= this.limits.changedMax
  }

  /** Drops the blocks that overlap the range, and inserts the block `by` if it is given. */
  private replace(regionId: RegionId, start: string, end: string, by?: Block): void {
    const blocks = this.regions.get(regionId) ?? []
    const from = firstAfter(blocks, start)
    let to = from
    while (to < blocks.length && blocks[to]!.start < end) this.bytes -= memoryOf(blocks[to++]!)
    if (by !== undefined) this.bytes += memoryOf(by)
    this.set(regionId, blocks.toSpliced(from, to - from, ...(by === undefined ? [] : [by])))
  }

  private set(regionId: RegionId, blocks: ReadonlyArray<Block>): void {
    if (blocks.length === 0) this.regions.delete(regionId)
    else this.regions.set(regionId, blocks)
  }

  /** If the memory limit is exceeded, drops the blocks that save the fewest rows per byte. */
  private evict(): void {
    const { bytesMax } = this.limits
    if (this.bytes <= bytesMax) return
    const ranked = [...this.regions.values()].flat().map((block) => {
      const bytes = memoryOf(block)
      const halvings = Math.floor((this.evictions - block.usedAt) / halfLifeEvictions)
      return { block, bytes, worth: block.rows / bytes / 2 ** halvings }
    })
    // Among blocks of equal value, drop the most recently used first, because a repeated scan reaches them last.
    ranked.sort((a, b) => a.worth - b.worth || b.block.usedAt - a.block.usedAt)
    const dropped = new Set<Block>()
    for (const { block, bytes } of ranked) {
      if (this.bytes <= bytesMax * keptShare) break
      dropped.add(block)
      this.bytes -= bytes
    }
    for (const [regionId, blocks] of this.regions)
      this.set(
        regionId,
        blocks.filter((block) => !dropped.has(block))
      )
    this.evictions++
  }
}
