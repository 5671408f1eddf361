/**
 * The blocks of a store (Block.ts). With them a list reads only its live keys, and a count reads only the keys that have changed.
 * Scans make them, and they are only in memory. Four rules keep them true:
 *
 * 1. A new version marks its key in its block before it is visible (`mark`).
 * 2. A scan reads the state of its start, with the blocks of that moment. So the writes since then are marked in the blocks that it
 *    adds, and if these writes are not known, it adds none.
 * 3. A block without a list finds out whether it has counted a marked key by reading that key at its own timestamp. It is dropped if
 *    that read could change: by a late commit, or by garbage collection, which leaves only the newest state of a key as it was.
 * 4. A range deletion drops the blocks that it overlaps, and any change of a region drops those of the region.
 */
import type { WriteCommand, WriteObserver } from "@reefkv/core"
import { versionBytes } from "@reefkv/engine"
import { mapKey, type RegionId, timestampOf } from "@reefkv/wire"
import { firstNotBelow } from "@reefkv/wire/internal"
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

/** The memory of the writes that are kept for rule 2. */
const recentBytesMax = 2 ** 19
/** An eviction sorts all blocks, so it frees more than is needed. */
const keptShare = 7 / 8
/** An unused block loses half of its worth in so many evictions. With few, a large count would evict its own first blocks. */
const halfLifeEvictions = 64

interface Written {
  readonly name: string
  /** Undefined if garbage collection has removed a version. */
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
  /** Ascending, without overlaps. */
  readonly known: ReadonlyArray<Block>
  readonly limits: BlockLimits
  readonly evictions: number
  /** Takes blocks that are true in the scan's state. */
  readonly add: (blocks: ReadonlyArray<Block>) => void
  /** If a scan is abandoned without it, writes are kept until `recentBytesMax`. */
  readonly close: () => void
}

/** The position of the first block that ends after `name`. */
export const firstAfter = (blocks: ReadonlyArray<Block>, name: string): number =>
  firstNotBelow(blocks.length, (at) => blocks[at]!.end <= name)

const isCollection = (write: WriteCommand): boolean => write.type === "delete" && write.safePoints !== undefined

const deletesVersions = (write: WriteCommand): write is Extract<WriteCommand, { type: "deleteRange" }> =>
  write.type === "deleteRange" && write.cf === "write"

const writtenBy = (writes: ReadonlyArray<WriteCommand>): Array<Written> => {
  // Raw commands of API V1 reach the write family too, so another delete may change any state, and a key may have no timestamp.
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
  /** Scans hold these arrays, so each change makes a new one. */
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

  /** The data may have changed without a batch, so what running scans have found is dropped too. */
  forget(regionId: RegionId): void {
    this.replace(regionId, "", openEnd)
    this.forgetWrites()
  }

  /** Call it in the event-loop tick in which the scan takes its state. */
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

  /** Undefined if the batch deletes a range. */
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

  /** False if the block is not true any more, or saves nothing. */
  private mark(block: Block, { commitTs, name }: Written): boolean {
    if (commitTs === undefined) {
      block.rows = Math.max(block.count, block.rows - 1)
      return block.isListed ? block.rows > block.count : block.changed?.has(name) !== true
    }
    if (!block.isListed && commitTs <= block.ts) return false
    block.changed ??= new Set()
    return block.changed.add(name).size <= this.limits.changedMax
  }

  /** Drops the blocks that overlap the range. */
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

  /** Past the bound, drops the blocks that save the fewest rows for their memory. */
  private evict(): void {
    const { bytesMax } = this.limits
    if (this.bytes <= bytesMax) return
    const ranked = [...this.regions.values()].flat().map((block) => {
      const bytes = memoryOf(block)
      const halvings = Math.floor((this.evictions - block.usedAt) / halfLifeEvictions)
      return { block, bytes, worth: block.rows / bytes / 2 ** halvings }
    })
    // Among equals the last used go first, because a repeated scan needs them last.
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
