/**
 * The keys and values of one call with many rows, copied into blocks. In V8 each array of bytes takes about 200 bytes
 * besides its content, and the garbage collector copies it twice if it lives long.
 */

/** Blocks double up to this size, so a call with few rows allocates little. A longer row has a block of its own. */
const blockBytesMax = 256 * 1024
/** The numbers of each row in `offsets`: its block, the start of its key, the start of its value, and its end. */
const fields = 4

/** What checkDropped.ts compares a row with. A row without unknown parts has no origin. */
export interface Origin {
  /** A copy of the program's value. If it is undefined, the row's own value has the same fields. */
  readonly given?: unknown
  /** The stored value in its newest form, if the write has read it. */
  readonly replaced?: unknown
  /** The call has `fresh: true`, by which the program gives up the unknown fields. */
  readonly isFresh?: boolean
}

export interface PackedRow {
  readonly packed: Uint8Array
  /** It is empty if the row has no new value. */
  readonly encoded: Uint8Array
  /** Makes the new value from the stored one, if it depends on that. `finalRows` calls it. */
  readonly withBase?: ((stored: unknown) => Promise<Uint8Array>) | undefined
  /** The input that `withBase` retains, if the schema can read undeclared fields. It may be far larger than the row. */
  readonly wholeInput?: unknown
  readonly origin?: Origin | undefined
}

export class PackedRows {
  readonly length: number
  keyBytes = 0
  valueBytes = 0
  /** By the index of the row. */
  readonly withBases = new Map<number, PackedRow["withBase"]>()
  readonly origins = new Map<number, Origin>()
  private readonly offsets: Uint32Array
  private readonly blocks: Array<Uint8Array> = []
  /** The used bytes of the last block. */
  private used = 0

  constructor(length: number) {
    this.length = length
    this.offsets = new Uint32Array(fields * length)
  }

  static from(rows: ReadonlyArray<PackedRow>): PackedRows {
    const all = new PackedRows(rows.length)
    for (const [index, { encoded, origin, packed }] of rows.entries()) {
      all.set(index, packed, encoded)
      if (origin !== undefined) all.origins.set(index, origin)
    }
    return all
  }

  /** Set each row once, in any order. */
  set(index: number, packed: Uint8Array, encoded?: Uint8Array): void {
    const valueBytes = encoded?.length ?? 0
    const block = this.blockFor(packed.length + valueBytes)
    const { offsets, used } = this
    const at = fields * index
    block.set(packed, used)
    if (encoded !== undefined) block.set(encoded, used + packed.length)
    this.used += packed.length + valueBytes
    offsets[at] = this.blocks.length - 1
    offsets[at + 1] = used
    offsets[at + 2] = used + packed.length
    offsets[at + 3] = this.used
    this.keyBytes += packed.length
    this.valueBytes += valueBytes
  }

  /** Returns views of the rows from `start` to before `end`. */
  slice(start = 0, end = this.length): Array<PackedRow> {
    const { blocks, offsets } = this
    const rows: Array<PackedRow> = []
    for (let at = fields * start; at < fields * Math.min(end, this.length); at += fields) {
      const block = blocks[offsets[at] as number] as Uint8Array
      rows.push({
        packed: block.subarray(offsets[at + 1], offsets[at + 2]),
        encoded: block.subarray(offsets[at + 2], offsets[at + 3]),
        withBase: this.withBases.get(at / fields),
        origin: this.origins.get(at / fields)
      })
    }
    return rows
  }

  *keys(): Iterable<Uint8Array> {
    const { blocks, offsets } = this
    for (let at = 0; at < offsets.length; at += fields) {
      yield (blocks[offsets[at] as number] as Uint8Array).subarray(offsets[at + 1], offsets[at + 2])
    }
  }

  private blockFor(bytes: number): Uint8Array {
    const last = this.blocks.at(-1)
    if (last !== undefined && this.used + bytes <= last.length) return last
    const size = Math.min(blockBytesMax, 2 * (last?.length ?? bytes))
    // Whole rows of this size fill the block, so rows of equal size leave nothing unused.
    const block = new Uint8Array(bytes * Math.max(1, Math.floor(size / bytes)))
    this.blocks.push(block)
    this.used = 0
    return block
  }
}
