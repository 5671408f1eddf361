/** Decodes a block without its parent, for a salvage. Its own checksum shows that it is intact, but not that it is current. */
import { allFamilies, type ColumnFamily, RowCursor } from "@reefkv/engine"
import { damagedBit, familyAt, familyTags, get48, idAt, rowsAt, sumAt, wideBit } from "./Block.ts"
import { intactBlock, type ValueRef, valueRefAt } from "./BlockTable.ts"
import { setKey, setValue } from "./leafRows.ts"
import { type Roots, rootAt } from "./Roots.ts"

export interface ChildRef {
  /** 0 for a range without rows. */
  readonly id: number
  /** Equals `LoneBlock.sum` of the current version of the child. */
  readonly sum: number
  readonly rows: number
  /** In a block of level 1, true for a damaged range. Above, true if there is one below. */
  readonly isDamaged: boolean
}

export interface LoneBlock {
  readonly cf: ColumnFamily
  /** 0 for a leaf. */
  readonly level: number
  /** The id of the row to which the block was written. Bytes from another row are misplaced, or a user's value. */
  readonly id: number
  readonly sum: number
  /** Of two blocks of one file, the one with the higher generation was written later. */
  readonly generation: number
  /** The rows of a leaf. A value with its own row must be checked with `isValueOf`. */
  readonly rows: () => Array<{ readonly key: Uint8Array; readonly value: Uint8Array | ValueRef }>
  /** The children of a block above the leaves. Each ends at the next `start`, and the last where the block ends. */
  readonly children: () => Array<ChildRef & { readonly start: Uint8Array }>
}

const refAt = (view: DataView, at: number): ChildRef => ({
  id: get48(view, at + idAt),
  sum: view.getInt32(at + sumAt, true),
  rows: get48(view, at + rowsAt),
  isDamaged: (view.getUint8(at) & damagedBit) !== 0
})

export const rootRef = (roots: Roots, cf: ColumnFamily): ChildRef => refAt(roots.view, rootAt(cf))

/** Returns undefined unless the bytes are an intact block. They must not change while the result is in use. */
export const loneBlock = (bytes: Uint8Array): LoneBlock | undefined => {
  const cf = allFamilies.find((one) => familyTags[one] === (bytes[familyAt]! & ~wideBit))
  const block = cf && intactBlock(bytes)
  if (cf === undefined || block === undefined) return undefined
  const { count, generation, id, level, sum, view } = block
  const row = new RowCursor()
  const rowAt = (_: unknown, at: number) => {
    setKey(block, at, row)
    return { key: row.key(), value: setValue(block, at, row) ? row.value() : valueRefAt(block, block.tagAt(at)) }
  }
  const childAt = (_: unknown, at: number) => ({ ...refAt(view, block.tagAt(at)), start: block.key(at) })
  return {
    cf,
    level,
    id,
    sum,
    generation,
    rows: () => Array.from({ length: level === 0 ? count : 0 }, rowAt),
    children: () => Array.from({ length: level === 0 ? 0 : count }, childAt)
  }
}
