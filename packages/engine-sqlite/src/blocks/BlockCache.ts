/**
 * The blocks that reads have verified, for all connections of one thread. It needs no invalidation: a reader passes over
 * another version of the block that it wants (`isVersion`).
 *
 * A leaf's id selects four slots. The memory of a slot is reused, because keeping a buffer for each leaf makes garbage
 * collections slow. So a cached leaf is valid only until the next leaf is added, unless a scan is in it (`Block.scans`).
 */
import { Block, blockLimits, viewOf } from "./Block.ts"

/** The memory of the objects that belong to a block. */
const overheadBytes = 400
/** One block in seventy is above the leaves, but each read needs them. */
const innerShare = 1 / 5
const chunkSlots = 64
const ways = 4
/**
 * Copying a leaf costs a fifth of its read, and most leaves of a large store are not read again soon. So a leaf replaces
 * another only if it has just been refused, or once in this many tries.
 */
const triesPerEviction = 8

/**
 * True if a parent of this generation refers to the block. A row had the block from its generation until it was read, so
 * a parent from that time can mean no other. The checksum alone is not enough: each flush outdates thousands of cached
 * blocks, and one in 2^32 keeps its checksum. It only tells apart the blocks of a file that was replaced.
 */
const isVersion = (block: Block, sum: number, generation: number): boolean =>
  block.sum === sum && block.generation <= generation && generation <= block.readAt

export class BlockCache {
  /** Called when `spareBytes` has fallen. */
  onGrowth: (() => void) | undefined
  private readonly slotBytes = blockLimits.bytes
  private readonly sets: number
  private readonly leaves: Array<Block | undefined>
  /** The id of the leaf in each slot, or 0. A search of a set thus touches no other leaf. */
  private readonly ids: Float64Array
  /** For each set of slots, the id that it has refused last. */
  private readonly refused: Float64Array
  private tries = 0
  private usedSlots = 0
  private chunk = new Uint8Array(0)
  /** The blocks above the leaves, and leaves that are too long for a slot, oldest first. They keep their own bytes. */
  private readonly others = new Map<number, Block>()
  private otherBytesLeft: number

  constructor(bytesMax: number) {
    this.otherBytesLeft = innerShare * bytesMax
    this.sets = Math.max(1, Math.floor(((1 - innerShare) * bytesMax) / (this.slotBytes + overheadBytes) / ways))
    this.ids = new Float64Array(ways * this.sets)
    this.refused = new Float64Array(this.sets)
    this.leaves = new Array<Block | undefined>(ways * this.sets).fill(undefined)
  }

  /** The memory of the slots that have never had a leaf. A store of long values has few leaves. */
  get spareBytes(): number {
    return (this.leaves.length - this.usedSlots) * (this.slotBytes + overheadBytes)
  }

  /** `generation` is that of the parent, or of the roots. */
  inner(id: number, sum: number, generation: number): Block | undefined {
    const block = this.others.get(id)
    return block !== undefined && isVersion(block, sum, generation) ? block : undefined
  }

  leaf(id: number, sum: number, generation: number): Block | undefined {
    for (let slot = ways * (id % this.sets), end = slot + ways; slot < end; slot++) {
      const block = this.ids[slot] === id ? this.leaves[slot] : undefined
      if (block === undefined || !isVersion(block, sum, generation)) continue
      block.isUsed = true
      return block
    }
    return this.inner(id, sum, generation)
  }

  /** May add a copy of the block, or the block itself. The argument stays valid. */
  add(block: Block): void {
    if (block.level > 0 || block.bytes.length !== this.slotBytes) {
      this.addOther(block)
      return
    }
    const slot = this.slotFor(block.id)
    if (slot < 0) return
    const old = this.leaves[slot]
    const bytes = old?.bytes ?? this.allocate()
    bytes.set(block.bytes)
    const copy = new Block(bytes, old?.view ?? viewOf(bytes))
    copy.readAt = block.readAt
    this.leaves[slot] = copy
    this.ids[slot] = block.id
  }

  private addOther(block: Block): void {
    const { others } = this
    this.dropOther(others.get(block.id))
    others.set(block.id, block)
    this.otherBytesLeft -= block.bytes.length + overheadBytes
    while (this.otherBytesLeft < 0 && others.size > 0) this.dropOther(others.values().next().value)
  }

  private dropOther(block: Block | undefined): void {
    if (block === undefined) return
    this.others.delete(block.id)
    this.otherBytesLeft += block.bytes.length + overheadBytes
  }

  /**
   * Prefers the slot of another version of the leaf, and then an empty one. Passes over leaves that a scan is in, or
   * that were used since the last call. Returns -1 if the leaf is refused, or no slot is left.
   */
  private slotFor(id: number): number {
    const set = id % this.sets
    const first = ways * set
    for (let at = first; at < first + ways; at++) {
      const known = this.ids[at]
      if (known === 0 || (known === id && this.leaves[at]!.scans === 0)) return at
    }
    this.tries = (this.tries + 1) % triesPerEviction
    if (this.tries !== 0 && this.refused[set] !== id) {
      this.refused[set] = id
      return -1
    }
    for (let at = first; at < first + ways; at++) {
      const old = this.leaves[at]!
      if (!old.isUsed && old.scans === 0) return at
      old.isUsed = false
    }
    return -1
  }

  private allocate(): Uint8Array {
    const { slotBytes } = this
    this.usedSlots++
    this.onGrowth?.()
    if (this.chunk.length === 0) this.chunk = new Uint8Array(Math.min(chunkSlots, this.leaves.length) * slotBytes)
    const bytes = this.chunk.subarray(0, slotBytes)
    this.chunk = this.chunk.subarray(slotBytes)
    return bytes
  }
}
