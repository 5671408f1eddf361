/** Makes a block of the keys that a scan passes. Most scans keep none, so it copies and decodes nothing before the end. */
import { mapKey } from "@reefkv/wire"
import { afterVersions, type Change, isNewerThan, storedIn } from "../versionRows.ts"
import { type Block, type BlockLimits, isWorthListing, nameIn } from "./Block.ts"

const newerOf = (known: Change | undefined, change: Change): Change =>
  known === undefined || isNewerThan(change.versioned, known.versioned) ? change : known

export class BlockBuilder {
  rows = 0
  private readonly from: string
  private readonly reverse: boolean
  private readonly limits: BlockLimits
  /** A row of each such key, in the order of the scan. */
  private readonly live: Array<Uint8Array> = []
  private readonly changed: Array<Uint8Array> = []
  private last: Uint8Array | undefined
  private newest: Change | undefined
  private newestDelete: Change | undefined

  constructor(from: string, reverse: boolean, limits: BlockLimits) {
    this.from = from
    this.reverse = reverse
    this.limits = limits
  }

  add(versioned: Uint8Array, rows: number, visible: Change | undefined, hasNewer: boolean): void {
    this.rows += rows
    this.last = versioned
    if (hasNewer) this.changed.push(versioned)
    if (visible === undefined) return
    this.newest = newerOf(this.newest, visible)
    if (visible.isPut) this.live.push(versioned)
    else this.newestDelete = newerOf(this.newestDelete, visible)
  }

  get isListed(): boolean {
    return isWorthListing(this.live.length, this.rows, this.limits)
  }

  /** The bound behind the last key. */
  get reached(): string {
    const { last } = this
    if (last === undefined) return this.from
    return this.reverse ? nameIn(last) : mapKey(afterVersions(storedIn(last)))
  }

  /** The block that ends at `to`, unless it is of no use. */
  build(to: string): Block | undefined {
    const { changed, from, isListed, live, reverse, rows } = this
    const [start, end] = reverse ? [to, from] : [from, to]
    if (start >= end || changed.length > this.limits.changedMax) return undefined
    const keys = (isListed ? live : [live[0]!, live.at(-1)!]).map(nameIn)
    return {
      start,
      end,
      ts: this.newest?.commitTs ?? 0n,
      deletedTs: this.newestDelete?.commitTs ?? 0n,
      count: live.length,
      keys: reverse ? keys.reverse() : keys,
      isListed,
      changed: changed.length === 0 ? undefined : new Set(changed.map(nameIn)),
      rows,
      usedAt: 0
    }
  }
}
