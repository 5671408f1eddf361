/**
 * The record from which all trees are reached. It is one row of `store_info`, in hexadecimal, and changes in the same
 * transaction as the blocks:
 *
 *     for each family in the order of `familyTags`: the reference to its root (Block.ts)
 *     u48 last id · u48 generation · u8 1 if rows were leaked · u32 CRC-32 of all before
 */
import { crc32 } from "@reefkv/base/checksum"
import type { ColumnFamily } from "@reefkv/engine"
import { wrongContent } from "../file/corruption.ts"
import { bytesAt, damagedBit, familyTags, get48, refBytes, rowsAt, set48, viewOf } from "./Block.ts"

const lastIdAt = 7 * refBytes
const generationAt = lastIdAt + 6
const leaksAt = generationAt + 6
const sumAt = leaksAt + 1
const rootsBytes = sumAt + 4
const rootsText = new RegExp(`^[0-9a-f]{${2 * rootsBytes}}$`)

/** The position of a family's reference in `Roots.view`. */
export const rootAt = (cf: ColumnFamily): number => (familyTags[cf] - 1) * refBytes

export class Roots {
  readonly bytes: Uint8Array
  readonly view: DataView
  /** The highest id that a row has had. */
  lastId: number
  /** Rises with each call of the writer. Of two blocks with the same keys, a salvage can thus tell the newer one. */
  generation: number
  /** True if damage has left rows in the table that no tree refers to. Only a copy of the file removes them. */
  hasLeaks: boolean

  /** Without `bytes`, all families are empty. */
  constructor(bytes: Uint8Array = new Uint8Array(rootsBytes)) {
    this.bytes = bytes
    this.view = viewOf(bytes)
    this.lastId = get48(this.view, lastIdAt)
    this.generation = get48(this.view, generationAt)
    this.hasLeaks = bytes[leaksAt] === 1
  }

  /** Throws `wrongContent` if the record is missing or corrupt. */
  static parse(text: string | undefined): Roots {
    const roots = typeof text === "string" && rootsText.test(text) ? new Roots(Uint8Array.fromHex(text)) : undefined
    if (roots !== undefined && roots.view.getUint32(sumAt, true) === roots.sum()) return roots
    throw wrongContent("the roots of the blocks are missing or corrupt")
  }

  /** The rows of a family, and the bytes of their keys and values. */
  totals(cf: ColumnFamily): { readonly keys: number; readonly bytes: number } {
    return { keys: get48(this.view, rootAt(cf) + rowsAt), bytes: get48(this.view, rootAt(cf) + bytesAt) }
  }

  hasDamagedRange(cf: ColumnFamily): boolean {
    return (this.bytes[rootAt(cf)]! & damagedBit) !== 0
  }

  toText(): string {
    set48(this.view, lastIdAt, this.lastId)
    set48(this.view, generationAt, this.generation)
    this.bytes[leaksAt] = Number(this.hasLeaks)
    this.view.setUint32(sumAt, this.sum(), true)
    return this.bytes.toHex()
  }

  private sum(): number {
    return crc32(this.bytes.subarray(0, sumAt))
  }
}
