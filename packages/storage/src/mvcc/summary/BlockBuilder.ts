/**
 * Builds a summary block (Block.ts) from the keys that a scan passes. Most scans keep no block, so the builder
 * postpones copying and decoding until `build`.
 */
import { RowCursor } from "@reefkv/engine"
import { mapKey, timestampOf } from "@reefkv/wire"
import { afterVersions, isNewerThan, isPutAt, storedAt } from "../versionRows.ts"
import { type Block, type BlockLimits, isWorthListing, nameIn } from "./Block.ts"

/** Points `own`, a cursor that belongs to the builder, at the key of `row`. */
const movedTo = (row: RowCursor, own = new RowCursor()): RowCursor => {
  own.takeKey(row)
  return own
}

const newerOf = (known: RowCursor | undefined, change: RowCursor): RowCursor =>
  known === undefined || isNewerThan(change, known) ? movedTo(change, known) : known

const commitTsOf = (row: RowCursor | undefined): bigint => (row === undefined ? 0n : timestampOf(row.key()))

export class BlockBuilder {
  rows = 0
  private readonly from: string
  private readonly reverse: boolean
  private readonly limits: BlockLimits
  /**
   * For each live key, in scan order, the buffer that contains one of its rows. `liveBounds` has that row's start and
   * end offsets.
   */
  private readonly live: Array<Uint8Array> = []
  private readonly liveBounds: Array<number> = []
  /** One versioned key for each key that has a version too new for the scan. */
  private readonly changed: Array<Uint8Array> = []
  private last: RowCursor | undefined
  private newest: RowCursor | undefined
  private newestDelete: RowCursor | undefined

  constructor(from: string, reverse: boolean, limits: BlockLimits) {
    this.from = from
    this.reverse = reverse
    this.limits = limits
  }

  add(row: RowCursor, rows: number, visible: RowCursor | undefined, hasNewer: boolean): void {
    this.rows += rows
    this.last = movedTo(row, this.last)
    if (hasNewer) this.changed.push(row.key())
    if (visible === undefined) return
    this.newest = newerOf(this.newest, visible)
    if (isPutAt(visible)) {
      this.live.push(row.keys)
      this.liveBounds.push(row.keyStart, row.keyEnd)
    } else this.newestDelete = newerOf(this.newestDelete, visible)
  }

  get isListed(): boolean {
    return isWorthListing(this.live.length, this.rows, this.limits)
  }

  /** The bound that follows the last added key, in scan direction. */
  get reached(): string {
    const { last } = this
    if (last === undefined) return this.from
    return this.reverse ? nameIn(last.key()) : mapKey(afterVersions(storedAt(last)))
  }

  /** Builds the block that ends at `to`. Returns undefined if its range is empty or it has too many changed keys. */
  build(to: string): Block | undefined {
    const { changed, from, isListed, live, reverse, rows } = this
    const [start, end] = reverse ? [to, from] : [from, to]
    if (start >= end || changed.length > this.limits.changedMax) return undefined
    const nameAt = (i: number) => nameIn(live[i]!.subarray(this.liveBounds[2 * i], this.liveBounds[2 * i + 1]))
    const keys = (isListed ? [...live.keys()] : [0, live.length - 1]).map(nameAt)
    return {
      start,
      end,
      ts: commitTsOf(this.newest),
      deletedTs: commitTsOf(this.newestDelete),
      count: live.length,
      keys: reverse ? keys.reverse() : keys,
      isListed,
      changed: changed.length === 0 ? undefined : new Set(changed.map(nameIn)),
      rows,
      usedAt: 0
    }
  }
}
