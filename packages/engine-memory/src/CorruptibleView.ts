/**
 * Reads of a MemoryDisk's trees, which tests may corrupt: every value is checked first. An engine without a disk skips
 * these checks.
 */
import type { ColumnFamily, ScanOptions, Visit } from "@reefkv/engine"
import type { Rot } from "./Rot.ts"
import { noValue, TreesView } from "./TreesView.ts"
import type { Trees } from "./trees.ts"

export class CorruptibleView extends TreesView {
  private readonly rot: Rot

  constructor(trees: Trees, check: () => void, rot: Rot) {
    super(trees, check)
    this.rot = rot
  }
  override get(cf: ColumnFamily, key: Uint8Array): Uint8Array | undefined {
    const value = super.get(cf, key)
    if (value !== undefined) this.checkRow(cf, key, value)
    return value
  }
  override getMany(cf: ColumnFamily, keys: ReadonlyArray<Uint8Array>): Array<Uint8Array | undefined> {
    const values = super.getMany(cf, keys)
    for (let i = 0; i < keys.length; i++) if (values[i] !== undefined) this.checkRow(cf, keys[i]!, values[i]!)
    return values
  }
  override scan(cf: ColumnFamily, options: ScanOptions, visit: Visit): void {
    const keyOnly = options.keyOnly === true
    super.scan(cf, { ...options, keyOnly: false }, (key, value) => {
      this.rot.checkKey(cf, value)
      if (!keyOnly) this.rot.checkRow(cf, key, value)
      return visit(key, keyOnly ? noValue : value)
    })
  }
  private checkRow(cf: ColumnFamily, key: Uint8Array, value: Uint8Array): void {
    this.rot.checkKey(cf, value)
    this.rot.checkRow(cf, key, value)
  }
}
