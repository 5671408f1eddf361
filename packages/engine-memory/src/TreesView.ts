/** Reads of a set of trees: of the engine's latest state, or of a snapshot's clone. */
import type { ColumnFamily, ReadView, ScanOptions, Visit } from "@reefkv/engine"
import { compareBytes, type Tree } from "@reefkv/engine"
import type { Trees } from "./trees.ts"

export const noValue = new Uint8Array(0)

const scanTree = (tree: Tree, options: ScanOptions, visit: Visit): void => {
  let left = options.limit
  if (!(left >= 0)) throw new Error(`scan: limit ${left}`)
  if (left === 0) return
  const end = options.end.length === 0 ? undefined : options.end
  const keyOnly = options.keyOnly === true
  if (left === 1 && options.reverse !== true) {
    // Fast path for a single row, which is how the newest version of a transactional key is read.
    const first = tree.firstFrom(options.start)
    if (first === undefined || (end !== undefined && compareBytes(first.key, end) >= 0)) return
    visit(first.key, keyOnly ? noValue : first.value)
    return
  }
  const step = (key: Uint8Array, value: Uint8Array): boolean =>
    visit(key, keyOnly ? noValue : value) !== false && --left > 0
  if (options.reverse === true) tree.scanReverse(options.start, end, step)
  else tree.scan(options.start, end, step)
}

export class TreesView implements ReadView {
  private readonly trees: Trees
  private readonly check: () => void
  /** Number of running scans, during which the trees must not change. */
  scanning = 0

  /** `check` runs before each read and throws when the view may not be used. */
  constructor(trees: Trees, check: () => void) {
    this.trees = trees
    this.check = check
  }
  get(cf: ColumnFamily, key: Uint8Array): Uint8Array | undefined {
    this.check()
    return this.trees[cf].get(key)
  }
  getMany(cf: ColumnFamily, keys: ReadonlyArray<Uint8Array>): Array<Uint8Array | undefined> {
    this.check()
    const tree = this.trees[cf]
    return keys.map((key) => tree.get(key))
  }
  scan(cf: ColumnFamily, options: ScanOptions, visit: Visit): void {
    this.check()
    this.scanning++
    try {
      scanTree(this.trees[cf], options, visit)
    } finally {
      this.scanning--
    }
  }
}
